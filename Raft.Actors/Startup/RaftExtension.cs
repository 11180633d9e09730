using System.Collections.Concurrent;
using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Discovery;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Startup;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Transport;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Peers;
using Raft.Actors.Transport.Tls;

namespace Raft;

/// <summary>The Akka.NET extension that registers the library's serializer, and holds an actor system's servers.</summary>
/// <remarks>
/// This type is thread-safe. You need it only in an actor system that sends requests straight to a remote server's actor,
/// without <see cref="RaftRemoting.Defaults"/> or a <c>RaftClient</c>. To start a server, call <c>StartRaft</c>.
/// </remarks>
/// <seealso cref="RaftSystem"/>
public sealed class RaftExtension : IExtension
{
    private readonly ExtendedActorSystem _system;
    private readonly PayloadCodec _codec;
    private ImmutableList<StartedServer> _servers = [];
    private bool? _arePeersAuthenticated;
    private int _hasCheckedRemoting;

    internal RaftExtension(ExtendedActorSystem system)
    {
        _system = system;
        SystemDefaults.AddTo(system);
        _codec = RaftSerialization.CodecOf(system);
        Process = new ServerProcess(() => system.Provider.DefaultAddress, pattern => NumberedHosts.Of(system, pattern));
        DiscoveredContacts.Of(system).SetSource(Process.ContactsOf);
    }

    internal ActorSystem ActorSystem => _system;

    /// <summary>The servers of this actor system, in the order in which they were started.</summary>
    internal ImmutableList<StartedServer> Servers => Volatile.Read(ref _servers);

    /// <summary>
    /// The work that coordinated shutdown awaits before it stops a group's server, by group name. It must not fail. A task of
    /// its own would not do, because servers stop in the first phase, and the tasks of one phase run concurrently.
    /// </summary>
    internal ConcurrentDictionary<string, Func<Task>> BeforeShutdown { get; } = new();

    /// <summary>The resources that the groups of this actor system share.</summary>
    internal ServerProcess Process { get; }

    /// <summary>
    /// Returns the extension of an actor system. The first call creates it and registers the library's serializer.
    /// </summary>
    /// <param name="system">The actor system.</param>
    /// <returns>The actor system's only instance of the extension.</returns>
    /// <exception cref="RaftConfigurationException">
    /// Another serializer is registered in place of the library's, or the actor system is configured to serialize local
    /// messages.
    /// </exception>
    public static RaftExtension Get(ActorSystem system) =>
        system.WithExtension<RaftExtension, RaftExtensionProvider>();

    /// <summary>Starts a server. Without a layer, a typed state machine gets the default one.</summary>
    internal IActorRef StartServer(
        RaftSettings settings, Func<IStateMachine> stateMachine, ChangeFeed? changes, IReplicaLayerFactory? layer)
    {
        Remoting.Of(_system).RequireProtection();
        settings = settings.Validate() with
        {
            Journal = settings.Journal with { Plugin = SelectJournalPlugin(settings) },
            Snapshots = settings.Snapshots with { Plugin = SelectSnapshotPlugin(settings) },
            InitialConfiguration = WithBoundPort(settings),
        };
        foreach (var peer in settings.InitialConfiguration.Servers.Where(server => server.Id != settings.ServerId))
        {
            AddressScheme.Require(_system, peer.Address, "raft.servers");
        }

        Type? stateMachineType = null;
        var directory = RaftStorage.DirectoryOf(_system.Settings.Config, settings.Group);
        var peers = Remoting.Of(_system).CreatePeerResolver(settings.Group);
        var environment = new RaftEnvironment(settings, peers, CreateStateMachine, _codec, NewSeed())
        {
            Remoting = Remoting.Of(_system),
            Changes = changes,
            Layer = layer ?? new OptionalLayer(),
            StateDirectory = () => RaftStorage.CreateStateDirectory(_system.Settings.Config, settings.Group, settings.ServerId),
            ArePeersAuthenticated = ArePeersAuthenticated(),
            HasGauges = true,
            RunHandlers = HandlerThread.TryRun,
            HasThreads = true,
            MeasureDisk = new DiskSampler(() => Disks.Measure(directory)).Read,
            FindLostFile = () => FilesInUse.FindLoss(Path.Combine(directory, settings.ServerId.Value)),
            UsesDatabase = RaftStorage.UsesDatabase(_system.Settings.Config, settings.Group),
            RestoreResources = RestoreResources.In(Path.Combine(directory, settings.ServerId.Value)) with
            {
                CreateTrialMachine = stateMachine,
            },
            Files = new ReplicaFiles(Path.Combine(directory, settings.ServerId.Value)),
        };
        var (node, discoveryOf) = Process.Connect(environment, FindCluster(settings), Locate(settings, directory));
        ValidateFrameSize(settings);
        if (Interlocked.Exchange(ref _hasCheckedRemoting, 1) == 0)
        {
            WarnIfNoInboundFilter();
        }

        OwnCertificateCheck.Find(_system)?.AddServer(settings.Group, settings.ServerId, _system.Provider.DefaultAddress.Host!);
        var supervisor = _system.ActorOf(RaftSupervisor.Props(node), ServerPath.NameOf(settings.Group));
        _system.ActorOf(DiscoveryActor.Props(discoveryOf(supervisor)), DiscoveryActor.NameOf(settings.Group));

        ShutDownWithSystem(supervisor, settings);
        EarlyCompilation.Schedule(_system);
        var started = new StartedServer(_system, node.Settings, supervisor, () => Volatile.Read(ref stateMachineType))
        {
            Changes = changes,
            Metrics = environment.Metrics,
        };
        Register(started);
        return supervisor;

        IStateMachine CreateStateMachine()
        {
            var machine = stateMachine();
            Volatile.Write(ref stateMachineType, machine.GetType());
            return machine;
        }
    }

    /// <summary>Adds a server to <see cref="Servers"/>.</summary>
    internal void Register(StartedServer server) => ImmutableInterlocked.Update(ref _servers, servers => servers.Add(server));

    /// <summary>Returns the metrics of this actor system's server of a group; null if it has none.</summary>
    internal ServerMetrics? MetricsOf(string group) => Servers.FindLast(server => server.Settings.Group == group)?.Metrics;

    /// <summary>
    /// Shuts a node down gracefully and leaves its supervisor running. The wait is bounded, so that a hung node cannot keep
    /// the process alive.
    /// </summary>
    internal static async Task ShutDownAsync(IActorRef supervisor, RaftSettings settings)
    {
        var timeout =
            settings.Outbox.DrainTimeout + settings.ElectionTimeout + settings.Journal.StallTimeout + settings.HeartbeatTimeout;
        using var waiting = new CancellationTokenSource();
        var response = supervisor.Ask<object>(new Shutdown { IsSystemShutdown = true }, timeout, waiting.Token);

        // A supervisor that the application has already stopped never responds.
        var first = await Task.WhenAny(response, supervisor.WatchAsync(waiting.Token)).ConfigureAwait(false);
        await waiting.CancelAsync().ConfigureAwait(false);
        await first.ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the initial configuration. If this server's address in it has port 0, that address is replaced with the one
    /// that Akka.Remote has bound.
    /// </summary>
    private Configuration WithBoundPort(RaftSettings settings) => new(
    [
        .. settings.InitialConfiguration.Servers.Select(server =>
            server.Id == settings.ServerId && server.Address.EndsWith(":0", StringComparison.Ordinal)
                ? server with { Address = _system.Provider.DefaultAddress.ToString() }
                : server),
    ]);

    private StorageLocation Locate(RaftSettings settings, string directory)
    {
        var storage = GroupSections.Read(_system.Settings.Config, settings.Group, RaftStorageSettings.Read);
        var isOwnJournal = settings.Journal.Plugin == RaftStorage.JournalPlugin(settings.Group);
        var key = isOwnJournal ? $"{Path.GetDirectoryName(directory)}|{storage.ConnectionString}" : settings.Journal.Plugin;
        var own = Path.Combine(directory, settings.ServerId.Value);
        var groups = Directory.Exists(own) ? new GroupList(own) : null;
        return isOwnJournal && storage.Provider != StorageProvider.Postgres
            ? new(key, own, Disks.FindEphemeralKind(directory)) { Groups = groups }
            : new(key, Directory: null, EphemeralKind: null)
            {
                Groups = groups,
                Sharers = isOwnJournal ? RaftStorage.SharersOf(_system.Settings.Config, settings.Group) : [],
            };
    }

    private (Func<ClusterView> View, Action<string> Down)? FindCluster(RaftSettings settings)
    {
        // With both kinds of discovery, the process reports the conflict.
        if (!settings.Discovery.Enabled || settings.Discovery.Hosts.Length > 0)
        {
            return null;
        }

        var cluster = ICluster.Require(_system, "raft.discovery.enabled", "on");
        return (() => cluster.GetView(_system, settings.Discovery.Role), address => cluster.Down(_system, address));
    }

    /// <summary>Verifies that the largest log entry fits into an Akka.Remote frame. Does nothing without remoting.</summary>
    private void ValidateFrameSize(RaftSettings settings)
    {
        if (_system.Provider is Akka.Remote.IRemoteActorRefProvider)
        {
            FrameSizeCheck.Validate(_system.Settings.Config, settings);
        }
    }

    /// <summary>
    /// Returns whether each message is checked against its sender's certificate. Only then is a message known to come from a
    /// server of the group.
    /// </summary>
    private bool ArePeersAuthenticated() => _arePeersAuthenticated ??=
        _system.Provider is Akka.Remote.IRemoteActorRefProvider
        && IdentitySettings.Create(_system.Settings.Config).Mode == IdentityMode.On;

    /// <summary>
    /// Logs a warning for each transport that has no inbound filter. A client-only application is not warned, because the
    /// filter would block the traffic of its own actors.
    /// </summary>
    private void WarnIfNoInboundFilter()
    {
        foreach (var (transport, type) in Remoting.Of(_system).FindUnfilteredTransports())
        {
            Logging.GetLogger(_system, typeof(RaftExtension)).Warning(
                "{Transport}.transport-class = '{TransportClass}': Akka.Remote has no inbound filter, so anyone who can "
                + "reach the port can make this process instantiate any type. Use RaftRemoting.Defaults as a fallback of "
                + "the actor system's configuration (docs/operations/security.md, Inbound filter)",
                transport, type);
        }
    }

    /// <summary>
    /// Selects the journal plugin: the configured one, else the group's own from <see cref="RaftStorage"/>, else the actor
    /// system's default. Akka's in-memory journal is rejected unless it is named explicitly.
    /// </summary>
    private string SelectJournalPlugin(RaftSettings settings)
    {
        if (settings.Journal.Plugin.Length > 0)
        {
            return settings.Journal.Plugin;
        }

        var groupPlugin = RaftStorage.JournalPlugin(settings.Group);
        var config = _system.Settings.Config;
        var plugin = config.HasPath(groupPlugin)
            ? groupPlugin
            : config.GetString("akka.persistence.journal.plugin", string.Empty);
        return plugin.Length > 0 && !plugin.EndsWith(".inmem", StringComparison.Ordinal)
            ? plugin
            : throw new RaftConfigurationException(
                $"raft.journal.plugin = '': group '{settings.Group}' would keep its log in memory and lose acknowledged "
                + "writes; open a RaftStorage for it and create the actor system with it, or name a journal plugin "
                + "explicitly (an in-memory one is allowed)");
    }

    /// <summary>
    /// Selects the snapshot store plugin: the configured one, else the group's own, else the actor system's default. Akka's
    /// local-file and in-memory stores are rejected unless they are named explicitly.
    /// </summary>
    private string SelectSnapshotPlugin(RaftSettings settings)
    {
        if (settings.Snapshots.Plugin.Length > 0)
        {
            return settings.Snapshots.Plugin;
        }

        var groupPlugin = RaftStorage.SnapshotPlugin(settings.Group);
        var config = _system.Settings.Config;
        var plugin = config.HasPath(groupPlugin)
            ? groupPlugin
            : config.GetString("akka.persistence.snapshot-store.plugin", string.Empty);
        return plugin.Length > 0
            && !plugin.EndsWith(".local", StringComparison.Ordinal)
            && !plugin.EndsWith(".inmem", StringComparison.Ordinal)
            ? plugin
            : throw new RaftConfigurationException(
                $"raft.snapshots.plugin = '': group '{settings.Group}' has no snapshot store; open a RaftStorage for it and "
                + "create the actor system with it, name a snapshot store plugin, or set it to none, in which case the log "
                + "grows without limit");
    }

    // Each server and client gets its own random seed, from which its election timeouts and backoff jitter are derived.
    internal static int NewSeed() => System.Security.Cryptography.RandomNumberGenerator.GetInt32(int.MaxValue);

    private void ShutDownWithSystem(IActorRef supervisor, RaftSettings settings) =>
        CoordinatedShutdown.Get(_system).AddTask(
            CoordinatedShutdown.PhaseBeforeServiceUnbind,
            $"shut-down-{ServerPath.NameOf(settings.Group)}",
            async () =>
            {
                if (BeforeShutdown.TryGetValue(settings.Group, out var work))
                {
                    await work().ConfigureAwait(false);
                }

                await ShutDownAsync(supervisor, settings).ConfigureAwait(false);
                return Akka.Done.Instance;
            });
}

/// <summary>
/// The Akka.NET extension provider that creates the <see cref="RaftExtension"/>. Applications call
/// <see cref="RaftExtension.Get"/> instead.
/// </summary>
internal sealed class RaftExtensionProvider : ExtensionIdProvider<RaftExtension>
{
    /// <inheritdoc />
    public override RaftExtension CreateExtension(ExtendedActorSystem system) => new(system);
}
