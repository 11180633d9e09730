using System.Text;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Wire;

/// <summary>The peers that are authorized to send a message type.</summary>
internal enum AllowedSender
{
    /// <summary>Only the server named as the sender in the message's header may send it.</summary>
    ServerInHeader,

    /// <summary>
    /// Only the server whose ID is the message's first field may send it. Used for messages between servers before bootstrap.
    /// </summary>
    ServerInFirstField,

    /// <summary>Any server may send the message, but no client. Used for responses.</summary>
    AnyServer,

    /// <summary>Any server may send the message, and so may a client whose <see cref="Role"/> suffices.</summary>
    Anyone,
}

/// <summary>
/// The single definition of which peers may send each message type. It is enforced through certificates (<c>raft.tls</c>).
/// </summary>
internal static class SenderRules
{
    private static readonly Type[] ReadRequests =
    [
        typeof(Read), typeof(ReadChanges), typeof(GetLeader), typeof(GetStatus), typeof(GetConfiguration), typeof(VerifyLeader),
        typeof(DescribeServer), typeof(CancelRead),
    ];

    private static readonly Type[] WriteRequests =
        [typeof(Apply), typeof(ApplyBarrier), typeof(RegisterSession), typeof(KeepSessionAlive), typeof(CloseSession)];

    /// <summary>
    /// Returns the authorized sender for a manifest (<see cref="MessageTable"/>). Manifests added by later versions are
    /// classified by their first letter.
    /// </summary>
    public static AllowedSender Of(ReadOnlySpan<byte> manifest) => manifest switch
    {
        // The bootstrap vote request and response used by discovery, and a discovered server's description.
        _ when manifest.SequenceEqual("q.pb"u8) || manifest.SequenceEqual("r.pb"u8) || manifest.SequenceEqual("r.ds"u8)
            => AllowedSender.ServerInFirstField,
        [(byte)'p', ..] => AllowedSender.ServerInHeader,
        [(byte)'q', ..] => AllowedSender.Anyone,
        _ => AllowedSender.AnyServer,
    };

    /// <summary>Returns the role that a client needs for a request. A request that is not listed needs the highest.</summary>
    public static Role RoleFor(Type? request)
    {
        if (Array.IndexOf(ReadRequests, request) >= 0)
        {
            return Role.Read;
        }

        return Array.IndexOf(WriteRequests, request) >= 0 ? Role.Write : Role.Operate;
    }

    /// <summary>
    /// Reads the group and sender of a <see cref="AllowedSender.ServerInHeader"/> message from the version-independent part of
    /// its header.
    /// </summary>
    /// <exception cref="MalformedMessageException">The header is malformed.</exception>
    public static void ReadHeader(ReadOnlySpan<byte> message, out ReadOnlySpan<byte> group, out ReadOnlySpan<byte> from)
    {
        var reader = WireReader.FromSpan(message);
        _ = reader.Byte();
        group = reader.NameBytes();
        from = reader.NameBytes();
    }

    /// <summary>
    /// Reads the sender of a <see cref="AllowedSender.ServerInFirstField"/> message, which follows the format version.
    /// </summary>
    /// <exception cref="MalformedMessageException">The sender's ID is malformed.</exception>
    public static ReadOnlySpan<byte> ReadFirstField(ReadOnlySpan<byte> message)
    {
        var reader = new WireReader(message.ToArray());
        _ = reader.Byte();
        return Encoding.ASCII.GetBytes(RecordFormat.ReadFirstServer(reader.Unread).Value);
    }
}
