using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Transport.Errors;
using Raft.Actors.Transport.Tls;

namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// An Akka.Remote transport built on <see cref="Socket"/>. It is wire-compatible with Akka's own TCP transport and reads the
/// same settings.
/// </summary>
/// <remarks>
/// To use it, set <c>akka.remote.dot-netty.tcp.transport-class = "Raft.Actors.Transport.Sockets.SocketTransport,
/// Raft.Actors"</c>.
/// <para>With <c>enable-ssl</c>, a failed TLS handshake affects only that peer: the attempt fails with a descriptive reason,
/// and Akka.Remote gates the address and retries. (Akka's own transport may run CoordinatedShutdown instead.)
/// Certificates are reloaded when their files change.</para>
/// </remarks>
[SuppressMessage(
    "Design", "CA1001", Justification = "Akka.Remote stops a transport by calling Shutdown, which disposes everything.")]
internal sealed class SocketTransport : Akka.Remote.Transport.Transport
{
    /// <summary>The maximum number of inbound connections to which Akka.Remote has not yet responded.</summary>
    public const int MaxPendingConnections = 1000;

    private static readonly TimeSpan PauseAfterFailedAccept = TimeSpan.FromMilliseconds(50);

    private readonly TaskCompletionSource<IAssociationEventListener> _listener =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    // Compared by reference, because association handles with the same addresses are equal.
    private readonly ConcurrentDictionary<SocketConnection, bool> _connections = new(ReferenceEqualityComparer.Instance);
    private readonly PendingConnections<Socket> _pending = new(MaxPendingConnections);
    private readonly LogRateLimiter _warnings = new();
    private readonly TlsLayer? _tls;
    private readonly ILoggingAdapter _log;
    private readonly SocketFactory _sockets;
    private Socket? _server;
    private Task _accepting = Task.CompletedTask;
    private volatile bool _isShutDown;

    /// <summary>Creates the transport. Called by Akka.Remote.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="config">The <c>akka.remote.dot-netty.tcp</c> section.</param>
    /// <exception cref="ConfigurationException">A setting is invalid; the message names it and gives the reason.</exception>
    public SocketTransport(ActorSystem system, Config config)
        : this(system, config, policy: null)
    {
    }

    /// <summary>Creates the transport with additional requirements for peer certificates.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="config">The <c>akka.remote.dot-netty.tcp</c> section.</param>
    /// <param name="policy">The additional requirements, or <see langword="null"/> for none.</param>
    /// <exception cref="ConfigurationException">A setting is invalid; the message names it and gives the reason.</exception>
    public SocketTransport(ActorSystem system, Config config, IPeerPolicy? policy)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(config);
        System = system;
        Config = config;
        var isSecure = config.GetBoolean("enable-ssl", false);
        _log = Akka.Event.Logging.GetLogger(system, typeof(SocketTransport));
        Settings = SocketSettings.Create(system, config);
        Readers = new ReaderThreads(Settings.ReaderThreads);
        _sockets = new SocketFactory(Settings);
        _tls = isSecure ? new TlsLayer(system, config, policy, _log) : null;
        SchemeIdentifier = isSecure ? "ssl.tcp" : "tcp";
        MaximumPayloadBytes = Settings.MaxFrame;
    }

    /// <summary>Whether a peer's certificate must match the host name that this side connects to.</summary>
    public bool ChecksHosts => _tls is { Settings.ChecksHosts: true };

    internal SocketSettings Settings { get; }

    internal ReaderThreads Readers { get; }

    /// <summary>
    /// Sends the rest of a burst. The connection sends nothing else meanwhile, so a starved thread pool would stall it.
    /// </summary>
    internal WorkerPool Sender { get; } = new("sender", 1, runsTurns: false);

    /// <summary>Sends to servers whose sockets are full. Each of those connections holds a thread meanwhile.</summary>
    internal WorkerPool BlockingSenders { get; } = new("blocking-sender", ReaderThreads.ReservedForServers, runsTurns: false);

    /// <summary>
    /// Loads the certificate file configured in <c>akka.remote.dot-netty.tcp.ssl.certificate</c>, to detect errors before
    /// startup.
    /// </summary>
    /// <param name="section">The <c>ssl.certificate</c> section.</param>
    /// <returns>The certificate, including its private key.</returns>
    /// <exception cref="ConfigurationException">
    /// The certificate cannot be loaded; the message names the setting and the reason.
    /// </exception>
    public static X509Certificate2 ReadCertificate(Config section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return TlsSettings.FileOf(section).Read().Context.TargetCertificate;
    }

    /// <summary>Loads a policy's trusted CA certificates, to detect errors before startup.</summary>
    /// <param name="policy">The policy that lists the PEM files.</param>
    /// <returns>The CA certificates.</returns>
    /// <exception cref="ConfigurationException">
    /// A file cannot be loaded; the message names the setting and the reason.
    /// </exception>
    public static X509Certificate2Collection ReadAuthorities(IPeerPolicy policy)
    {
        ArgumentNullException.ThrowIfNull(policy);
        return TrustedAuthorities.Read(policy.AuthoritySetting, policy.AuthorityFiles);
    }

    /// <inheritdoc />
    public override bool IsResponsibleFor(Address remote) => true;

    /// <inheritdoc />
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        try
        {
            var endpoint = await _sockets.ResolveAsync(Settings.Hostname, Settings.Port, CancellationToken.None)
                .ConfigureAwait(false);
            var server = _server = _sockets.CreateServer(endpoint);
            server.Bind(endpoint);
            server.Listen(Settings.Backlog);

            // Start accepting connections only once there is a listener to notify.
            _accepting = _listener.Task.ContinueWith(
                listener => AcceptAsync(server, listener.Result),
                CancellationToken.None,
                TaskContinuationOptions.OnlyOnRanToCompletion,
                TaskScheduler.Default).Unwrap();
            return (AddressOf((IPEndPoint)server.LocalEndPoint!, Settings.PublicHostname, Settings.PublicPort), _listener);
        }
        catch (SocketException failure)
        {
            _server?.Dispose();
            _tls?.Dispose();
            var reason = failure.SocketErrorCode == SocketError.AddressAlreadyInUse
                ? $"another process is using the port; stop it, or change {TlsSettings.Tcp}.port"
                : failure.Message;
            throw new RemoteTransportException($"failed to listen on {Settings.Hostname}:{Settings.Port}: {reason}", failure);
        }
    }

    /// <inheritdoc />
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        ArgumentNullException.ThrowIfNull(remoteAddress);
        if (_isShutDown || _server is null)
        {
            throw new RemoteTransportException("the transport is not listening", null);
        }

        using var timeout = new CancellationTokenSource(Settings.ConnectTimeout);
        Socket socket;
        try
        {
            socket = await _sockets.ConnectAsync(remoteAddress.Host, remoteAddress.Port!.Value, timeout.Token)
                .ConfigureAwait(false);
        }
        catch (Exception failure) when (ConnectionErrors.IsConnectionError(failure))
        {
            // Without an inner exception, Akka.Remote treats the address as unreachable, which is correct here.
            throw new InvalidAssociationException(failure is OperationCanceledException
                ? $"failed to connect to {FormatAddress(remoteAddress)} within {Settings.ConnectTimeout.TotalSeconds:0.#} s"
                : $"{failure.Message} {FormatAddress(remoteAddress)}");
        }

        var stream = new SocketStream(socket);
        if (_tls is null)
        {
            return Open(stream, stream, remoteAddress, check: null, isOutgoing: true);
        }

        var check = _tls.CreateCheck(remoteAddress, remoteAddress.ToString());
        try
        {
            var secure = await _tls.AuthenticateAsClientAsync(stream, remoteAddress.Host, check, timeout.Token)
                .ConfigureAwait(false);
            LogPolicyWarning(remoteAddress.ToString(), $"a TLS connection to {FormatAddress(remoteAddress)}", check);
            return Open(stream, secure, remoteAddress, check, isOutgoing: true);
        }
        catch (Exception failure) when (ConnectionErrors.IsConnectionError(failure))
        {
            socket.Dispose();
            var error = ConnectionErrors.DescribeHandshakeFailure(failure, check.Refusal, Settings.ConnectTimeout);
            var reason = $"failed to establish TLS with {FormatAddress(remoteAddress)}: {error}";
            LogWarning(remoteAddress.ToString(), reason);
            throw new InvalidAssociationException(reason);
        }
    }

    /// <inheritdoc />
    public override async Task<bool> Shutdown()
    {
        _isShutDown = true;
        _server?.Dispose();
        _tls?.Dispose();
        Sender.Shutdown();
        BlockingSenders.Shutdown();
        var connections = _connections.Keys.ToArray();
        foreach (var connection in connections)
        {
            connection.Close();
        }

        // An accept that is in progress may keep the port open, although its socket is disposed.
        var accepting = _listener.Task.IsCompletedSuccessfully ? _accepting : Task.CompletedTask;
        var allEnded = Task.WhenAll(connections.Select(static connection => connection.Ended).Append(accepting));
        var isInTime = await Task.WhenAny(allEnded, Task.Delay(Settings.FlushWait)).ConfigureAwait(false) == allEnded;
        foreach (var connection in _connections.Keys)
        {
            connection.Abort(DisassociateInfo.Shutdown);
        }

        return isInTime;
    }

    /// <summary>Stops tracking a closed connection.</summary>
    internal void Untrack(SocketConnection connection)
    {
        _connections.TryRemove(connection, out _);
        _pending.Remove(connection.Socket);
    }

    /// <summary>
    /// Called on Akka.Remote's first write to a connection, which shows that it has accepted the peer's handshake.
    /// </summary>
    internal void OnFirstWrite(SocketConnection connection) => _pending.Remove(connection.Socket);

    /// <summary>
    /// Called when a connection first receives data. With TLS 1.3, the client's handshake completes before the server has
    /// validated the client's certificate, so only received data proves that both sides accepted.
    /// </summary>
    internal void OnFirstRead(SocketConnection connection)
    {
        var remote = connection.RemoteAddress;
        if (_warnings.Reset(warning => warning is (string peer, _) && peer == remote.ToString()))
        {
            _log.Info("{Connection} with {Peer} was restored", _tls is null ? "the connection" : "TLS", FormatAddress(remote));
        }
    }

    /// <summary>
    /// Called when a connection fails, or when the peer closes it (the failure is then null). With TLS 1.3, a client learns
    /// only at this point that its certificate was rejected: through a TLS alert or, if the peer is .NET on Linux, through a
    /// close before any data.
    /// </summary>
    internal void OnUnexpectedClose(SocketConnection connection, Exception? failure)
    {
        var remote = connection.RemoteAddress;
        var wasRefused = _tls is { Settings.Mutual: true } && connection is { IsOutgoing: true, HasReceived: false };
        if (wasRefused || (failure is not null && ConnectionErrors.IsAlert(failure)))
        {
            var detail = failure is null ? "right after the TLS handshake" : ConnectionErrors.InnermostMessage(failure);
            LogWarning(
                remote.ToString(),
                $"{FormatAddress(remote)} closed the connection ({detail}): it may have rejected this server's certificate; "
                    + "see its log for the reason");
        }
        else if (failure is InvalidDataException)
        {
            // A peer that sends invalid frames may keep reconnecting with different ports and lengths, so neither is part of
            // the rate limit key.
            var peer = connection.IsOutgoing ? remote.ToString() : $"from {remote.Host}";
            LogWarning(peer, $"closed the connection with {FormatAddress(remote)}: {failure.Message}", kind: "invalid frame");
        }
    }

    /// <summary>Logs an unexpected exception on a connection.</summary>
    internal void LogUnexpectedFailure(Exception failure, Address remote) =>
        _log.Error(failure, "the connection with {Peer} failed", FormatAddress(remote));

    private async Task AcceptAsync(Socket server, IAssociationEventListener listener)
    {
        while (!_isShutDown)
        {
            try
            {
                _ = HandleInboundAsync(await server.AcceptAsync().ConfigureAwait(false), listener);
            }
            catch (Exception) when (_isShutDown)
            {
                return;
            }
            catch (SocketException failure)
            {
                // The process is out of file descriptors, or the peer has already disconnected.
                LogWarning("accept", $"failed to accept a connection: {failure.Message}");
                await Task.Delay(PauseAfterFailedAccept).ConfigureAwait(false);
            }
        }
    }

    private async Task HandleInboundAsync(Socket socket, IAssociationEventListener listener)
    {
        PeerCertificateCheck? check = null;
        var peer = "an unknown peer";
        try
        {
            _pending.Add(socket)?.Dispose();
            var remote = (IPEndPoint)socket.RemoteEndPoint!;
            if (remote.Address.IsIPv4MappedToIPv6)
            {
                remote = new IPEndPoint(remote.Address.MapToIPv4(), remote.Port);
            }

            peer = remote.Address.ToString();
            _sockets.Configure(socket);
            var raw = new SocketStream(socket);
            Stream stream = raw;
            if (_tls is not null)
            {
                check = _tls.CreateCheck(target: null, remote.ToString());
                using var timeout = new CancellationTokenSource(Settings.ConnectTimeout);
                stream = await _tls.AuthenticateAsServerAsync(stream, check, timeout.Token).ConfigureAwait(false);
                LogPolicyWarning($"from {peer}", $"a connection from {peer}", check);
            }

            listener.Notify(new InboundAssociation(
                Open(raw, stream, AddressOf(remote, null, null), check, isOutgoing: false)));
        }
        catch (Exception failure) when (ConnectionErrors.IsConnectionError(failure))
        {
            Drop(socket);
            if (_tls is not null)
            {
                var error = ConnectionErrors.DescribeHandshakeFailure(failure, check?.Refusal, Settings.ConnectTimeout);
                LogWarning($"from {peer}", $"rejected a connection from {peer}: {error}");
            }
        }
        catch (Exception failure)
        {
            Drop(socket);
            _log.Error(failure, "failed to set up a connection from {Peer}", peer);
        }
    }

    private void Drop(Socket socket)
    {
        _pending.Remove(socket);
        socket.Dispose();
    }

    private void LogWarning(string peer, string text, string? kind = null)
    {
        if (!_isShutDown && _warnings.ShouldLog((peer, kind ?? text), LogRateLimiter.SystemTime, out _))
        {
            _log.Warning("{ConnectionProblem}", text);
        }
    }

    private void LogPolicyWarning(string peer, string description, PeerCertificateCheck check)
    {
        if (check.Verdict.Remark is { } remark)
        {
            LogWarning(peer, $"accepted {description}, {remark}");
        }
    }

    private SocketConnection Open(SocketStream raw, Stream stream, Address remote, PeerCertificateCheck? check, bool isOutgoing)
    {
        var local = AddressOf((IPEndPoint)raw.Socket.LocalEndPoint!, Settings.Hostname, null);
        var connection = new SocketConnection(this, raw, stream, local, remote, isOutgoing) { Peer = check?.Verdict.Peer };
        _connections.TryAdd(connection, true);
        if (_isShutDown || connection.Ended.IsCompleted)
        {
            connection.Abort(DisassociateInfo.Shutdown);
            Untrack(connection);
        }

        return connection;
    }

    // Formats the address as applications write it, with the protocol prefix that Akka.Remote adds.
    private static string FormatAddress(Address remote) => $"akka.{remote}";

    private Address AddressOf(IPEndPoint endpoint, string? host, int? port) =>
        new(SchemeIdentifier, System.Name, SocketFactory.FormatHost(endpoint.Address, host), port ?? endpoint.Port);
}
