using System.Collections.Concurrent;
using Akka.Event;
using Raft.Actors.Dispatch;
using Raft.Actors.Elections;
using Raft.Actors.Integrity;
using Raft.Actors.Membership.Discovery;
using Raft.Actors.Node;
using Raft.Actors.Remoting;
using Raft.Actors.Remoting.Identity;
using Raft.Actors.Remoting.Shortcut;
using Raft.Actors.Resting;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Storage;
using Raft.Actors.Watching;

namespace Raft.Actors;

/// <summary>Starts the Raft groups of an actor system.</summary>
public sealed class RaftExtension : IExtension
{
    private readonly ExtendedActorSystem _system;
    private readonly PayloadCodec _codec;
    private readonly Lock _pulseGate = new();
    private ImmutableList<StartedServer> _servers = [];
    private (IActorRef Actor, string Dispatcher)? _pulse;
    private bool? _arePeersProven;
    private int _hasLookedAtRemoting;

    internal RaftExtension(ExtendedActorSystem system)
    {
        _system = system;
        var isValidated = system.Settings.Setup.Get<ValidatedKeys>().HasValue;
        foreach (var unknown in isValidated ? [] : ConfigurationKeys.UnknownIn(system.Settings.Config))
        {
            system.Log.Warning("{0}", unknown);
        }

        system.Settings.InjectTopLevelFallback(RaftSettings.DefaultConfig());
        RaftSerialization.Require(system);
        _codec = RaftSerialization.CodecOf(system);
    }

    /// <summary>The servers that were started here, in their order.</summary>
    internal ImmutableList<StartedServer> Servers => Volatile.Read(ref _servers);

    /// <summary>The pace of elections that this system's groups share.</summary>
    internal ElectionPace Elections { get; } = new();

    /// <summary>By group: the evidence that this server was removed without being notified; null if there is none.</summary>
    internal ConcurrentDictionary<string, string?> MissedRemovals { get; } = new();

    /// <summary>The extension of an actor system; made at the first call, which registers the library's serializer.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The actor system has another serializer in its place, or serializes what its actors tell one another.
    /// </exception>
    public static RaftExtension Get(ActorSystem system) =>
        system.WithExtension<RaftExtension, RaftExtensionProvider>();

    /// <summary>
    /// Starts this system's server of a group at <c>/user/raft-{group}</c>. Send requests to the actor that is returned. It
    /// lives as long as the system. If the node fails, it restarts it, and answers <see cref="Unavailable"/> meanwhile. The
    /// node is shut down in good order with the system.
    /// </summary>
    /// <remarks>
    /// Let the process's <c>Main</c> wait for <see cref="ActorSystem.WhenTerminated"/>: on SIGTERM, Akka.NET ends the actor
    /// system, but not the process.
    /// </remarks>
    /// <param name="settings">The server's settings.</param>
    /// <param name="stateMachine">Makes a state machine without any state; called again after each restart of the node.</param>
    /// <param name="changes">The feed of the state machine's changes, for watchers (<see cref="ReadChanges"/>); null: changes
    /// cannot be watched.</param>
    /// <exception cref="RaftConfigurationException">
    /// The settings do not fit together or do not fit the actor system.
    /// </exception>
    /// <exception cref="InvalidActorNameException">The group was started here already.</exception>
    public IActorRef Start(RaftSettings settings, Func<IStateMachine> stateMachine, ChangeFeed? changes = null)
    {
        settings = settings.Validate() with
        {
            Journal = settings.Journal with { Plugin = JournalPluginOf(settings) },
            Snapshots = settings.Snapshots with { Plugin = SnapshotPluginOf(settings) },
            InitialConfiguration = WithBoundPort(settings),
        };
        RaftStorage.RequireKind(_system.Settings.Config, settings);
        var resolver = new DiscoveredPeerResolver(PeersOf(settings.Group));
        Type? made = null;
        var environment = new RaftEnvironment(settings, resolver, Make, _codec, NewSeed())
        {
            Changes = changes,
            Pulse = PulseFor(settings),
            Elections = Elections,
            StateDirectory = () => RaftStorage.CreateStateDirectory(_system.Settings.Config, settings.Group, settings.ServerId),
            ArePeersProven = ArePeersProven(),
            HasGauges = true,
            AnnouncesBuild = true,
            Files = new ReplicaFiles(
                Path.Combine(RaftStorage.DirectoryOf(_system.Settings.Config, settings.Group), settings.ServerId.Value)),
        };
        var cluster = settings.Discovery.Enabled ? ICluster.Require(_system, "raft.discovery.enabled", "on") : null;
        RequireFrames(settings);
        if (Interlocked.Exchange(ref _hasLookedAtRemoting, 1) == 0)
        {
            WarnWithoutDoor();
            WarnOfExposure();
        }

        var supervisor = _system.ActorOf(RaftSupervisor.Props(environment), RaftSupervisor.NameOf(settings.Group));
        StartDiscovery(settings, supervisor, resolver, cluster);

        ShutDownWithSystem(supervisor, settings);
        EarlyCompilation.Begin(_system);
        var started = new StartedServer(_system, settings, supervisor, () => Volatile.Read(ref made)) { Changes = changes };
        ImmutableInterlocked.Update(ref _servers, known => known.Add(started));
        return supervisor;

        IStateMachine Make()
        {
            var machine = stateMachine();
            Volatile.Write(ref made, machine.GetType());
            return machine;
        }
    }

    internal IPeerResolver PeersOf(string group) =>
        new ShortcutResolver(new RemotePeerResolver(_system, group), Shortcuts.Of(_system, group), _codec);

    /// <summary>
    /// The process's pulse, which runs where the first group's node does. A group on another dispatcher never rests: it may have
    /// that one because the first is starved at times.
    /// </summary>
    internal IActorRef? PulseFor(RaftSettings settings)
    {
        lock (_pulseGate)
        {
            var (actor, dispatcher) = _pulse ??=
                (_system.SystemActorOf(PulseActor.Props(PulseAt, settings.Dispatcher), PulseActor.Name), settings.Dispatcher);
            return dispatcher == settings.Dispatcher ? actor : null;
        }

        IActorRef PulseAt(Address process) => new ShortcutRef(
            _system.Provider.ResolveActorRef($"{process}/system/{PulseActor.Name}"), Shortcuts.Of(_system), _codec);
    }

    /// <summary>Stops a node in good order; its supervisor stays. Bounded: a node that hangs must not hold its process.</summary>
    internal static Task ShutDownAsync(IActorRef supervisor, RaftSettings settings) => supervisor.Ask<object>(
        new Shutdown { WithSystem = true }, settings.ElectionTimeout + settings.Journal.StallTimeout + settings.HeartbeatTimeout);

    /// <summary>Port 0 in a server's own entry stands for the port that Akka.Remote has bound.</summary>
    private Configuration WithBoundPort(RaftSettings settings) => new(
    [
        .. settings.InitialConfiguration.Servers.Select(server =>
            server.Id == settings.ServerId && server.Address.EndsWith(":0", StringComparison.Ordinal)
                ? server with { Address = _system.Provider.DefaultAddress.ToString() }
                : server),
    ]);

    private void StartDiscovery(
        RaftSettings settings, IActorRef supervisor, DiscoveredPeerResolver resolver, ICluster? cluster)
    {
        var system = _system;
        var listed = new ListedServers(system.Provider.DefaultAddress.ToString(), settings.InitialConfiguration);
        var environment = cluster is not null
            ? new DiscoveryEnvironment(
                settings,
                supervisor,
                (_, _) => cluster.Look(system, settings.Discovery.Role),
                resolver,
                address => cluster.Down(system, address))
            : new DiscoveryEnvironment(
                settings with { Discovery = ListedServers.Settings },
                supervisor,
                listed.Look,
                resolver,
                static _ => { });
        environment = environment with { ReportMissedRemoval = evidence => MissedRemovals[settings.Group] = evidence };
        _system.ActorOf(DiscoveryActor.Props(environment), DiscoveryActor.NameOf(settings.Group));
    }

    /// <summary>Whether every entry fits into a frame. An actor system without remoting has none.</summary>
    private void RequireFrames(RaftSettings settings)
    {
        if (_system.Provider is Akka.Remote.IRemoteActorRefProvider)
        {
            FrameSizeCheck.Validate(_system.Settings.Config, settings);
        }
    }

    /// <summary>
    /// Whether each message is held against its sender's certificate: only then it proves that a server of the group sent it.
    /// </summary>
    internal bool ArePeersProven() => _arePeersProven ??=
        _system.Provider is Akka.Remote.IRemoteActorRefProvider
        && IdentitySettings.Create(_system.Settings.Config).Mode == IdentityMode.On;

    /// <summary>
    /// One line for each transport that lets in whatever Akka.NET reads. An application that has only a client is not warned:
    /// the traffic of its own actors is not our business, and the door would keep it out.
    /// </summary>
    private void WarnWithoutDoor()
    {
        var config = _system.Settings.Config;
        if (_system.Provider is not Akka.Remote.IRemoteActorRefProvider)
        {
            return;
        }

        foreach (var transport in config.GetStringList("akka.remote.enabled-transports", []))
        {
            var type = config.GetString($"{transport}.transport-class", string.Empty);
            if (Type.GetType(type) != typeof(RaftTransport))
            {
                _system.Log.Warning(
                    "{0}.transport-class = '{1}': there is no door in front of Akka.Remote, so anybody who reaches the port "
                    + "can make this process create any object. Use RaftRemoting.Defaults as a fallback of the actor system's "
                    + "configuration (docs/protect.md, The door)",
                    transport, type);
            }
        }
    }

    /// <summary>
    /// The host refuses to start instead; the library does not, because an application may have a safe network that
    /// the library cannot see, and an upgrade of the library must not keep it from starting.
    /// </summary>
    private void WarnOfExposure()
    {
        if (_system.Provider is Akka.Remote.IRemoteActorRefProvider
            && !_system.Settings.Config.GetBoolean("raft.tls.insecure", false)
            && RaftRemoting.ExposureOf(_system.Settings.Config) is { } exposure)
        {
            _system.Log.Warning(
                "INSECURE: {0}: everyone who reaches it can read and change all data "
                + "(docs/protect.md, Certificates; raft.tls.insecure = on ends this warning)",
                exposure);
        }
    }

    /// <summary>
    /// The group's own journal, if <see cref="RaftStorage"/> has one. Otherwise the system's, unless that is Akka's default, in
    /// memory.
    /// </summary>
    private string JournalPluginOf(RaftSettings settings)
    {
        if (settings.Journal.Plugin.Length > 0)
        {
            return settings.Journal.Plugin;
        }

        var own = RaftStorage.JournalPlugin(settings.Group);
        var config = _system.Settings.Config;
        var plugin = config.HasPath(own) ? own : config.GetString("akka.persistence.journal.plugin", string.Empty);
        return plugin.Length > 0 && !plugin.EndsWith(".inmem", StringComparison.Ordinal)
            ? plugin
            : throw new RaftConfigurationException(
                $"raft.journal.plugin = '': group '{settings.Group}' would keep its log in memory and lose acknowledged writes; "
                + "open a RaftStorage for it and create the actor system with it, or name a journal plugin "
                + "(also one in memory, if that is meant)");
    }

    /// <summary>
    /// The group's own snapshot store, if there is one. Otherwise the system's, unless that is Akka's default, in local files.
    /// </summary>
    private string SnapshotPluginOf(RaftSettings settings)
    {
        if (settings.Snapshots.Plugin.Length > 0)
        {
            return settings.Snapshots.Plugin;
        }

        var own = RaftStorage.SnapshotPlugin(settings.Group);
        var config = _system.Settings.Config;
        var plugin = config.HasPath(own) ? own : config.GetString("akka.persistence.snapshot-store.plugin", string.Empty);
        return plugin.Length > 0
            && !plugin.EndsWith(".local", StringComparison.Ordinal)
            && !plugin.EndsWith(".inmem", StringComparison.Ordinal)
            ? plugin
            : throw new RaftConfigurationException(
                $"raft.snapshots.plugin = '': group '{settings.Group}' has no snapshot store; "
                + "open a RaftStorage for it and create the actor system "
                + "with it, name a snapshot store plugin, or say none, and the log grows for ever");
    }

    // Randomness enters only here: each server gets a seed of its own.
    internal static int NewSeed() => System.Security.Cryptography.RandomNumberGenerator.GetInt32(int.MaxValue);

    private void ShutDownWithSystem(IActorRef supervisor, RaftSettings settings) =>
        CoordinatedShutdown.Get(_system).AddTask(
            CoordinatedShutdown.PhaseBeforeServiceUnbind,
            $"shut-down-{RaftSupervisor.NameOf(settings.Group)}",
            async () =>
            {
                await ShutDownAsync(supervisor, settings).ConfigureAwait(false);
                return Akka.Done.Instance;
            });
}

/// <summary>Makes the <see cref="RaftExtension"/>.</summary>
public sealed class RaftExtensionProvider : ExtensionIdProvider<RaftExtension>
{
    /// <inheritdoc />
    public override RaftExtension CreateExtension(ExtendedActorSystem system) => new(system);
}
