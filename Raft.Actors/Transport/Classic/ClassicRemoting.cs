using Akka.Remote;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.FastPath;
using Raft.Actors.Transport.Peers;
using Raft.Actors.Transport.Tls;

namespace Raft.Actors.Transport.Classic;

/// <summary>
/// Connects the library to Akka.Remote's classic remoting. Outbound messages enter this folder here, and inbound frames
/// through <see cref="RaftTransport"/>.
/// </summary>
internal sealed class ClassicRemoting(ExtendedActorSystem system) : IRemoting, IExtension
{
    private int _hasConnectionWatcher;

    private bool IsEnabled => system.Provider is IRemoteActorRefProvider;

    public static ClassicRemoting Of(ActorSystem system) => system.WithExtension<ClassicRemoting, Provider>();

    /// <inheritdoc />
    public IPeerResolver CreatePeerResolver(string group) => new FastPathResolver(
        new RemotePeerResolver(system, group), FastPathConnections.Of(system, group), RaftSerialization.CodecOf(system));

    /// <inheritdoc />
    public IActorRef Wrap(IActorRef actor) => FastPathActorRef.Wrap(system, actor);

    /// <inheritdoc />
    public ICanTell Select(string path) => FastPathActorRef.Select(system, path);

    /// <inheritdoc />
    public IActorRef WrapSender(IActorRef sender, object message)
    {
        var bounded = BoundedRemoteRef.Wrap(sender, message, system);
        var isRemoteRequest = sender is RemoteActorRef or FastPathActorRef && message is IRaftRequest or ForwardedRequest;
        return isRemoteRequest ? SmallFrameRef.Wrap(bounded, system) : bounded;
    }

    /// <inheritdoc />
    public void Watch(IActorRef watcher, string? address, bool onlyResets = false)
    {
        PeerWatch.Of(system).Watch(watcher, address, onlyResets);
        if (IsEnabled && Interlocked.Exchange(ref _hasConnectionWatcher, 1) == 0)
        {
            system.SystemActorOf(Props.Create(static () => new ConnectionWatcher()), "raft-connection-watcher");
        }
    }

    /// <inheritdoc />
    public void Unwatch(IActorRef watcher) => PeerWatch.Of(system).Unwatch(watcher);

    /// <inheritdoc />
    public IEnumerable<(string Section, string Class)> FindUnfilteredTransports()
    {
        if (!IsEnabled)
        {
            return [];
        }

        var config = system.Settings.Config;
        return from section in config.GetStringList("akka.remote.enabled-transports", [])
               let type = config.GetString($"{section}.transport-class", string.Empty)
               where Type.GetType(type) != typeof(RaftTransport)
               select (section, type);
    }

    /// <inheritdoc />
    public void RequireProtection()
    {
        var config = system.Settings.Config;

        // Raft's transport has checked itself before it listened. One without a host name, such as a test's, has no port.
        foreach (var (section, _) in FindUnfilteredTransports().Where(other => config.HasPath($"{other.Section}.hostname")))
        {
            new PortProtection(config, section, TlsSettings.SetupOf(system)).Require();
        }
    }

    private sealed class Provider : ExtensionIdProvider<ClassicRemoting>
    {
        public override ClassicRemoting CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
