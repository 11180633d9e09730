using Akka.Event;
using Akka.Remote.Transport;
using Raft.Actors.LogLines;
using Raft.Actors.Remoting.Frames;
using Raft.Actors.Remoting.Identity;
using Raft.Actors.Remoting.Shortcut;
using Raft.Actors.Remoting.Sockets;

namespace Raft.Actors.Remoting.Door;

/// <summary>
/// Stands between a transport and Akka.Remote, on every connection, and lets in what <see cref="DoorRules"/> let in.
/// </summary>
internal sealed class FrontDoor
{
    private readonly DoorRules _rules;
    private readonly HolderRules _holders;
    private readonly LineLimit<RefusalKind> _limit = new(TimeProvider.System);
    private readonly ExtendedActorSystem _system;
    private readonly ILoggingAdapter _log;

    /// <summary>Makes a door.</summary>
    /// <param name="system">The actor system that it protects.</param>
    /// <param name="settings">The messages that it lets in.</param>
    /// <param name="holders">And from whom.</param>
    /// <param name="maxFrame">The longest frame that the transport sends, in bytes.</param>
    public FrontDoor(ActorSystem system, DoorSettings settings, HolderRules holders, long maxFrame)
    {
        (_system, _holders, MaxFrame) = ((ExtendedActorSystem)system, holders, maxFrame);
        Shortcuts = Shortcuts.Of(system);
        _rules = new DoorRules(settings, holders);
        _log = Logging.GetLogger(system, "door");
    }

    /// <summary>The longest frame that the transport sends, in bytes.</summary>
    public long MaxFrame { get; }

    /// <summary>The address of this system's actors, as others know it.</summary>
    public Address Self { get; private set; } = Address.AllSystems;

    /// <summary>The connections on which messages may go past Akka.Remote's actors.</summary>
    public Shortcuts Shortcuts { get; }

    /// <summary>Whether a frame holds a message, and not a part of Akka.Remote's handshake.</summary>
    public static bool HoldsMessage(ReadOnlySpan<byte> frame) => frame is [(1 << 3) | 2, ..];

    /// <summary>The address of a system's actors, where a transport's address is given.</summary>
    public static Address AddressOfActors(Address transport) => transport.WithProtocol($"akka.{transport.Protocol}");

    /// <summary>Where the transport listens, as others know it.</summary>
    public void ListensAt(Address self)
    {
        Self = AddressOfActors(self);
        _rules.ListensAt(self);
    }

    /// <summary>Makes the reader of one connection's messages between servers.</summary>
    public ShortcutReader NewReader() => new(_system, Shortcuts);

    /// <summary>The door before Akka.Remote's listener for connections that others open.</summary>
    public IAssociationEventListener Before(IAssociationEventListener listener) => new Entrance(this, listener);

    /// <summary>The door on a connection that this system has opened.</summary>
    public AssociationHandle On(AssociationHandle connection) => new GuardedConnection(this, connection, isOutgoing: true);

    /// <summary>The holder of the certificate of a connection; null if certificates do not matter.</summary>
    public CertificateHolder? PeerOf(AssociationHandle connection) => _holders.Mode == IdentityMode.Off
        ? null
        : (connection as SocketConnection)?.Peer as CertificateHolder ?? CertificateHolder.Nobody;

    /// <summary>Whether a frame is read. One that is not is dropped, and the connection goes on.</summary>
    public bool LetsIn(ReadOnlySpan<byte> frame, Address from, CertificateHolder? peer, out PeerFrame parts)
    {
        if (_rules.Check(frame, peer, out parts) is not { } refusal)
        {
            return true;
        }

        var isOnlyLogged = refusal.IsOfIdentity && _holders.Mode == IdentityMode.Log;
        if (_limit.IsTold(refusal.Kind, out var inSilence))
        {
            _log.Warning(
                isOnlyLogged
                    ? "let in a message from {0} that raft.tls.identities = on would refuse: {1}{2}"
                    : "refused a message from {0}: {1}{2}",
                from, refusal.Reason, LinePace.Others(inSilence));
        }

        return isOnlyLogged;
    }

    private sealed class Entrance(FrontDoor door, IAssociationEventListener listener) : IAssociationEventListener
    {
        public void Notify(IAssociationEvent ev) =>
            listener.Notify(ev is InboundAssociation inbound ? new InboundAssociation(
                new GuardedConnection(door, inbound.Association, isOutgoing: false)) : ev);
    }
}
