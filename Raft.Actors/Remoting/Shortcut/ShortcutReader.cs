using Raft.Actors.Dispatch;
using Raft.Actors.Remoting.Frames;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.Shortcut;

/// <summary>
/// Reads messages between servers out of a connection's frames, which the door has let in, and gives them to their actors. For
/// one thread at a time.
/// </summary>
internal sealed class ShortcutReader
{
    private readonly ExtendedActorSystem _system;
    private readonly ActorCache _recipients;
    private readonly ActorCache _senders;
    private RaftMessageSerializer? _serializer;

    public ShortcutReader(ExtendedActorSystem system, Shortcuts shortcuts)
    {
        _system = system;
        _recipients = new ActorCache(system.Provider.ResolveActorRef, () => shortcuts.Groups);
        _senders = new ActorCache(
            path => new ShortcutRef(system.Provider.ResolveActorRef(path), shortcuts, _serializer!.Codec),
            () => shortcuts.Groups);
    }

    /// <summary>Gives a frame's message to its actor; false: it holds something else, which Akka.Remote must read.</summary>
    public bool Deliver(ReadOnlyMemory<byte> frame, in PeerFrame parts)
    {
        if (!frame.Span.Overlaps(parts.Message, out var offset) || !HasSerializer())
        {
            return false;
        }

        // The message refers to the frame's bytes from now on, and so do entries of the log.
        var read = _serializer!.FromBinary(frame.Slice(offset, parts.Message.Length), MessageTable.TextOf(parts.Manifest));
        var sender = parts.Sender.IsEmpty ? ActorRefs.NoSender : _senders.Find(parts.Sender);
        var letter = new Letter(_recipients.Find(parts.Recipient), read, sender);
        WorkChain.Run(static letter => letter.Recipient.Tell(letter.Message, letter.Sender), letter);
        return true;
    }

    private readonly record struct Letter(IActorRef Recipient, object Message, IActorRef? Sender);

    // There is none before RaftExtension has been made.
    private bool HasSerializer() =>
        (_serializer ??= _system.Serialization.FindSerializerForType(typeof(IPeerMessage)) as RaftMessageSerializer) is not null;
}
