using System.Globalization;
using System.Reflection;
using Akka.Configuration;
using Akka.Remote.Transport;
using Raft.Actors.Common;
using Raft.Actors.Transport.Classic.Bypass;
using Raft.Actors.Transport.Classic.Filtering;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Peers;
using Raft.Actors.Transport.Sockets;
using Raft.Actors.Transport.Tls;

namespace Raft.Actors.Transport.Classic;

/// <summary>
/// The transport that <see cref="RaftRemoting.Defaults"/> configures for <c>akka.remote.dot-netty.tcp</c>. It wraps a
/// <see cref="SocketTransport"/>, or Akka's own transport if <c>raft.remoting.transport = dot-netty</c>. Either way, inbound
/// frames pass the inbound filter (<c>raft.inbound-filter</c>) before Akka.NET deserializes them.
/// </summary>
internal sealed class RaftTransport : Akka.Remote.Transport.Transport
{
    private const string AkkaTransport = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";

    private const string Setting = "raft.remoting.transport";

    private static readonly TimeSpan ProxyCloseTimeout = TimeSpan.FromMilliseconds(50);

    private readonly Akka.Remote.Transport.Transport _inner;
    private readonly InboundFilter? _filter;
    private readonly ReconnectBackoff _backoff = new();
    private readonly bool _hasAdapters;
    private RemoteQuarantineBypass? _bypass;

    /// <summary>Creates the transport. Called by Akka.Remote.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="config">The <c>akka.remote.dot-netty.tcp</c> section.</param>
    public RaftTransport(ActorSystem system, Config config)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(config);
        AkkaVersion.RequireSupported();
        System = system;
        Config = config;
        var identity = IdentitySettings.Create(system.Settings.Config);
        var filter = InboundFilterSettings.Create(system);
        RequireFilter(identity, filter);
        new PortProtection(system.Settings.Config, setup: TlsSettings.SetupOf(system)) { Transport = config }.Require();
        _inner = Create(system, config, identity);
        _filter = filter.Enabled
            ? new InboundFilter(
                system,
                filter,
                new IdentityRules(identity, _inner is SocketTransport { ChecksHosts: true }),
                _inner.MaximumPayloadBytes)
            : null;
        _hasAdapters = filter.HasAdapters;
        SchemeIdentifier = _inner.SchemeIdentifier;
        MaximumPayloadBytes = _inner.MaximumPayloadBytes;
    }

    /// <inheritdoc />
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (address, inner) = await _inner.Listen().ConfigureAwait(false);
        _filter?.SetLocalAddress(address);

        // An adapter must see every message.
        _bypass = new RemoteQuarantineBypass(System, address, _hasAdapters ? null : _inner as SocketTransport, OnClosedAsync)
        {
            NextDelay = new ReconnectBackoff().NextDelay,
        };
        var listener = new TaskCompletionSource<IAssociationEventListener>();
        _ = listener.Task.ContinueWith(
            listenerTask => inner.TrySetResult(new WrappingListener(this, listenerTask.Result)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return (address, listener);
    }

    /// <inheritdoc />
    public override bool IsResponsibleFor(Address remote) => _inner.IsResponsibleFor(remote);

    /// <inheritdoc />
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        await Task.Delay(_backoff.NextDelay(remoteAddress)).ConfigureAwait(false);
        var connection = await _inner.Associate(remoteAddress).ConfigureAwait(false);
        if (connection is SocketConnection socket)
        {
            _ = WatchAsync(socket);
        }

        return Wrap(connection, remoteAddress);
    }

    /// <inheritdoc />
    public override Task<bool> Shutdown() => _inner.Shutdown();

    /// <inheritdoc />
    public override Task<bool> ManagementCommand(object message) => _inner.ManagementCommand(message);

    private ObservedConnection Wrap(AssociationHandle connection, Address? target)
    {
        var filtered = _filter is null ? connection : new FilteredConnection(_filter, connection, isOutgoing: target is not null);
        return new ObservedConnection(_bypass!, filtered, connection as SocketConnection, target);
    }

    private async Task WatchAsync(SocketConnection connection)
    {
        await connection.Ended.ConfigureAwait(false);
        await OnClosedAsync(connection.RemoteAddress).ConfigureAwait(false);
    }

    private Task OnClosedAsync(Address remote)
    {
        var address = InboundFilter.ToActorSystemAddress(remote);
        return RemoteQuarantines.Of(System).IsBypassed(address)
            ? Task.CompletedTask
            : PeerWatch.Of(System).OnClosedAsync(address.ToString(), () => IsReachableAsync(remote));
    }

    private async Task<bool> IsReachableAsync(Address remote)
    {
        try
        {
            var connection = (SocketConnection)await _inner.Associate(remote).ConfigureAwait(false);

            // A proxy accepts the connection, and closes it when it fails to reach the peer. A peer waits for the handshake.
            connection.ReadHandlerSource.SetResult(new IgnoringListener());
            await Task.WhenAny(connection.Ended, Task.Delay(ProxyCloseTimeout)).ConfigureAwait(false);
            var isOpen = !connection.Ended.IsCompleted;
            connection.Close();
            return isOpen;
        }
        catch (InvalidAssociationException)
        {
            return false;
        }
        catch (Akka.Remote.RemoteTransportException)
        {
            // This process is stopping, which says nothing about the peer.
            return true;
        }
    }

    private static void RequireFilter(IdentitySettings identity, InboundFilterSettings filter)
    {
        if (identity.Mode != IdentityMode.Off && !filter.Enabled)
        {
            throw new RaftConfigurationException(
                "raft.tls.identities requires raft.inbound-filter.enabled = on, because the inbound filter enforces sender "
                    + "identities");
        }
    }

    private static Akka.Remote.Transport.Transport Create(ActorSystem system, Config config, IdentitySettings identity)
    {
        var settings = system.Settings.Config.WithFallback(RaftSettings.DefaultConfig());
        switch (settings.GetString(Setting))
        {
            case "sockets":
                return CreateSocketTransport(system, config, identity);
            case "dot-netty" when config.GetBoolean("enable-ssl", false):
                throw new RaftConfigurationException(
                    $"{Setting} = dot-netty cannot be combined with akka.remote.dot-netty.tcp.enable-ssl = on: that transport "
                    + "shuts down the whole process when a peer's certificate is rejected; use sockets");
            case "dot-netty":
                return CreateDotNettyTransport(system, config);
            case var other:
                throw new RaftConfigurationException($"{Setting} = '{other}': use sockets or dot-netty");
        }
    }

    private static SocketTransport CreateSocketTransport(ActorSystem system, Config config, IdentitySettings identity)
    {
        try
        {
            return new SocketTransport(system, config, new GroupCertificatePolicy(identity));
        }
        catch (ConfigurationException exception)
        {
            throw new RaftConfigurationException(exception.Message, exception);
        }
    }

    // Akka's DotNetty transport class is not public, so it is instantiated by name, as Akka.Remote does. Address reuse is
    // disabled because it lets several processes listen on one port; .NET lets a restarted server rebind its port immediately
    // anyway.
    private static Akka.Remote.Transport.Transport CreateDotNettyTransport(ActorSystem system, Config config) =>
        (Akka.Remote.Transport.Transport)Activator.CreateInstance(
            Type.GetType(AkkaTransport, throwOnError: true)!,
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.DoNotWrapExceptions,
            binder: null,
            [system, ConfigurationFactory.ParseString("tcp-reuse-addr = off").WithFallback(config)],
            CultureInfo.InvariantCulture)!;

    private sealed class WrappingListener(RaftTransport transport, IAssociationEventListener listener) : IAssociationEventListener
    {
        public void Notify(IAssociationEvent ev) => listener.Notify(
            ev is InboundAssociation inbound ? new InboundAssociation(transport.Wrap(inbound.Association, target: null)) : ev);
    }

    private sealed class IgnoringListener : IHandleEventListener
    {
        public void Notify(IHandleEvent ev)
        {
        }
    }
}
