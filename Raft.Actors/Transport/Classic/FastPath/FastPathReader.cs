using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.Frames;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>
/// Deserializes messages from frames that passed the inbound filter, and delivers them directly to their recipients. Not
/// thread-safe.
/// </summary>
internal sealed class FastPathReader
{
    private const int MaxInlineResultBytes = 64 * 1024;

    private readonly ExtendedActorSystem _system;
    private readonly ActorCache _recipients;
    private readonly ActorCache _senders;
    private RaftMessageSerializer? _serializer;

    public FastPathReader(ExtendedActorSystem system, FastPathConnections connections)
    {
        _system = system;
        _recipients = new ActorCache(system.Provider.ResolveCurrent, () => connections.GroupCount);
        _senders = new ActorCache(
            path => new FastPathActorRef(system.Provider.ResolveCurrent(path), connections, _serializer!.Codec),
            () => connections.GroupCount);
    }

    /// <summary>
    /// Delivers a frame's peer message, or a request or response of the library's clients. Returns false if the frame
    /// contains anything else and must be processed by Akka.Remote, which keeps other senders' messages in order.
    /// </summary>
    public bool Deliver(ReadOnlyMemory<byte> frame, in PeerFrame parts)
    {
        var responseId = ResponsePaths.FindId(parts.Recipient);
        var isEligible = parts.Manifest switch
        {
            [(byte)'p', (byte)'.', ..] => true,
            [(byte)'q', (byte)'.', ..] => ResponsePaths.FindId(parts.Sender) >= 0,
            [(byte)'r' or (byte)'f', (byte)'.', ..] => responseId >= 0 && !MustQueue(parts),
            _ => false,
        };
        return isEligible && Deliver(frame, parts, responseId);
    }

    /// <summary>Delivers any of the library's messages, from a connection that Akka.Remote does not read.</summary>
    public void DeliverAny(ReadOnlyMemory<byte> frame, in PeerFrame parts) =>
        Deliver(frame, parts, ResponsePaths.FindId(parts.Recipient));

    private bool Deliver(ReadOnlyMemory<byte> frame, in PeerFrame parts, int responseId)
    {
        if (!frame.Span.Overlaps(parts.Message, out var offset) || !HasSerializer())
        {
            return false;
        }

        // The message and its log entries reference the frame's buffer from now on; nothing is copied.
        var message = _serializer!.FromBinary(
            frame.Slice(offset, parts.Message.Length), MessageTable.DecodeManifest(parts.Manifest), parts.Sender);

        // A response address whose request has ended resolves to Nobody, which drops the message.
        var recipient = responseId >= 0
            ? _system.Provider.TempContainer.GetChild([Encoding.UTF8.GetString(parts.Recipient[responseId..])])
            : _recipients.Find(parts.Recipient);
        recipient.Tell(message, FindSender(parts.Sender));
        return true;
    }

    // The leader's heartbeats arrive on the same connection, and must not wait while megabytes of objects are decoded.
    // The response to a retry, ResultNotRetained, must stay behind them.
    private static bool MustQueue(in PeerFrame parts) => parts.Manifest.SequenceEqual("f.an"u8)
        || (parts.Message.Length > MaxInlineResultBytes && ReplyFormat.HasObjectResult(parts.Manifest, parts.Message));

    private IActorRef? FindSender(ReadOnlySpan<byte> path)
    {
        if (ResponsePaths.FindId(path) is not (>= 0 and var id))
        {
            return path.IsEmpty ? ActorRefs.NoSender : _senders.Find(path);
        }

        // The inbound filter has limited the length of the path.
        Span<byte> client = stackalloc byte[path.Length - ResponsePaths.IdLength];
        path[..id].CopyTo(client);
        path[(id + ResponsePaths.IdLength)..].CopyTo(client[id..]);
        return new RemoteResponseRef(path.ToArray(), (FastPathActorRef)_senders.Find(client), _system.Provider);
    }

    // The serializer is not registered until RaftExtension has been created.
    private bool HasSerializer() =>
        (_serializer ??= _system.Serialization.FindSerializerForType(typeof(IPeerMessage)) as RaftMessageSerializer) is not null;
}
