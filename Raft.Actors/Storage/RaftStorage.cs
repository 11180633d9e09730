using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor.Setup;
using Akka.Configuration;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;

namespace Raft;

/// <summary>
/// Owns the storage of a process's Raft groups. It creates and validates the files or tables, locks them against other
/// processes, and configures a journal plugin and a snapshot store plugin for each group (dissertation 3.8).
/// </summary>
/// <remarks>Open it before the actor system is created, and release it after that system has terminated.</remarks>
internal sealed class RaftStorage : IDisposable
{
    private const string Postgres = "raft.storage.provider = 'postgres'";

    // With two dedicated threads, a group never waits for another group's I/O. That does not scale to many groups, so above this
    // count the groups share threads.
    private const int MaxGroupsWithDedicatedThreads = 16;

    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentQueue<Action>> BySystem = [];

    private readonly IReadOnlyList<GroupStorage> _groups;
    private readonly Databases _databases;

    private RaftStorage(IReadOnlyList<GroupStorage> groups, Databases databases)
    {
        _groups = groups;
        _databases = databases;
        var sharesThreads = groups.Count > MaxGroupsWithDedicatedThreads;
        Config = ConfigurationFactory.ParseString(string.Join('\n', groups.Select(group => group.SetUpPlugins(sharesThreads))));
        Setup = databases.Setup;
    }

    /// <summary>
    /// The configuration of the plugins named by <see cref="JournalPlugin"/> and <see cref="SnapshotPlugin"/>. It contains no
    /// secrets.
    /// </summary>
    public Config Config { get; }

    /// <summary>
    /// The Akka <c>Setup</c> with which the persistence plugins connect to their databases. The actor system must be created
    /// with it.
    /// </summary>
    public Setup Setup { get; }

    /// <summary>Returns the id of a group's journal plugin.</summary>
    /// <param name="group">The group's name.</param>
    /// <returns>The plugin's configuration path, for use in <c>raft.journal.plugin</c>.</returns>
    public static string JournalPlugin(string group) => PluginId(group, "journal");

    /// <summary>Returns the id of a group's snapshot store plugin.</summary>
    /// <param name="group">The group's name.</param>
    /// <returns>The plugin's configuration path, for use in <c>raft.snapshots.plugin</c>.</returns>
    public static string SnapshotPlugin(string group) => PluginId(group, "snapshots");

    /// <summary>
    /// Opens the storage of all groups in <c>raft.groups</c>, or of <c>raft.group</c> if there are none. Each group uses its
    /// own <c>raft.server-id</c> and <c>raft.storage</c> settings.
    /// </summary>
    /// <param name="config">
    /// A configuration with a <c>raft</c> section. The library's reference.conf is used as its fallback.
    /// </param>
    /// <returns>The open storage. Release it with <see cref="ReleaseWith"/> or <see cref="Dispose"/>.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid, or the storage is unreachable, not writable or not durable across a power failure.
    /// </exception>
    /// <exception cref="JournalInUseException">The server is already running, in this or another process.</exception>
    public static RaftStorage Open(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return Open(config, GroupSections.Names(config));
    }

    /// <summary>Opens the storage of the specified groups, each with its own settings.</summary>
    /// <param name="config">
    /// A configuration with a <c>raft</c> section. The library's reference.conf is used as its fallback.
    /// </param>
    /// <param name="groups">The names of one or more groups.</param>
    /// <returns>The open storage. Release it with <see cref="ReleaseWith"/> or <see cref="Dispose"/>.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid, or the storage is unreachable, not writable or not durable across a power failure.
    /// </exception>
    /// <exception cref="JournalInUseException">The server is already running, in this or another process.</exception>
    public static RaftStorage Open(Config config, params IEnumerable<string> groups)
    {
        ArgumentNullException.ThrowIfNull(config);
        ArgumentNullException.ThrowIfNull(groups);
        return OpenAll(groups, (databases, group) => GroupSections.Read(config, group, groupConfig =>
        {
            var server = groupConfig.WithFallback(RaftSettings.DefaultConfig()).GetString("raft.server-id") ?? string.Empty;
            RaftSettings.Check(
                ServerId.IsValid(server), "raft.server-id", server,
                $"give each server of the group a unique id of 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -");
            var settings = RaftStorageSettings.Read(groupConfig);
            return Open(settings, databases, group, new ServerId(server));
        }));
    }

    /// <summary>
    /// Opens one server's storage for one or more groups. Blocks until the database, if any, has responded.
    /// </summary>
    /// <param name="settings">The storage settings for all of the groups.</param>
    /// <param name="server">The server's id, which is the same in each group.</param>
    /// <param name="groups">The names of one or more groups.</param>
    /// <returns>The open storage. Release it with <see cref="ReleaseWith"/> or <see cref="Dispose"/>.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid, or the storage is unreachable, not writable or not durable across a power failure.
    /// </exception>
    /// <exception cref="JournalInUseException">The server is already running, in this or another process.</exception>
    public static RaftStorage Open(RaftStorageSettings settings, ServerId server, params IEnumerable<string> groups)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(groups);
        settings.Validate();
        RaftSettings.Check(!server.IsNone, "raft.server-id", string.Empty, "give each server a unique id");
        return OpenAll(groups, (databases, group) =>
        {
            RaftSettings.Check(
                ServerId.IsValid(group), "raft.group", group,
                $"use 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -");
            return Open(settings, databases, group, server);
        });
    }

    /// <summary>Opens the existing storage of a stopped server, without creating anything.</summary>
    internal static RaftStorage OpenExisting(
        RaftStorageSettings settings, ServerId server, string group, bool isReadOnly, out GroupStorage opened)
    {
        settings.Validate();
        RaftSettings.Check(!server.IsNone, "raft.server-id", string.Empty, "specify the server's id");
        RaftSettings.Check(
            ServerId.IsValid(group), "raft.group", group, $"use 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -");
        var databases = new Databases();
        opened = settings.Provider == StorageProvider.Postgres
            ? databases.Require(Postgres).OpenPostgres(settings, group, server, mustExist: true)
            : DirectoryStorage.OpenExisting(settings, databases, group, server, isReadOnly);
        return new RaftStorage([opened], databases);
    }

    /// <summary>Adds the storage plugins to an actor system's setup.</summary>
    /// <param name="setup">
    /// The setup to extend. If it has no configuration, the application's default configuration is loaded.
    /// </param>
    /// <returns>
    /// A setup in which <see cref="Config"/> takes precedence over the existing configuration, and <see cref="Setup"/> is
    /// merged with any existing setup of the same type.
    /// </returns>
    public ActorSystemSetup Apply(ActorSystemSetup setup)
    {
        ArgumentNullException.ThrowIfNull(setup);
        var bootstrap = setup.Get<BootstrapSetup>().GetOrElse(BootstrapSetup.Create());
        return _databases.AddTo(setup.WithSetup(
            bootstrap.WithConfig(Config.WithFallback(bootstrap.Config.GetOrElse(ConfigurationFactory.Load())))));
    }

    /// <inheritdoc cref="Apply(ActorSystemSetup)"/>
    public ActorSystemSetup Apply(BootstrapSetup setup)
    {
        ArgumentNullException.ThrowIfNull(setup);
        return Apply(ActorSystemSetup.Create(setup));
    }

    /// <summary>Adds <see cref="Setup"/> to a collection of setups, such as that of Akka.Hosting's builder.</summary>
    /// <param name="setups">
    /// The collection to modify. An actor system uses one setup per type, so an existing setup of the same type, from the
    /// application or another storage, is merged with this one.
    /// </param>
    public void AddTo(ICollection<Setup> setups)
    {
        ArgumentNullException.ThrowIfNull(setups);
        _databases.AddTo(setups);
    }

    /// <summary>
    /// Releases the storage when an actor system terminates: after its actors have stopped and before
    /// <see cref="ActorSystem.WhenTerminated"/> completes. Until then, its servers stop while their lock in PostgreSQL is lost.
    /// </summary>
    /// <param name="system">
    /// The actor system that uses the storage. If it has already terminated, the storage is released immediately.
    /// </param>
    public void ReleaseWith(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        foreach (var group in _groups)
        {
            group.WatchLock(lost => system.ActorSelection($"/user/{ServerPath.NameOf(group.Group)}").Tell(lost));
        }

        ReleaseOnTermination(system, Dispose);
    }

    /// <summary>Runs an action after a system's actors have stopped, and before its termination completes.</summary>
    private static void ReleaseOnTermination(ActorSystem system, Action release)
    {
        var releases = BySystem.GetOrCreateValue(system);
        releases.Enqueue(release);
        try
        {
            system.RegisterOnTermination(ReleaseAll);
        }
        catch (InvalidOperationException)
        {
            // Akka.NET refuses the callback only once all actors have stopped.
            ReleaseAll();
            return;
        }

        // WhenTerminated waits only for the termination callback that was registered last, which runs first. Register the
        // callback again just before termination, so that it is the last one.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "release-raft-storage", () =>
        {
            system.RegisterOnTermination(ReleaseAll);
            return Task.FromResult(Akka.Done.Instance);
        });

        void ReleaseAll()
        {
            while (releases.TryDequeue(out var next))
            {
                next();
            }
        }
    }

    /// <summary>
    /// Closes the storage and releases its locks. Call it only after the actor system has terminated. Idempotent.
    /// </summary>
    public void Dispose()
    {
        foreach (var group in _groups)
        {
            group.Dispose();
        }
    }

    // Replace dots, which would create nested HOCON sections that could collide with another group's. Group names cannot
    // contain a tilde.
    internal static string PluginId(string group, string kind)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        return $"raft-storage.{group.Replace('.', '~')}.{kind}";
    }

    /// <summary>
    /// Creates <c>{directory}/{group}/{server}/state</c> for a durable state machine. The root is the directory of the
    /// group's storage, or <c>raft.storage.directory</c> if the group uses custom plugins.
    /// </summary>
    internal static string CreateStateDirectory(Config system, string group, ServerId server) =>
        DurableDirectory.Create(DirectoryOf(system, group), server.Value, "state");

    /// <summary>Returns whether the group's journal or snapshots are in SQLite or PostgreSQL; false for custom plugins.</summary>
    internal static bool UsesDatabase(Config system, string group) =>
        system.GetBoolean(PluginId(group, GroupStorage.UsesDatabaseKey));

    /// <inheritdoc cref="GroupStorage.Sharers"/>
    internal static ImmutableArray<string> SharersOf(Config system, string group) =>
        [.. system.GetStringList(PluginId(group, GroupStorage.SharersKey), [])];

    /// <summary>Returns the group's directory, which contains one subdirectory per server. It may not exist yet.</summary>
    internal static string DirectoryOf(Config system, string group) => Path.Combine(
        Path.GetFullPath(system.GetString(PluginId(group, GroupStorage.StateRootKey), null)
            ?? GroupSections.Read(system, group, RaftStorageSettings.Read).Directory),
        group);

    /// <summary>Opens the groups in order. If one fails, closes those already opened.</summary>
    /// <param name="groups">The groups' names.</param>
    /// <param name="open">Opens one group, using the databases that all groups share.</param>
    private static RaftStorage OpenAll(IEnumerable<string> groups, Func<Databases, string, GroupStorage> open)
    {
        var databases = new Databases();
        var opened = new List<GroupStorage>();
        try
        {
            foreach (var group in groups.Distinct(StringComparer.Ordinal))
            {
                opened.Add(open(databases, group));
            }

            return opened.Count > 0
                ? new RaftStorage(opened, databases)
                : throw new ArgumentException("Specify at least one group.", nameof(groups));
        }
        catch
        {
            opened.ForEach(static group => group.Dispose());
            throw;
        }
    }

    private static GroupStorage Open(RaftStorageSettings settings, Databases databases, string group, ServerId server)
    {
        GroupStorage storage;
        if (settings.Provider == StorageProvider.Postgres)
        {
            JournalDirectory.Require(Path.Combine(settings.Directory, group, server.Value), settings.Provider);
            storage = databases.Require(Postgres).OpenPostgres(settings, group, server, mustExist: false);
        }
        else
        {
            storage = DirectoryStorage.Open(settings, databases, group, server);
        }

        storage.StateRoot = settings.Directory;
        return storage;
    }
}
