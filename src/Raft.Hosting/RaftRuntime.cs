using System.Collections.Concurrent;
using Akka.Actor.Setup;
using Akka.Event;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Raft.Actors.Client;
using Raft.Actors.Startup;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Hosting.Dictionaries;
using Raft.Hosting.Health;
using Raft.Locks;

namespace Raft.Hosting;

/// <summary>
/// The servers and clients that a <see cref="RaftBuilder"/> has started in this process. In a host, inject it or call
/// <see cref="Of"/>. Without a host, call <see cref="Start"/>, and pass the result as an Akka <c>Setup</c> to an actor system
/// that uses Akka leases or Akka.Persistence. Thread-safe.
/// </summary>
public sealed class RaftRuntime : Setup, IAsyncDisposable, IDisposable
{
    private static readonly TimeSpan TerminationTimeout = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, Lazy<RaftClient>> _clients = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, DictionaryLocation?> _locations = new(StringComparer.Ordinal);
    private readonly Lazy<CoordinationClient> _locks;
    private readonly List<object?> _services = [];
    private readonly Lock _stopGate = new();
    private readonly Dictionary<string, IActorRef>? _standIns;
    private readonly ProcessArchive _archive;
    private Task? _stop;

    internal RaftRuntime(RuntimeSettings settings, ActorSystem system)
    {
        Settings = settings;
        ActorSystem = system;
        if (settings.BackupUrl is { } url)
        {
            var store = url.Open(requiresVolume: !settings.IsClientOnly && !settings.IsDisposable);
            BackupStore = new EncodedStore(Builder.WrapBackupStore?.Invoke(store) ?? store, settings.BackupCodec);
            system.RegisterOnTermination(BackupStore.Dispose);
        }

        settings.Typed?.DeclareTables(system);
        _standIns = Builder.Tool?.StartStandIns(system, Builder.Groups.Select(static group => group.Name));
        _locks = new(() =>
        {
            var client = CreateLockClient(Builder.Locks?.Settings);
            client.IsStoppedByRuntime = true;
            client.StopAcquiringOn(HostStopping);
            return client;
        });

        // Clients start lazily, except those that use a cluster role: start them now, so that invalid settings fail at
        // startup.
        foreach (var group in Builder.Groups)
        {
            if (ClientSettingsOf(group.Name).Validate().ClusterRole is not null)
            {
                _ = GetClient(group.Name);
            }
        }

        Builder.Features.ForEach(feature => _services.Add(feature.Start(this)));
        BackupClient = new BackupClient(Builder.Groups.Select(BackupOf), settings.BackupCodec)
        {
            IsClientOnly = settings.IsClientOnly,
        };
        _archive = new ProcessArchive(this);
        var health = ProcessHealth.Of(system);
        health.Limits = new HealthLimits(Builder.HealthOptions.MinFreeBytes, Builder.HealthOptions.MaxSnapshotAge);
        health.IsReadyBeforeBootstrap = settings.IsReadyBeforeBootstrap;
        health.IsRescue = settings.IsRescue;
        health.KeyFile = new NextStartCheck(
            "the key file", () => BackupSettings.FindLostKey(settings.Config, settings.BackupCodec));
        if (settings.IsRescue)
        {
            health.Advice[HealthCheckKind.Ready] = ProcessHealth.RescueReason;
            Logging.GetLogger(system, typeof(RaftRuntime)).Warning(
                "Started in rescue mode, without the application. Restart this process without Raft:Rescue after the restore");
        }

        if (settings is { IsClientOnly: false, Local: null } && settings.Config.GetString("raft.backup.url") is "")
        {
            health.Advice[HealthCheckKind.Archive] =
                "nothing is backed up; set raft.backup.url, to none if you back up in another way";
        }
    }

    /// <summary>The actor system of the servers and clients.</summary>
    public ActorSystem ActorSystem { get; }

    /// <summary>Whether this process runs no servers (<c>Raft:ClientOnly</c>), as under a design-time tool.</summary>
    public bool IsClientOnly => Settings.IsClientOnly;

    /// <summary>
    /// Whether this process runs only for a restore (<c>Raft:Rescue</c>). The host then starts none of the application's
    /// services. Code in <c>Main</c> that uses a group before the host runs must check this property, and skip that step. The
    /// actor system of <c>AddAkka</c> is created only with <c>UseApplicationActorSystem</c>, and its startup actions never run.
    /// </summary>
    public bool IsRescue => Settings.IsRescue;

    internal CoordinationClient LockClient => _locks.Value;

    internal BackupClient BackupClient { get; }

    internal ArchiveClient ArchiveClient => _archive.Client;

    /// <summary>The store at <c>raft.backup.url</c>, which compresses and encrypts; null if no URL is set.</summary>
    internal IObjectStore? BackupStore { get; }

    internal RuntimeSettings Settings { get; }

    /// <summary>
    /// Whether the host controls the shutdown. Disposal is then ignored, because the host's container disposes of the runtime
    /// too early.
    /// </summary>
    internal bool IsStoppedByHost { get; set; }

    /// <summary>A token that is cancelled once the host has begun to stop.</summary>
    internal CancellationToken HostStopping { get; set; }

    internal RaftBuilder Builder => Settings.Builder;

    internal ImmutableList<StartedServer> Servers => RaftExtension.Get(ActorSystem).Servers;

    /// <summary>Starts the servers without a host. It does not wait for a leader.</summary>
    /// <param name="configure">Declares groups, dictionaries, locks and so on.</param>
    /// <param name="configuration">
    /// A configuration with the section <c>Raft</c>; if null, only the settings from <see cref="RaftBuilder.AddHocon"/>
    /// apply.
    /// </param>
    /// <param name="loggers">The logger factory; if null, the loggers configured in HOCON are used.</param>
    /// <returns>The runtime. Dispose of it after every actor system that uses it has terminated.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid, or the storage or the port is unavailable.
    /// </exception>
    public static RaftRuntime Start(
        Action<RaftBuilder> configure, IConfiguration? configuration = null, ILoggerFactory? loggers = null)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var builder = new RaftBuilder(services: null);
        configure(builder);
        HostedRuntime.ThrowIfAkkaHostingRequired(builder);
        return PreparedServers.StartOwnSystem(
            new RuntimeSettings(builder, configuration, isDevelopment: false, application: null, new StandaloneServices(loggers)),
            loggers is null ? null : new LoggerFactorySetup(loggers));
    }

    /// <summary>Returns the runtime that an application's actor system is connected to.</summary>
    /// <param name="application">The application's actor system.</param>
    /// <exception cref="InvalidOperationException">The actor system has no runtime.</exception>
    public static RaftRuntime Of(ActorSystem application) => Locate(application)?.Invoke() ?? throw new InvalidOperationException(
        $"Actor system '{application.Name}' has no Raft runtime. In a host, call services.AddRaft(…); "
        + "otherwise pass the result of RaftRuntime.Start(…) as a setup to ActorSystem.Create.");

    /// <summary>Returns the client of a group, which finds the leader and retries what is safe to retry.</summary>
    /// <param name="group">The group's name.</param>
    /// <exception cref="InvalidOperationException">The builder has no such group.</exception>
    public RaftClient GetClient(string group) => _clients
        .GetOrAdd(Require(group).Name, name => new Lazy<RaftClient>(() => RaftClient.Start(ActorSystem, ClientSettingsOf(name))))
        .Value;

    /// <summary>
    /// Returns the actor of this process's server in a group, as <c>StartRaft</c> does. Use it for requests
    /// about this particular server, such as <see cref="Observe"/> and <see cref="GetStatus"/>. Send commands through a
    /// client instead, because a follower refuses them.
    /// </summary>
    /// <param name="group">The group's name.</param>
    /// <exception cref="InvalidOperationException">
    /// The builder has no such group, or the process is only a client.
    /// </exception>
    public IActorRef GetServer(string group) => Servers.Find(server => server.Settings.Group == Require(group).Name)?.Actor
        ?? _standIns?.GetValueOrDefault(group)
        ?? throw new InvalidOperationException($"This process runs no server of group '{group}': it is only a client.");

    /// <summary>Lets all new groups of the builder serve, after it has checked each. Returns their names.</summary>
    /// <inheritdoc cref="RaftClient.InitializeAsync" path="/*[not(self::summary or self::returns)]"/>
    public Task<IReadOnlyList<string>> InitializeAsync(
        InitOptions? options = null, CancellationToken cancellationToken = default) =>
        GroupInit.RunAsync(Builder.Groups.Select(group => GetClient(group.Name)), options ?? new(), cancellationToken);

    /// <summary>
    /// Releases this process's locks, transfers leadership and stops the servers. Idempotent. It does nothing for the runtime of
    /// a host, which stops with that host.
    /// </summary>
    /// <exception cref="TimeoutException">The servers did not stop within 30 seconds after their shutdown.</exception>
    public ValueTask DisposeAsync() => IsStoppedByHost ? ValueTask.CompletedTask : new(StopAsync(releasesLocks: true));

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>
    /// Returns an accessor for an actor system's runtime, without starting the runtime; null if the system has none.
    /// </summary>
    internal static Func<RaftRuntime>? Locate(ActorSystem application)
    {
        ArgumentNullException.ThrowIfNull(application);
        var setups = application.Settings.Setup;
        if (setups.Get<RaftRuntime>() is { HasValue: true } direct)
        {
            return () => direct.Value;
        }

        if (setups.Get<HostedRuntime>() is { HasValue: true } hosted)
        {
            return () => hosted.Value.Runtime;
        }

        return null;
    }

    /// <summary>
    /// Returns the settings of an actor system's runtime, without starting the runtime; null if the system has none.
    /// </summary>
    internal static RuntimeSettings? SettingsOf(ActorSystem application) =>
        application.Settings.Setup.Get<RaftRuntime>().GetOrElse(null!)?.Settings
        ?? application.Settings.Setup.Get<HostedRuntime>().GetOrElse(null!)?.Settings;

    /// <summary>
    /// Returns the service that a <see cref="RaftFeature"/> has started; null if the builder has no such feature.
    /// </summary>
    internal TService? Find<TService>()
        where TService : class => _services.OfType<TService>().FirstOrDefault();

    internal RaftClientSettings ClientSettingsOf(string group) =>
        Settings.ClientOf(group, Settings.ContactsOf(group, ActorSystem));

    /// <summary>Returns the client of the group that stores a dictionary.</summary>
    internal RaftClient ClientOfDictionary(string name)
    {
        if (Builder.GroupOfDictionary(name) is { } group)
        {
            return GetClient(group);
        }

        throw new InvalidOperationException($"The Raft builder has no dictionary '{name}'; call AddDictionary.");
    }

    /// <summary>Returns the check of a dictionary's group; null if no other group holds dictionaries.</summary>
    internal DictionaryLocation? LocationOfDictionary(string name) => _locations.GetOrAdd(name, LocateDictionary);

    /// <summary>
    /// Creates an additional lock client, which is a separate lock owner with its own time to live. The caller must stop it.
    /// </summary>
    internal CoordinationClient CreateLockClient(CoordinationSettings? settings)
    {
        if (Builder.Locks is { Group: var group })
        {
            return new CoordinationClient(GetClient(group), settings);
        }

        throw new InvalidOperationException("The Raft builder has no locks; call AddLocks.");
    }

    /// <summary>Stops the lock client and the runtime's own actor system. Idempotent.</summary>
    /// <param name="releasesLocks">
    /// False if code may still be running under a lock. The locks are then left to expire.
    /// </param>
    internal Task StopAsync(bool releasesLocks)
    {
        lock (_stopGate)
        {
            return _stop ??= StopOnceAsync(releasesLocks, isGraceful: true);
        }
    }

    /// <summary>Stops like a process that is killed, without a leadership transfer or the release of locks. For tests.</summary>
    internal Task KillAsync()
    {
        lock (_stopGate)
        {
            return _stop ??= StopOnceAsync(releasesLocks: false, isGraceful: false);
        }
    }

    private GroupDefinition Require(string group) => Builder.FindGroup(group) ?? throw new InvalidOperationException(
        $"The Raft builder has no group '{group}', "
        + $"only {string.Join(", ", Builder.Groups.Select(static definition => definition.Name))}.");

    private DictionaryLocation? LocateDictionary(string name)
    {
        var own = ClientOfDictionary(name);
        RaftClient[] others =
            [.. Builder.Dictionaries.Select(static one => one.Group).Except([own.Settings.Group]).Select(GetClient)];
        return others is [] ? null : new DictionaryLocation(name, own, others, IsNewAsync);

        async Task<bool> IsNewAsync(RaftClient other) => !IsClientOnly
            && await new ServerHealth(ActorSystem, other.Settings.Group)
                .IsNewAsync(Builder.HealthOptions.Timeout, CancellationToken.None).ConfigureAwait(false);
    }

    private GroupBackup BackupOf(GroupDefinition group) => new(ActorSystem, group.Name, () => GetClient(group.Name))
    {
        IsTyped = () => group.IsTyped,
        ReadLastOffset = group.ReadLastOffset,
        Replaced = new ReplacedStates(ActorSystem, group.Name, Settings.BackupCodec, TimeProvider.System),
    };

    private async Task StopOnceAsync(bool releasesLocks, bool isGraceful)
    {
        try
        {
            if (_locks.IsValueCreated)
            {
                await _locks.Value.StopAsync(releasesLocks).ConfigureAwait(false);
            }
        }
        finally
        {
            if (!Builder.UsesApplicationActorSystem)
            {
                await TerminateAsync(isGraceful).ConfigureAwait(false);
            }
        }
    }

    private async Task TerminateAsync(bool isGraceful)
    {
        if (isGraceful)
        {
            // The host's shutdown timeout does not apply here, because each coordinated shutdown phase has its own timeout.
            await CoordinatedShutdown.Get(ActorSystem).Run(CoordinatedShutdown.ClrExitReason.Instance).ConfigureAwait(false);
        }
        else
        {
            ((ExtendedActorSystem)ActorSystem).Guardian.Stop();
        }

        // The last phase can time out, and the files are closed only when the system has terminated, so wait for that too.
        try
        {
            await ActorSystem.WhenTerminated.WaitAsync(TerminationTimeout).ConfigureAwait(false);
        }
        catch (TimeoutException timeout)
        {
            throw new TimeoutException(
                $"The Raft servers failed to stop within {TerminationTimeout.TotalSeconds} s after their shutdown, so their "
                + "files are still open. Look for a disk that hangs or a state machine that blocks.",
                timeout);
        }

        if (Settings.Local?.TemporaryDirectory is { } directory)
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
