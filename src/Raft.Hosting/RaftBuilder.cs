using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Api.Json;
using Raft.Collections;
using Raft.Collections.Client;
using Raft.Collections.Hosting;
using Raft.Locks;
using Raft.Partitions;

namespace Raft.Hosting;

/// <summary>
/// Declares what a process replicates. Everything that it adds shares one settings section, one server list, one port and one
/// data directory (docs/guide/hosting.md). All processes of a deployment make the same calls, in any order. Not thread-safe.
/// </summary>
/// <example><code>
/// builder.Services.AddRaft(raft => raft
///     .AddGroup("stock", () => new Warehouse(), typeof(StockCommand), typeof(Receipt))
///     .AddDictionary&lt;string, decimal&gt;("prices")
///     .AddLocks());
/// </code></example>
public sealed class RaftBuilder
{
    /// <summary>The name of the default group for dictionaries.</summary>
    public const string DefaultDictionaryGroup = "collections";

    /// <summary>The name of the default group for locks.</summary>
    public const string DefaultLockGroup = "locks";

    private readonly OrderedDictionary<string, GroupDefinition> _groups = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, string> _dictionaryGroups = new(StringComparer.Ordinal);
    private (string Group, CoordinationSettings? Settings)? _locks;

    internal RaftBuilder(IServiceCollection? services) => Services = services;

    /// <summary>The host's services; null unless the builder belongs to <c>AddRaft</c>.</summary>
    internal IServiceCollection? Services { get; }

    internal IReadOnlyList<GroupDefinition> Groups => _groups.Values;

    internal List<Type> Types { get; } = [];

    internal List<RaftFeature> Features { get; } = [];

    internal Config Hocon { get; private set; } = Config.Empty;

    /// <summary>
    /// The name of the servers' actor system, unless this server's address in <c>raft.servers</c> specifies a different name.
    /// </summary>
    internal string SystemName { get; set; } = "raft";

    internal bool UsesApplicationActorSystem { get; private set; }

    internal bool UsesTemporaryServer { get; private set; }

    internal RaftHealthOptions HealthOptions { get; private set; } = new();

    internal Func<RaftClientSettings, RaftClientSettings> ClientSettings { get; private set; } = static settings => settings;

    internal (string Group, CoordinationSettings? Settings)? Locks => _locks;

    /// <summary>
    /// Adds a group that replicates your state machine. Inject <see cref="IRaftGroup{TCommand, TResult}"/> or
    /// <see cref="RaftClient"/> with the name as the service key. No key is needed if there is only one group, or for the
    /// group named by <c>Raft:Group</c>. With Akka.Hosting, <c>IRequiredActor&lt;TStateMachine&gt;</c> is the actor to send
    /// <see cref="Apply"/> to.
    /// </summary>
    /// <typeparam name="TStateMachine">
    /// The state machine's type. It is also the key of the group's actor in Akka.Hosting's registry, unless another group
    /// uses the same type.
    /// </typeparam>
    /// <param name="name">The group's name: 1 to 64 characters from A-Z a-z 0-9 . _ -</param>
    /// <param name="stateMachine">Creates an empty state machine. It is called again after each restart of the node.</param>
    /// <param name="types">
    /// The types of commands, queries and results; all others are rejected. An abstract class or an interface includes the
    /// types that it lists with <c>[JsonDerivedType]</c>, or else all types in its assembly that derive from it.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The name is invalid or already in use, or an abstract type has no subtypes.
    /// </exception>
    public RaftBuilder AddGroup<TStateMachine>(string name, Func<TStateMachine> stateMachine, params Type[] types)
        where TStateMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return Add(GroupDefinition.Single(name, _ => stateMachine(), isWatched: false).KeyedBy<TStateMachine>(), types);
    }

    /// <summary>
    /// Adds a group whose state machine publishes its changes to watchers, through a feed that retains
    /// <c>Raft:Watch:MaxBytes</c>.
    /// </summary>
    /// <inheritdoc cref="AddGroup{TStateMachine}(string, Func{TStateMachine}, Type[])"/>
    public RaftBuilder AddGroup<TStateMachine>(string name, Func<ChangeFeed, TStateMachine> stateMachine, params Type[] types)
        where TStateMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        var group = GroupDefinition.Single(name, feed => stateMachine(feed!), isWatched: true).KeyedBy<TStateMachine>();
        return Add(typeof(TStateMachine) == typeof(KeyValueStateMachine) ? group.AsKeyValueStore() : group, types);
    }

    /// <summary>
    /// Adds a partitioned group, whose state is sharded by key across several Raft groups (docs/guide/partitions.md). Inject
    /// <see cref="PartitionClient"/> with the name as the service key. No key is needed if there is only one partitioned
    /// group.
    /// </summary>
    /// <param name="name">The group's name: 1 to 52 characters from A-Z a-z 0-9 . _ -</param>
    /// <param name="partitions">The initial number of partitions, 1 to 256. Partitions can be split or merged later.</param>
    /// <param name="stateMachine">
    /// Creates an empty in-memory state machine. Keys are hashed to 1,024 slots, and each slot gets its own instance.
    /// </param>
    /// <param name="types">The types of commands, queries and results, as for <c>AddGroup</c>.</param>
    /// <exception cref="ArgumentException">
    /// The name is invalid or already in use, or an abstract type has no subtypes.
    /// </exception>
    public RaftBuilder AddPartitionedGroup(string name, int partitions, Func<IStateMachine> stateMachine, params Type[] types)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return Add(GroupDefinition.Partitioned(name, partitions, _ => stateMachine(), isWatched: false), types);
    }

    /// <summary>
    /// Adds a partitioned group whose state machines publish their changes to watchers. Each key slot has its own change
    /// feed, which retains a sixteenth of <c>Raft:Watch:MaxBytes</c>, and no changes from before a split or merge moved the
    /// slot. <inheritdoc cref="AddPartitionedGroup(string, int, Func{IStateMachine}, Type[])"/>
    /// </summary>
    public RaftBuilder AddPartitionedGroup(
        string name, int partitions, Func<ChangeFeed, IStateMachine> stateMachine, params Type[] types)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return Add(GroupDefinition.Partitioned(name, partitions, stateMachine, isWatched: true), types);
    }

    /// <summary>
    /// Adds a replicated dictionary that all processes share (docs/guide/collections.md). Inject
    /// <see cref="IReplicatedDictionary{TKey, TValue}"/>. If several dictionaries have the same key and value types, use the
    /// name as the service key.
    /// </summary>
    /// <param name="name">The dictionary's name. It must not be empty or contain <c>/</c>.</param>
    /// <param name="group">
    /// The group that stores the dictionary. This method adds the group, and several dictionaries may share it.
    /// </param>
    /// <param name="partitions">
    /// The group's initial number of partitions, or 0 (the default) for an unpartitioned group. Each dictionary is stored
    /// entirely in one partition. It is enough to set this for one dictionary of the group.
    /// </param>
    /// <exception cref="ArgumentException">
    /// A name is invalid or already in use, or two dictionaries of the group specify different numbers of partitions.
    /// </exception>
    /// <exception cref="NotSupportedException">The key or value type is not supported.</exception>
    public RaftBuilder AddDictionary<TKey, TValue>(string name, string group = DefaultDictionaryGroup, int partitions = 0)
        where TKey : notnull
        where TValue : notnull
    {
        AddKeyedDictionary<TKey, TValue>(name, group, partitions);
        Services?.AddUnkeyedDictionary<TKey, TValue>(name);
        return this;
    }

    /// <summary>
    /// Adds a replicated dictionary of strings as a source of the host's configuration, with keys such as
    /// <c>Shop:Discount</c>. <c>IOptionsMonitor</c> reports each change in every process. To write a setting, inject
    /// <c>IReplicatedDictionary&lt;string, string&gt;</c> with the name as the service key (docs/guide/collections.md).
    /// </summary>
    /// <param name="configuration">The host's configuration. Sources that you add later take precedence.</param>
    /// <param name="name">The dictionary's name.</param>
    /// <param name="optional">
    /// If <see langword="false"/> (the default), hosted services start only after the dictionary has been read. If
    /// <see langword="true"/>, the host starts immediately with the values of its other sources.
    /// </param>
    /// <param name="group">The group that stores the dictionary.</param>
    /// <exception cref="ArgumentException">A name is invalid or already in use.</exception>
    /// <exception cref="InvalidOperationException">The builder was not created by <c>AddRaft</c>.</exception>
    public RaftBuilder AddSharedSettings(
        IConfigurationBuilder configuration,
        string name = "settings",
        bool optional = false,
        string group = DefaultDictionaryGroup)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        var services = Services ?? throw new InvalidOperationException(
            "AddSharedSettings needs a hosted service, which only services.AddRaft(…) can register; use that call.");
        AddKeyedDictionary<string, string>(name, group);
        var source = new ReplicatedConfigurationProvider();
        configuration.Add(source);
        services.AddDictionaryFollower(name, group, delaysStart: !optional, (_, copy, _) =>
        {
            source.Replace(copy);
            return Task.CompletedTask;
        });
        return this;
    }

    /// <summary>
    /// Adds distributed locks, leader elections, semaphores and counters (docs/guide/locks.md). Inject
    /// <see cref="CoordinationClient"/> to use them. After the host has stopped its services and its actor system, the client
    /// releases any locks that the process still holds.
    /// </summary>
    /// <param name="group">The group that stores the locks. This method adds the group.</param>
    /// <param name="settings">
    /// The time to live and the timeouts of this process's locks; <see langword="null"/> for the defaults.
    /// </param>
    /// <param name="partitions">
    /// The group's initial number of partitions, or 0 (the default) for an unpartitioned group.
    /// </param>
    /// <exception cref="ArgumentException">The group's name is invalid or already in use.</exception>
    /// <exception cref="InvalidOperationException">This method was already called on this builder.</exception>
    public RaftBuilder AddLocks(string group = DefaultLockGroup, CoordinationSettings? settings = null, int partitions = 0)
    {
        if (_locks is { } existing)
        {
            throw new InvalidOperationException(
                $"Locks were already added, in group '{existing.Group}'; call AddLocks only once.");
        }

        Add(GroupDefinition.BuiltIn(nameof(AddLocks), group, partitions, static _ => new Coordinator(), isWatched: false), []);
        _locks = (group, settings?.Validate());
        Services?.AddSingleton(static provider => provider.GetRequiredService<RaftRuntime>().Locks);
        return this;
    }

    /// <summary>
    /// Adds settings in HOCON: the <c>raft</c> section (see reference.conf), and the <c>akka</c> section for the servers'
    /// actor system. Later calls take precedence over earlier ones, and the <c>Raft</c> section of the host's configuration
    /// takes precedence over all of them.
    /// </summary>
    public RaftBuilder AddHocon(Config hocon)
    {
        ArgumentNullException.ThrowIfNull(hocon);
        Hocon = hocon.WithSafeFallback(Hocon);
        return this;
    }

    /// <summary>
    /// Changes the settings of each group's client, such as its timeouts. Akka.Persistence entities have separate timeout
    /// settings.
    /// </summary>
    /// <param name="configure">
    /// Receives the default settings, with the group's name and contacts filled in, and returns the settings to use.
    /// </param>
    public RaftBuilder ConfigureClients(Func<RaftClientSettings, RaftClientSettings> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var earlier = ClientSettings;
        ClientSettings = settings => configure(earlier(settings));
        return this;
    }

    /// <summary>
    /// Sets the thresholds of the health checks that each group adds to the host (docs/reference/host.md, Health checks).
    /// </summary>
    /// <param name="options">The thresholds, which apply to all groups.</param>
    public RaftBuilder ConfigureHealthChecks(RaftHealthOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        HealthOptions = options;
        return this;
    }

    /// <summary>
    /// Runs the Raft servers and clients in the actor system of <c>AddAkka</c>, on that system's port, and also reads that
    /// system's HOCON. Use it for discovery through the application's Akka.Cluster. By default they run in a separate actor
    /// system, which keeps running if the application's cluster member is downed, and does not affect the application's
    /// transport. With this call, locks that are still held at shutdown expire instead of being released, and the inbound
    /// filter admits all messages for the application's actors (<c>raft.inbound-filter.application-messages</c>).
    /// </summary>
    /// <param name="name">
    /// The actor system name that is passed to <c>AddAkka</c>. It is part of the servers' addresses.
    /// </param>
    public RaftBuilder UseApplicationActorSystem(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        UsesApplicationActorSystem = true;
        SystemName = name;
        return this;
    }

    /// <summary>
    /// Runs a single server for tests, on a free loopback port and in a temporary directory that is deleted when the server
    /// stops. This overrides the configured servers, storage and TLS. The server accepts its first write within a fraction of
    /// a second.
    /// </summary>
    public RaftBuilder UseTemporaryServer()
    {
        UsesTemporaryServer = true;
        return this;
    }

    internal RaftBuilder Add(GroupDefinition group, Type[] types)
    {
        ArgumentNullException.ThrowIfNull(types);
        if (!ServerId.IsValid(group.Name))
        {
            throw new ArgumentException(
                $"'{group.Name}' is not a valid group name; use 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -");
        }

        var subtypes = types.SelectMany(ConcreteTypesOf).ToList();
        if (!_groups.TryAdd(group.Name, group))
        {
            throw new ArgumentException(
                $"{_groups[group.Name].AddedBy} has already added a group '{group.Name}'; pass another name to {group.AddedBy}.");
        }

        Types.AddRange(subtypes);
        Services?.AddGroupClients(group.Name);
        return this;
    }

    /// <summary>Adds a dictionary that can be injected only with its name as the service key.</summary>
    internal void AddKeyedDictionary<TKey, TValue>(string name, string group, int partitions = 0)
        where TKey : notnull
        where TValue : notnull
    {
        _ = new DictionaryFormat<TKey, TValue>(name);
        if (_dictionaryGroups.TryGetValue(name, out var other) && other != group)
        {
            throw new ArgumentException($"Group '{other}' already has a dictionary '{name}'; rename one of them.", nameof(name));
        }

        var wanted = GroupDefinition
            .BuiltIn(nameof(AddDictionary), group, partitions, static feed => new KeyValueStateMachine(feed!), isWatched: true)
            .AsKeyValueStore();
        if (!_groups.TryGetValue(group, out var existing) || existing.AddedBy != wanted.AddedBy || existing.Name != group)
        {
            Add(wanted, []);
        }
        else if (wanted.IsPartitioned)
        {
            _groups[group] = existing.Partitions is null || existing.Partitions == partitions
                ? wanted
                : throw new ArgumentException(
                    $"Another dictionary already set {existing.Partitions} partitions for group '{group}'; use the same number.",
                    nameof(partitions));
        }

        _dictionaryGroups[name] = group;
        Services?.AddKeyedSingleton<IReplicatedDictionary<TKey, TValue>>(
            name, (provider, _) => provider.GetRequiredService<RaftRuntime>().GetDictionary<TKey, TValue>(name));
    }

    internal string? GroupOfDictionary(string name) => _dictionaryGroups.GetValueOrDefault(name);

    internal IEnumerable<string> DictionariesOf(string group) =>
        _dictionaryGroups.Where(pair => pair.Value == group).Select(static pair => pair.Key);

    internal GroupDefinition? FindGroup(string name) => _groups.TryGetValue(name, out var group) && group.Name == name
        ? group
        : null;

    private static Type[] ConcreteTypesOf(Type type)
    {
        // A generic type, such as IReadOnlyList<Item>, is a collection. Its assembly is not the application's, so it is not
        // searched for subtypes.
        if (!type.IsAbstract || type.IsGenericType || JsonContract.DerivedTypes(type).Any())
        {
            return [type];
        }

        var derived = Array.FindAll(
            type.Assembly.GetTypes(),
            candidate => candidate is { IsAbstract: false, IsGenericType: false } && candidate.IsAssignableTo(type));
        return derived.Length > 0
            ? derived
            : throw new ArgumentException(
                $"No type in {type.Assembly.GetName().Name} derives from {type}; list the concrete types individually.");
    }
}
