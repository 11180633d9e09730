using Raft.Actors.Remoting.Frames;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.Shortcut;

/// <summary>
/// A reference to a remote actor that writes peer messages directly to an open connection. It falls back to Akka.Remote's
/// reference for other messages, and while no connection is open.
/// </summary>
internal sealed class ShortcutRef(IActorRef remote, Shortcuts shortcuts, PayloadCodec codec) : ActorRefBase
{
    private readonly byte[] _recipient = EnvelopeWriter.FieldOf(EnvelopeWriter.Recipient, remote.Path.ToSerializationFormat());
    private volatile IShortcut? _connection;
    private volatile KnownSender? _sender;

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

    private IShortcut? Connection()
    {
        if (_connection is not { IsOpen: true })
        {
            // Drop the closed connection, which may still hold megabytes of unsent data.
            _connection = shortcuts.To(remote.Path.Address);
            _sender = null;
        }

        return _connection;
    }

    private bool TrySend(IShortcut connection, object message, IActorRef sender)
    {
        // The sender rarely changes, so its encoded field is cached.
        if (_sender is not { } known || !ReferenceEquals(known.Actor, sender) || !ReferenceEquals(known.Connection, connection))
        {
            _sender = known = new KnownSender(sender, connection, EnvelopeWriter.SenderField(sender, connection.Self));
        }

        var format = MessageTable.ByType[message.GetType()];
        var writer = new WireWriter(format.SizeHint(message));
        format.Write(ref writer, message, codec);
        var bytes = writer.ToPooled();
        var head = EnvelopeWriter.Head(format.Manifest, bytes.Length, _recipient, known.Field);
        var isTaken = connection.Send(head, bytes.Memory.Span);
        bytes.Return();
        return isTaken;
    }

    private sealed record KnownSender(IActorRef Actor, IShortcut Connection, byte[] Field);
}
