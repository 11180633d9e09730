using Raft.Actors.Remoting.Frames;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.FastPath;

/// <summary>
/// Deserializes peer messages from frames that passed the inbound filter, and delivers them directly to their recipients. Not
/// thread-safe.
/// </summary>
internal sealed class FastPathReader
{
    private readonly ExtendedActorSystem _system;
    private readonly ActorCache _recipients;
    private readonly ActorCache _senders;
    private RaftMessageSerializer? _serializer;

    public FastPathReader(ExtendedActorSystem system, FastPathConnections connections)
    {
        _system = system;
        _recipients = new ActorCache(system.Provider.ResolveActorRef, () => connections.GroupCount);
        _senders = new ActorCache(
            path => new FastPathActorRef(system.Provider.ResolveActorRef(path), connections, _serializer!.Codec),
            () => connections.GroupCount);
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
        var message = _serializer!.FromBinary(
            frame.Slice(offset, parts.Message.Length), MessageTable.DecodeManifest(parts.Manifest));
        var sender = parts.Sender.IsEmpty ? ActorRefs.NoSender : _senders.Find(parts.Sender);
        _recipients.Find(parts.Recipient).Tell(message, sender);
        return true;
    }

    // The serializer is not registered until RaftExtension has been created.
    private bool HasSerializer() =>
        (_serializer ??= _system.Serialization.FindSerializerForType(typeof(IPeerMessage)) as RaftMessageSerializer) is not null;
}
