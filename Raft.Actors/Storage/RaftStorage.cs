using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor.Setup;
using Akka.Configuration;
using Raft.Actors.Settings;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// The storage of a process's Raft groups: it makes and checks the files or tables, keeps every other process off them,
/// and gives an actor system a journal plugin and a snapshot store plugin per group. Opened before the actor system
/// starts and released when it has terminated:
/// <code> var storage = RaftStorage.Open(config); var system = ActorSystem.Create("raft",
/// storage.Apply(BootstrapSetup.Create().WithConfig(config))); storage.ReleaseWith(system);
/// </code>
/// With Akka.Hosting: <c>builder.AddHocon(storage.Config, HoconAddMode.Prepend).AddSetup(storage.Setup)</c>.
/// </summary>
public sealed class RaftStorage : IDisposable
{
    private const string Postgres = "raft.storage.provider = 'postgres'";

    // With its own two threads a group never waits for another's disk. A thousand groups cannot have that.
    private const int MostGroupsWithOwnThreads = 16;

    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentQueue<RaftStorage>> BySystem = [];

    private readonly IReadOnlyList<GroupStorage> _groups;
    private readonly Databases _databases;

    private RaftStorage(IReadOnlyList<GroupStorage> groups, Databases databases)
    {
        (_groups, _databases) = (groups, databases);
        var sharesThreads = groups.Count > MostGroupsWithOwnThreads;
        Config = ConfigurationFactory.ParseString(string.Join('\n', groups.Select(group => group.SetUpPlugins(sharesThreads))));
        Setup = databases.Setup;
    }

    /// <summary>
    /// The plugins' configuration: what <see cref="JournalPlugin"/> and <see cref="SnapshotPlugin"/> name. It holds no secret.
    /// </summary>
    public Config Config { get; }

    /// <summary>How the plugins reach their databases; the actor system must be created with it.</summary>
    public Setup Setup { get; }

    /// <summary>The id of a group's journal plugin, for <c>raft.journal.plugin</c>.</summary>
    /// <param name="group">The group's name.</param>
    public static string JournalPlugin(string group) => PluginId(group, "journal");

    /// <summary>The id of a group's snapshot store plugin.</summary>
    /// <param name="group">The group's name.</param>
    public static string SnapshotPlugin(string group) => PluginId(group, "snapshots");

    /// <summary>
    /// Opens the storage of this process's server <c>raft.server-id</c> of the group <c>raft.group</c>, as <c>raft.storage</c>
    /// says; or of all the groups in <c>raft.groups</c>, each as its own settings say.
    /// </summary>
    /// <param name="config">A configuration with the section <c>raft</c>; reference.conf is behind it.</param>
    /// <inheritdoc cref="Open(RaftStorageSettings, ServerId, IEnumerable{string})" path="/exception"/>
    public static RaftStorage Open(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return Open(config, GroupSections.Names(config));
    }

    /// <summary>Opens the storage of some groups of a configuration, each as its own settings say.</summary>
    /// <param name="config">A configuration with the section <c>raft</c>; reference.conf is behind it.</param>
    /// <param name="groups">The groups' names, at least one.</param>
    /// <inheritdoc cref="Open(RaftStorageSettings, ServerId, IEnumerable{string})" path="/exception"/>
    public static RaftStorage Open(Config config, params IEnumerable<string> groups)
    {
        ArgumentNullException.ThrowIfNull(config);
        ArgumentNullException.ThrowIfNull(groups);
        return OpenAll(groups, (databases, group) => GroupSections.Read(config, group, own =>
        {
            var server = own.WithFallback(RaftSettings.DefaultConfig()).GetString("raft.server-id") ?? string.Empty;
            RaftSettings.Check(
                ServerId.IsValid(server), "raft.server-id", server,
                $"give each server of the group an id of its own, 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -");
            var settings = RaftStorageSettings.Read(own);
            return Open(settings, databases, group, new ServerId(server));
        }));
    }

    /// <summary>Opens the storage of one server of one or several groups. Blocks until the database has answered.</summary>
    /// <param name="settings">Where it is.</param>
    /// <param name="server">The server's id, the same in each of the groups.</param>
    /// <param name="groups">The groups' names, at least one.</param>
    /// <exception cref="RaftConfigurationException">
    /// A setting is wrong, or what it names cannot be reached, cannot be written, or would not keep what was written
    /// through a power failure.
    /// </exception>
    /// <exception cref="JournalInUseException">The server runs already, in another process or in this one.</exception>
    public static RaftStorage Open(RaftStorageSettings settings, ServerId server, params IEnumerable<string> groups)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(groups);
        settings.Validate();
        RaftSettings.Check(!server.IsNone, "raft.server-id", string.Empty, "give each server an id of its own");
        return OpenAll(groups, (databases, group) =>
        {
            RaftSettings.Check(
                ServerId.IsValid(group), "raft.group", group,
                $"use 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -");
            return Open(settings, databases, group, server);
        });
    }

    /// <summary>Opens the storage of a server that was stopped, and makes nothing that is not there.</summary>
    internal static RaftStorage OpenExisting(
        RaftStorageSettings settings, ServerId server, string group, bool isReadOnly, out GroupStorage opened)
    {
        settings.Validate();
        RaftSettings.Check(!server.IsNone, "raft.server-id", string.Empty, "name the server");
        RaftSettings.Check(
            ServerId.IsValid(group), "raft.group", group, $"use 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -");
        var databases = new Databases();
        opened = settings.Provider == StorageProvider.Postgres
            ? databases.For(Postgres).OpenPostgres(settings, group, server, isToExist: true)
            : DirectoryStorage.OpenExisting(settings, databases, group, server, isReadOnly);
        return new RaftStorage([opened], databases);
    }

    /// <summary>
    /// Adds the plugins to an actor system's setup: <see cref="Config"/> goes in front of its configuration (that of the
    /// application where it has none), and <see cref="Setup"/> joins what the application has set up of the kind.
    /// </summary>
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

    /// <summary>
    /// Adds <see cref="Setup"/> to the setups of an actor system, such as those of Akka.Hosting's builder. An actor system has
    /// one of each kind, so that it is joined with one that is there, of the application or of another storage.
    /// </summary>
    public void AddTo(ICollection<Setup> setups)
    {
        ArgumentNullException.ThrowIfNull(setups);
        _databases.AddTo(setups);
    }

    /// <summary>
    /// Releases the storage after an actor system's actors have stopped, and before <see cref="ActorSystem.WhenTerminated"/>
    /// completes. If the system has terminated already, it releases the storage at once.
    /// </summary>
    public void ReleaseWith(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        var storages = BySystem.GetOrCreateValue(system);
        storages.Enqueue(this);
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

        // WhenTerminated waits only for the callback that was registered last, which runs first. So register again at the end.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "release-raft-storage", () =>
        {
            system.RegisterOnTermination(ReleaseAll);
            return Task.FromResult(Akka.Done.Instance);
        });

        void ReleaseAll()
        {
            while (storages.TryDequeue(out var storage))
            {
                storage.Dispose();
            }
        }
    }

    /// <summary>
    /// Lets other processes have the storage; to be called when the actor system has terminated. Calling it again does nothing.
    /// </summary>
    public void Dispose()
    {
        foreach (var group in _groups)
        {
            group.Dispose();
        }
    }

    // A dot in a group's name would open a level of its own in the configuration, where it could meet another group's
    // settings; no group name has a tilde.
    internal static string PluginId(string group, string kind)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        return $"raft-storage.{group.Replace('.', '~')}.{kind}";
    }

    /// <summary>
    /// Makes <c>{directory}/{group}/{server}/state</c> for a state on disk. The directory is that of the group's storage; for a
    /// group with plugins of its own it is <c>raft.storage.directory</c>.
    /// </summary>
    internal static string CreateStateDirectory(Config system, string group, ServerId server) =>
        DurableDirectory.Create(DirectoryOf(system, group), server.Value, "state");

    /// <summary>Returns the directory in which each server of a group has its own. It need not exist.</summary>
    internal static string DirectoryOf(Config system, string group) => Path.Combine(
        Path.GetFullPath(system.GetString(PluginId(group, GroupStorage.StateRootKey), null)
            ?? GroupSections.Read(system, group, RaftStorageSettings.Read).Directory),
        group);

    /// <exception cref="RaftConfigurationException">The system's storage holds another kind of group of that name.</exception>
    internal static void RequireKind(Config system, RaftSettings server)
    {
        if (system.GetString(PluginId(server.Group, GroupStorage.StateRootKey), null) is { } root)
        {
            KindMark.Require(root, server);
        }
    }

    /// <summary>Opens one group after the other, and none if one fails.</summary>
    /// <param name="groups">The groups' names.</param>
    /// <param name="open">Opens a group with the databases that all of them share.</param>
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
                : throw new ArgumentException("Name at least one group.", nameof(groups));
        }
        catch
        {
            opened.ForEach(static group => group.Dispose());
            throw;
        }
    }

    private static GroupStorage Open(RaftStorageSettings settings, Databases databases, string group, ServerId server)
    {
        var storage = settings.Provider == StorageProvider.Postgres
            ? databases.For(Postgres).OpenPostgres(settings, group, server, isToExist: false)
            : DirectoryStorage.Open(settings, databases, group, server);
        storage.StateRoot = settings.Directory;
        return storage;
    }
}
