using System.Text;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Transport.Classic.FastPath;
using Raft.Actors.Transport.Classic.Frames;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>
/// Sits between a transport and Akka.Remote on every connection, and drops the inbound frames that <see cref="FrameRules"/>
/// rejects.
/// </summary>
internal sealed class InboundFilter
{
    private readonly FrameRules _rules;
    private readonly IdentityRules _identityRules;
    private readonly LogRateLimiter _logLimit = new();
    private readonly ExtendedActorSystem _system;
    private readonly ILoggingAdapter _log;

    /// <summary>Creates the filter.</summary>
    /// <param name="system">The actor system to protect.</param>
    /// <param name="settings">The messages to allow.</param>
    /// <param name="identityRules">The rules for senders' certificates.</param>
    /// <param name="maxFrame">The transport's maximum frame size in bytes.</param>
    public InboundFilter(ActorSystem system, InboundFilterSettings settings, IdentityRules identityRules, long maxFrame)
    {
        _system = (ExtendedActorSystem)system;
        _identityRules = identityRules;
        MaxFrame = maxFrame;
        HasAdapters = settings.HasAdapters;
        FastPath = FastPathConnections.Of(system);
        _rules = new FrameRules(settings, identityRules);
        _log = Akka.Event.Logging.GetLogger(system, typeof(InboundFilter));
    }

    /// <summary>The transport's maximum frame size in bytes.</summary>
    public long MaxFrame { get; }

    /// <inheritdoc cref="InboundFilterSettings.HasAdapters"/>
    public bool HasAdapters { get; }

    /// <summary>The public address of this actor system.</summary>
    public Address Self { get; private set; } = Address.AllSystems;

    /// <summary>The connections on which messages may bypass Akka.Remote's actors.</summary>
    public FastPathConnections FastPath { get; }

    /// <summary>
    /// Returns whether a frame carries a message, rather than an Akka.Remote control instruction such as the handshake.
    /// </summary>
    public static bool ContainsMessage(ReadOnlySpan<byte> frame) => frame is [(1 << 3) | 2, ..];

    /// <summary>Converts a transport address to the corresponding actor system address.</summary>
    public static Address ToActorSystemAddress(Address transport) => transport.WithProtocol($"akka.{transport.Protocol}");

    /// <summary>Records the transport's public address.</summary>
    public void SetLocalAddress(Address self)
    {
        Self = ToActorSystemAddress(self);
        _rules.SetLocalAddress(self);
    }

    /// <summary>Creates the reader for the peer messages of one connection.</summary>
    public FastPathReader CreateReader() => new(_system, FastPath);

    /// <summary>Returns the identity in a connection's peer certificate; null if identities are not checked.</summary>
    public CertificateIdentity? GetPeerIdentity(AssociationHandle connection) => _identityRules.Mode == IdentityMode.Off
        ? null
        : (connection as SocketConnection)?.Peer as CertificateIdentity ?? CertificateIdentity.Anonymous;

    /// <summary>Returns whether a frame, which it may replace, is allowed. A rejection leaves the connection open.</summary>
    public bool Allows(scoped ref ByteString frame, Address from, CertificateIdentity? peer, out PeerFrame parts)
    {
        if (_rules.RestrictAndCheck(ref frame, peer, out parts) is not { } refusal)
        {
            return true;
        }

        var isOnlyLogged = refusal.IsIdentityViolation && _identityRules.Mode == IdentityMode.Log;
        if (_logLimit.ShouldLog(refusal.Kind, LogRateLimiter.SystemTime, out var suppressed))
        {
            _log.Warning(
                isOnlyLogged
                    ? "accepted a message from {Sender} that raft.tls.identities = on would reject: {Reason}{Suppressed}"
                    : "rejected a message from {Sender}: {Reason}{Suppressed}",
                from, refusal.Reason, LogRateLimiter.FormatSuppressed(suppressed));
        }

        // The client is authenticated, and would otherwise retry until its timeout without learning why.
        if (refusal.Kind == FrameRejectionKind.Forbidden && !isOnlyLogged && !parts.Sender.IsEmpty
            && _system.Provider.ResolveCurrent(Encoding.UTF8.GetString(parts.Sender)) is RemoteActorRef client)
        {
            FastPathActorRef.Wrap(_system, client).Tell(new InvalidRequest(refusal.Reason), ActorRefs.NoSender);
        }

        return isOnlyLogged;
    }
}
