using Akka.Remote;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.Frames;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>
/// A reference to a remote actor that writes peer messages, and the requests of the library's clients, directly to an open
/// connection. It falls back to Akka.Remote's reference for other messages, and while no connection is open. A message can
/// therefore overtake an earlier one, as it can when that one is retried or forwarded. While a bypass is open, all of the
/// library's messages take it, so the library must reach every remote actor through this class.
/// </summary>
internal sealed class FastPathActorRef(IActorRef remote, FastPathConnections connections, PayloadCodec codec) : MinimalActorRef
{
    private readonly byte[] _recipient =
        EnvelopeWriter.EncodeActorField(EnvelopeWriter.Recipient, remote.Path.ToSerializationFormat());
    private volatile IFastPathConnection? _connection;
    private volatile CachedSender? _sender;

    /// <inheritdoc />
    public override ActorPath Path => remote.Path;

    /// <inheritdoc />
    public override IActorRefProvider Provider => ((IInternalActorRef)remote).Provider;

    /// <inheritdoc />
    public override bool IsLocal => false;

    public PayloadCodec Codec => codec;

    public bool IsConnected => Connection() is not null;

    /// <summary>Wraps a reference of Akka.Remote, and returns any other unchanged.</summary>
    public static IActorRef Wrap(ActorSystem system, IActorRef actor) =>
        actor is RemoteActorRef && RaftSerialization.FindCodecOf(actor) is { } codec
            ? new FastPathActorRef(actor, FastPathConnections.Of(system), codec)
            : actor;

    /// <summary>Returns a selection of the actor with a path, or a reference if only a bypass reaches its system.</summary>
    public static ICanTell Select(ActorSystem system, string path) =>
        ActorPath.TryParseAddress(path, out var address) && FastPathConnections.Of(system).HasBypass(address)
            ? Wrap(system, ((ExtendedActorSystem)system).Provider.ResolveCurrent(path))
            : system.ActorSelection(path);

    /// <summary>Writes a message for any actor of this reference's system. Returns false if no connection accepts it.</summary>
    /// <param name="recipient">The encoded recipient field.</param>
    /// <param name="message">The message.</param>
    /// <param name="sender">The sender.</param>
    /// <param name="length">The length of the message that was offered to a connection; otherwise 0.</param>
    public bool TrySend(ReadOnlySpan<byte> recipient, object message, IActorRef sender, out int length)
    {
        length = 0;
        if (Connection() is not { } connection || !MessageTable.ByType.TryGetValue(message.GetType(), out var format))
        {
            return false;
        }

        // The sender of peer messages and responses rarely changes, so its encoded field is cached.
        if (_sender is not { } cached
            || !ReferenceEquals(cached.Actor, sender)
            || !ReferenceEquals(cached.Connection, connection))
        {
            _sender = cached = new CachedSender(sender, connection, EnvelopeWriter.EncodeSenderField(sender, connection.Self));
        }

        var writer = new WireWriter(format.SizeHint(message));
        try
        {
            format.Write(ref writer, message, codec);
        }
        catch (Exception) when (message is not IPeerMessage)
        {
            // An application's invalid request must not restart the sending actor. Akka.Remote fails alike, and logs it.
            return false;
        }

        var bytes = writer.ToPooled();
        length = bytes.Length;
        var head = EnvelopeWriter.EncodePrefix(format.Manifest, bytes.Length, recipient, cached.Field);
        var isAccepted = connection.Send(head, bytes.Memory.Span, KindOf(message));
        bytes.Return();
        return isAccepted;
    }

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (connections.OpenBypass is { } openBypass && message is IPeerMessage or IRaftRequest
            && !connections.HasBypass(remote.Path.Address))
        {
            openBypass(remote.Path.Address);
        }

        var isEligible = message is IPeerMessage
            || (message is IRaftRequest && sender is ResponseRef)
            || connections.HasBypass(remote.Path.Address);
        var length = 0;
        if (!isEligible || !TrySend(_recipient, message, sender, out length))
        {
            // Akka.Remote would buffer the results that a full bypass refuses without a limit.
            remote.Tell(length > RemoteResponseRef.SmallResponseBytes ? RemoteResponseRef.DropResult(message) : message, sender);
        }
    }

    private static FrameKind KindOf(object message) => message switch
    {
        // Small messages that decide who leads must not wait for entries or for a snapshot's chunks.
        Heartbeat or HeartbeatResponse => FrameKind.Urgent,
        RequestPreVote or PreVoteResponse or RequestVote or VoteResponse => FrameKind.Urgent,

        // A client takes a server for unreachable if its status is late.
        GetStatus or RaftStatus => FrameKind.Urgent,
        Applied or ResultNotRetained => FrameKind.CommandResult,
        _ => FrameKind.Ordinary,
    };

    private IFastPathConnection? Connection()
    {
        var cached = _connection;

        // With separate connections, one of Akka.Remote's serves only until the bypass is open.
        if (cached is { IsOpen: true } && connections.OpenBypass is null)
        {
            return cached;
        }

        var current = connections.Find(remote.Path.Address);
        if (!ReferenceEquals(current, cached))
        {
            // Drop the closed connection, which may still hold megabytes of unsent data.
            _connection = current;
            _sender = null;
        }

        return current;
    }

    private sealed record CachedSender(IActorRef Actor, IFastPathConnection Connection, byte[] Field);
}
