using Akka.Event;
using Akka.Remote.Transport;
using Raft.Actors.LogLines;
using Raft.Actors.Remoting.Frames;
using Raft.Actors.Remoting.Identity;
using Raft.Actors.Remoting.Shortcut;
using Raft.Actors.Remoting.Sockets;

namespace Raft.Actors.Remoting.Door;

/// <summary>
/// Sits between a transport and Akka.Remote on every connection, and drops the inbound frames that <see cref="DoorRules"/>
/// rejects.
/// </summary>
internal sealed class FrontDoor
{
    private readonly DoorRules _rules;
    private readonly HolderRules _holders;
    private readonly LineLimit<RefusalKind> _limit = new(TimeProvider.System);
    private readonly ExtendedActorSystem _system;
    private readonly ILoggingAdapter _log;

    /// <summary>Creates the filter.</summary>
    /// <param name="system">The actor system to protect.</param>
    /// <param name="settings">The messages to allow.</param>
    /// <param name="holders">The rules for senders' certificates.</param>
    /// <param name="maxFrame">The transport's maximum frame size in bytes.</param>
    public FrontDoor(ActorSystem system, DoorSettings settings, HolderRules holders, long maxFrame)
    {
        (_system, _holders, MaxFrame) = ((ExtendedActorSystem)system, holders, maxFrame);
        Shortcuts = Shortcuts.Of(system);
        _rules = new DoorRules(settings, holders);
        _log = Logging.GetLogger(system, "door");
    }

    /// <summary>The transport's maximum frame size in bytes.</summary>
    public long MaxFrame { get; }

    /// <summary>The public address of this actor system.</summary>
    public Address Self { get; private set; } = Address.AllSystems;

    /// <summary>The connections on which messages may bypass Akka.Remote's actors.</summary>
    public Shortcuts Shortcuts { get; }

    /// <summary>
    /// Returns whether a frame carries a message, rather than an Akka.Remote control instruction such as the handshake.
    /// </summary>
    public static bool HoldsMessage(ReadOnlySpan<byte> frame) => frame is [(1 << 3) | 2, ..];

    /// <summary>Converts a transport address to the corresponding actor system address.</summary>
    public static Address AddressOfActors(Address transport) => transport.WithProtocol($"akka.{transport.Protocol}");

    /// <summary>Records the transport's public address.</summary>
    public void ListensAt(Address self)
    {
        Self = AddressOfActors(self);
        _rules.ListensAt(self);
    }

    /// <summary>Creates the reader for the peer messages of one connection.</summary>
    public ShortcutReader NewReader() => new(_system, Shortcuts);

    /// <summary>Wraps Akka.Remote's association listener so that inbound connections are filtered.</summary>
    public IAssociationEventListener Before(IAssociationEventListener listener) => new Entrance(this, listener);

    /// <summary>Wraps an outbound connection so that the frames received on it are filtered.</summary>
    public AssociationHandle On(AssociationHandle connection) => new GuardedConnection(this, connection, isOutgoing: true);

    /// <summary>Returns the identity in a connection's peer certificate; null if identities are not checked.</summary>
    public CertificateHolder? PeerOf(AssociationHandle connection) => _holders.Mode == IdentityMode.Off
        ? null
        : (connection as SocketConnection)?.Peer as CertificateHolder ?? CertificateHolder.Nobody;

    /// <summary>Returns whether a frame is allowed. A rejected frame is dropped, and the connection stays open.</summary>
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
                    ? "accepted a message from {0} that raft.tls.identities = on would reject: {1}{2}"
                    : "rejected a message from {0}: {1}{2}",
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
