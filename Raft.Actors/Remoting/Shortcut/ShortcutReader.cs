using Raft.Actors.Dispatch;
using Raft.Actors.Remoting.Frames;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.Shortcut;

/// <summary>
/// Deserializes peer messages from frames that passed the inbound filter, and delivers them directly to their recipients. Not
/// thread-safe.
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

    /// <summary>
    /// Delivers a frame's peer message. Returns false if the frame contains anything else and must be processed by
    /// Akka.Remote.
    /// </summary>
    public bool Deliver(ReadOnlyMemory<byte> frame, in PeerFrame parts)
    {
        if (!frame.Span.Overlaps(parts.Message, out var offset) || !HasSerializer())
        {
            return false;
        }

        // The message and its log entries reference the frame's buffer from now on; nothing is copied.
        var read = _serializer!.FromBinary(frame.Slice(offset, parts.Message.Length), MessageTable.TextOf(parts.Manifest));
        var sender = parts.Sender.IsEmpty ? ActorRefs.NoSender : _senders.Find(parts.Sender);
        var letter = new Letter(_recipients.Find(parts.Recipient), read, sender);
        WorkChain.Run(static letter => letter.Recipient.Tell(letter.Message, letter.Sender), letter);
        return true;
    }

    private readonly record struct Letter(IActorRef Recipient, object Message, IActorRef? Sender);

    // The serializer is not registered until RaftExtension has been created.
    private bool HasSerializer() =>
        (_serializer ??= _system.Serialization.FindSerializerForType(typeof(IPeerMessage)) as RaftMessageSerializer) is not null;
}
