using System.Collections.Concurrent;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Common.Logging;
using Raft.Actors.Transport.Classic.FastPath;
using Raft.Actors.Transport.Classic.Filtering;
using Raft.Actors.Transport.Classic.Frames;
using Raft.Actors.Transport.Peers;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Classic.Bypass;

/// <summary>
/// Carries Raft's messages between two actor systems that Akka.Remote has quarantined. DeathWatch needs the quarantine, so that
/// an actor stays silent once it was reported as terminated. Raft needs its peers back after any network partition. So the
/// quarantine stays, and each end of a refused connection opens one of its own, which admits only the library's messages.
/// </summary>
/// <remarks>
/// When a bypass closes, messages go to Akka.Remote again, which either reaches a restarted peer or is refused once more. TLS and
/// the inbound filter apply as to any connection. Thread-safe.
/// <para>With <c>raft.remoting.separate-connections</c>, a bypass opens without a quarantine, for the first message of the
/// library that finds none. Akka.Remote's gate, for example, then holds back only the application's messages.</para>
/// </remarks>
internal sealed class RemoteQuarantineBypass
{
    // The values of remoting.conf. The application's own detector may tolerate minutes of silence.
    private static readonly Akka.Configuration.Config SeparateDetector =
        "akka.remote.transport-failure-detector { heartbeat-interval = 1s, acceptable-heartbeat-pause = 10s }";

    private readonly ExtendedActorSystem _system;
    private readonly Address _self;
    private readonly SocketTransport? _transport;
    private readonly Func<Address, Task> _onClosed;
    private readonly RemoteQuarantines _peers;
    private readonly FastPathConnections _connections;
    private readonly ILoggingAdapter _log;
    private readonly LogRateLimiter _logLimit = new();
    private readonly FrameRules _rules = new(new InboundFilterSettings());
    private readonly ConcurrentDictionary<Address, bool> _running = new();

    // The newest open bypass from each peer. Its requests need a way back, for as long as it lasts.
    private readonly ConcurrentDictionary<Address, SocketConnection> _accepted = new();
    private readonly bool _isSeparate;

    /// <summary>Creates the bypass of a transport that listens.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="self">The transport's public address.</param>
    /// <param name="transport">The transport; null if it cannot bypass Akka.Remote. Quarantines are then only reported.</param>
    /// <param name="onClosed">Finds out whether the process at a transport address is gone.</param>
    public RemoteQuarantineBypass(ActorSystem system, Address self, SocketTransport? transport, Func<Address, Task> onClosed)
    {
        _system = (ExtendedActorSystem)system;
        _self = self;
        _transport = transport;
        _onClosed = onClosed;
        _peers = RemoteQuarantines.Of(system);
        _connections = FastPathConnections.Of(system);
        _log = Akka.Event.Logging.GetLogger(system, typeof(RemoteQuarantineBypass));
        _rules.SetLocalAddress(self);
        _isSeparate = IsSupported && system.Settings.Config.GetBoolean("raft.remoting.separate-connections", false);
        if (_isSeparate)
        {
            _connections.OpenBypass = OpenSeparately;
        }
    }

    /// <summary>Records an attempt to open a bypass to a transport address, and returns how long it must wait.</summary>
    public required Func<Address, TimeSpan> NextDelay { get; init; }

    public bool IsSupported => _transport is not null;

    /// <summary>Handles a connection with a transport address that either end has refused because of a quarantine.</summary>
    public void OnRefused(Address remote)
    {
        _peers.OnRefused(InboundFilter.ToActorSystemAddress(remote));
        if (!IsSupported)
        {
            LogFailure(remote, "this process's transport does not support it");
        }
        else
        {
            Open(remote);
        }
    }

    /// <inheritdoc cref="RemoteQuarantines.OnAccepted"/>
    public void OnAccepted(Address remote) => _peers.OnAccepted(InboundFilter.ToActorSystemAddress(remote));

    /// <summary>Responds to the handshake of a bypass, and returns the reader for its frames.</summary>
    /// <param name="filtered">The connection behind the inbound filter, whose fast path begins with the response.</param>
    /// <param name="socket">The connection's socket.</param>
    /// <param name="remote">The peer's transport address.</param>
    public BypassConnection Accept(AssociationHandle filtered, SocketConnection socket, Address remote)
    {
        var reader = new FastPathReader(_system, _connections);
        var connection = Start(socket, remote, Deliver);
        filtered.Write(ControlFrame.Heartbeat);
        NotifyReset(connection);
        if (_isSeparate)
        {
            // A client gets only responses, which open no bypass, because most clients could not accept it.
            _ = KeepWayBackAsync(socket, remote);
        }

        return connection;

        // The default rules apply even if the inbound filter is off, or admits the application's messages.
        void Deliver(ByteString frame)
        {
            if (_rules.Check(frame.Span, peer: null, out var parts) is null)
            {
                reader.DeliverAny(frame.Memory, parts);
            }
        }
    }

    private async Task KeepWayBackAsync(SocketConnection socket, Address remote)
    {
        _accepted[remote] = socket;
        Open(remote);
        await socket.Ended.ConfigureAwait(false);
        _accepted.TryRemove(KeyValuePair.Create(remote, socket));
    }

    private void OpenSeparately(Address system)
    {
        if (system.HasGlobalScope && system.Protocol == $"akka.{_self.Protocol}")
        {
            Open(system.WithProtocol(_self.Protocol));
        }
    }

    private void Open(Address remote)
    {
        if (!_running.ContainsKey(remote) && _running.Count < RemoteQuarantines.MaxPeers && _running.TryAdd(remote, true))
        {
            _ = RunAsync(remote);
        }
    }

    private async Task RunAsync(Address remote)
    {
        try
        {
            // Leave the caller's thread even without a delay, because it may be a node's.
            await Task.Delay(NextDelay(remote)).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var socket = (SocketConnection)await _transport!.Associate(remote).ConfigureAwait(false);
            socket.Write(ControlFrame.EncodeBypassHandshake(_self));
            var connection = Start(socket, remote, deliver: null);
            socket.ReadHandlerSource.SetResult(connection);
            if (!await connection.Accepted.ConfigureAwait(false))
            {
                LogFailure(remote, "the peer did not accept it");
                return;
            }

            Register(connection);
            await socket.Ended.ConfigureAwait(false);
            Unregister(connection);
            _ = _onClosed(remote);
        }
        catch (Exception failure) when (failure is InvalidAssociationException or RemoteTransportException)
        {
            LogFailure(remote, failure.Message);
        }
        finally
        {
            _running.TryRemove(remote, out _);
        }

        if (_accepted.ContainsKey(remote))
        {
            Open(remote);
        }
    }

    private BypassConnection Start(SocketConnection socket, Address remote, Action<ByteString>? deliver)
    {
        var self = InboundFilter.ToActorSystemAddress(_self);
        var peer = InboundFilter.ToActorSystemAddress(remote);
        var connection = new BypassConnection(socket, self, peer, _transport!.MaximumPayloadBytes, deliver);
        _ = connection.MonitorAsync(_system, _isSeparate ? SeparateDetector : _system.Settings.Config);
        return connection;
    }

    private void Register(BypassConnection connection)
    {
        _connections.RegisterBypass(connection);
        _peers.OnBypassOpened(connection.System);
        NotifyReset(connection);
        if (_peers.IsRefused(connection.System) && _logLimit.ShouldLog(connection.System, LogRateLimiter.SystemTime, out _))
        {
            _log.Warning(
                "bypassed Akka.Remote's quarantine of the link to {Peer} for Raft's servers and clients. The application's own "
                + "messages stay blocked until the process at either end restarts",
                LogText.Sanitize(connection.System.ToString()));
        }
    }

    private void Unregister(BypassConnection connection)
    {
        _connections.UnregisterBypass(connection);
        _peers.OnBypassClosed(connection.System);
        NotifyReset(connection);
    }

    private void NotifyReset(BypassConnection connection) =>
        PeerWatch.Of(_system).Notify(new ConnectionReset(connection.System.ToString()));

    private void LogFailure(Address remote, string reason)
    {
        // Without a quarantine, the peer is simply down, or is reached through Akka.Remote.
        if (_peers.IsRefused(InboundFilter.ToActorSystemAddress(remote))
            && _logLimit.ShouldLog(remote, LogRateLimiter.SystemTime, out _))
        {
            _log.Warning(
                "failed to bypass Akka.Remote's quarantine of the link to {Peer} ({Reason}): {Remedy}",
                LogText.Sanitize(InboundFilter.ToActorSystemAddress(remote).ToString()), reason, RemoteQuarantines.Remedy);
        }
    }
}
