using Raft.Actors.Remoting.Frames;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.FastPath;

/// <summary>
/// A reference to a remote actor that writes peer messages directly to an open connection. It falls back to Akka.Remote's
/// reference for other messages, and while no connection is open.
/// </summary>
internal sealed class FastPathActorRef(IActorRef remote, FastPathConnections connections, PayloadCodec codec) : ActorRefBase
{
    private readonly byte[] _recipient =
        EnvelopeWriter.EncodeActorField(EnvelopeWriter.Recipient, remote.Path.ToSerializationFormat());
    private volatile IFastPathConnection? _connection;
    private volatile CachedSender? _sender;

    /// <inheritdoc />
    public override ActorPath Path => remote.Path;

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is not IPeerMessage || Connection() is not { } connection || !TrySend(connection, message, sender))
        {
            remote.Tell(message, sender);
        }
    }

    private IFastPathConnection? Connection()
    {
        if (_connection is not { IsOpen: true })
        {
            // Drop the closed connection, which may still hold megabytes of unsent data.
            _connection = connections.Find(remote.Path.Address);
            _sender = null;
        }

        return _connection;
    }

    private bool TrySend(IFastPathConnection connection, object message, IActorRef sender)
    {
        // The sender rarely changes, so its encoded field is cached.
        if (_sender is not { } cached
            || !ReferenceEquals(cached.Actor, sender)
            || !ReferenceEquals(cached.Connection, connection))
        {
            _sender = cached = new CachedSender(sender, connection, EnvelopeWriter.EncodeSenderField(sender, connection.Self));
        }

        var format = MessageTable.ByType[message.GetType()];
        var writer = new WireWriter(format.SizeHint(message));
        format.Write(ref writer, message, codec);
        var bytes = writer.ToPooled();
        var head = EnvelopeWriter.EncodePrefix(format.Manifest, bytes.Length, _recipient, cached.Field);
        var isAccepted = connection.Send(head, bytes.Memory.Span);
        bytes.Return();
        return isAccepted;
    }

    private sealed record CachedSender(IActorRef Actor, IFastPathConnection Connection, byte[] Field);
}
