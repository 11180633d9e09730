using System.Reflection;
using Akka.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Protocol.Payloads;
using Raft.Backups.Stores;
using Raft.Collections;
using Raft.Hosting.Dictionaries;
using Raft.Locks;

namespace Raft.Hosting;

/// <summary>
/// Declares what a process replicates. Everything that it adds shares one settings section, one server list, one port and one
/// data directory (docs/guide/hosting.md). All processes of a deployment make the same calls, in any order. Not thread-safe.
/// </summary>
/// <example><code>
/// builder.Services.AddRaft(raft => raft
///     .AddGroup&lt;Warehouse&gt;("stock")
///     .AddDictionary&lt;string, decimal&gt;("prices")
///     .AddLocks());
/// </code></example>
public sealed class RaftBuilder
{
    private readonly OrderedDictionary<string, GroupDefinition> _groups = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, DictionaryDefinition> _dictionaries = new(StringComparer.Ordinal);

    internal RaftBuilder(IServiceCollection? services) => Services = services;

    /// <summary>The host's services; null unless the builder belongs to <c>AddRaft</c>.</summary>
    internal IServiceCollection? Services { get; }

    internal IReadOnlyList<GroupDefinition> Groups => _groups.Values;

    internal IReadOnlyCollection<DictionaryDefinition> Dictionaries => _dictionaries.Values;

    internal List<Type> Types { get; } = [];

    /// <summary>Each function adds one outbox handler, once the services exist.</summary>
    internal List<Action<TypedGroups>> OutboxHandlers { get; } = [];

    /// <summary>Whether the builder has a typed group or an outbox handler.</summary>
    internal bool UsesTypedLayer => OutboxHandlers.Count > 0 || Groups.Any(static group => group.NewTypedMachine is not null);

    internal List<RaftFeature> Features { get; } = [];

    /// <summary>The dictionaries that are sources of the host's configuration.</summary>
    internal HashSet<string> SharedSettingsNames { get; } = new(StringComparer.Ordinal);

    internal Config Hocon { get; private set; } = Config.Empty;

    /// <summary>
    /// The name of the servers' actor system, unless this server's address in <c>raft.servers</c> specifies a different name.
    /// </summary>
    internal string SystemName { get; set; } = "raft";

    /// <summary>The tool that only inspects the application; null if the application really runs.</summary>
    internal DesignTimeTool? Tool { get; set; } = DesignTimeTool.Current;

    /// <summary>Wraps the store at <c>raft.backup.url</c>, so that a test can inject its faults; null otherwise.</summary>
    internal Func<IObjectStore, IObjectStore>? WrapBackupStore { get; set; }

    /// <summary>Whether <see cref="RescueMode"/> has replaced the host's services.</summary>
    internal bool IsRescue { get; set; }

    internal bool UsesApplicationActorSystem { get => field && Tool is null; private set; }

    internal bool UsesTemporaryServer { get => field && Tool is null; private set; }

    internal RaftHealthOptions HealthOptions { get; private set; } = new();

    internal Func<RaftClientSettings, RaftClientSettings> ClientSettings { get; private set; } = static settings => settings;

    internal (string Group, CoordinationSettings? Settings)? Locks { get; set; }

    /// <summary>Whether only an elected service has added the locks, so that <c>AddLocks</c> may still configure them.</summary>
    internal bool AreLocksImplied { get; set; }

    /// <summary>
    /// Adds a group that replicates your state machine. Inject <see cref="IRaftGroup"/> or <see cref="RaftClient"/> with the
    /// name as the service key. No key is needed if there is only one group, or for the group named by <c>Raft:Group</c>. With
    /// Akka.Hosting, <c>IRequiredActor&lt;TStateMachine&gt;</c> is the actor to send <see cref="Apply"/> to.
    /// </summary>
    /// <typeparam name="TStateMachine">
    /// A <see cref="TypedStateMachine{TState}"/>, or a low-level <see cref="IStateMachine"/>. Its constructor gets the host's
    /// singleton services, also in a process that is only a client. A low-level one may also take a <see cref="ChangeFeed"/>, to
    /// publish its changes. The type is the key of the group's actor in Akka.Hosting's registry, unless another group uses it
    /// too.
    /// </typeparam>
    /// <param name="name">The group's name: 1 to 64 characters from A-Z a-z 0-9 . _ -</param>
    /// <param name="types">
    /// For a low-level state machine, the types of commands, queries and results; all others are rejected. An abstract class or
    /// an interface includes the types that it lists with <c>[JsonDerivedType]</c>, or else all types in its assembly that derive
    /// from it.
    /// </param>
    /// <exception cref="ArgumentException">The name is invalid or already in use.</exception>
    public RaftBuilder AddGroup<TStateMachine>(string name, params Type[] types)
        where TStateMachine : class, IStateMachine =>
        AddCustom(name, CreateInjected<TStateMachine>, TakesFeed<TStateMachine>(), types);

    /// <summary>Adds a group whose state machine a factory creates.</summary>
    /// <param name="name">The group's name: 1 to 64 characters from A-Z a-z 0-9 . _ -</param>
    /// <param name="stateMachine">Creates a new, empty state machine, at each start of the node and to try a snapshot.</param>
    /// <param name="types">For a low-level state machine, the types of commands, queries and results.</param>
    /// <inheritdoc cref="AddGroup{TStateMachine}(string, Type[])"/>
    public RaftBuilder AddGroup<TStateMachine>(string name, Func<TStateMachine> stateMachine, params Type[] types)
        where TStateMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return AddCustom(name, (_, _) => stateMachine(), takesFeed: false, types);
    }

    /// <summary>
    /// Adds a group whose low-level state machine publishes its changes to watchers, through a feed that retains
    /// <c>Raft:Watch:MaxBytes</c>.
    /// </summary>
    /// <inheritdoc cref="AddGroup{TStateMachine}(string, Func{TStateMachine}, Type[])"/>
    public RaftBuilder AddGroup<TStateMachine>(string name, Func<ChangeFeed, TStateMachine> stateMachine, params Type[] types)
        where TStateMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return AddCustom(name, (_, feed) => stateMachine(feed!), takesFeed: true, types);
    }

    /// <summary>
    /// Adds a client of a group that other processes serve. Inject <see cref="IRaftGroup"/> or <see cref="RaftClient"/>, as for
    /// <c>AddGroup</c>.
    /// </summary>
    /// <param name="name">The group's name.</param>
    /// <param name="contracts">
    /// The commands and queries. Each <see cref="IRaftCommand{TResult}"/> and <see cref="IRaftQuery{TResult}"/> includes its
    /// result; all other types are rejected.
    /// </param>
    /// <exception cref="ArgumentException">The name is invalid or already in use.</exception>
    /// <remarks>
    /// Set <c>Raft:Servers</c> and <c>Raft:Address</c>. If the builder also adds locks or the like, set <c>Raft:ClientOnly</c>.
    /// The client is not ready while the group is known to handle none of these requests.
    /// </remarks>
    public RaftBuilder AddClient(string name, params Type[] contracts)
    {
        var types = Contracts.WithResults(contracts);
        return Add(GroupDefinition.Remote(name, contracts), types);
    }

    /// <summary>Adds a client of a group, with all public commands and queries of an assembly.</summary>
    /// <inheritdoc cref="AddClient(string, Type[])"/>
    public RaftBuilder AddClient(string name, Assembly contracts) => AddClient(name, Contracts.In(contracts));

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
    /// Publishes a string about this server to all of its groups (<c>raft.metadata</c>), where it appears in
    /// <see cref="Server.Metadata"/>. The section <c>Raft:Metadata</c> of the host's configuration takes precedence. The string
    /// stays readable while the server is down, but is missing for a moment after the group was created or the server has joined.
    /// </summary>
    /// <param name="key">1 to 64 characters from <c>A-Z a-z 0-9 _ -</c>, such as <c>http</c>. Case is ignored.</param>
    /// <param name="value">The value. All keys and values together may have 512 bytes, or the startup fails.</param>
    /// <exception cref="RaftConfigurationException">The key is invalid.</exception>
    public RaftBuilder AddMetadata(string key, string value)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(value);
        RaftSettings.Check(ServerMetadata.IsKey(key), nameof(AddMetadata), key, "use 1 to 64 characters from A-Z a-z 0-9 _ -");
        return AddHocon($"raft.metadata.{key.ToLowerInvariant()} = {HoconText.Quote(value)}");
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
    /// Sets the thresholds of the health checks that each group adds to the host (docs/operations/monitoring.md, Health checks).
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
    /// The system also gets Raft's scheduler, transport and frame size, and logs each changed setting at its start.
    /// </summary>
    /// <param name="name">
    /// The actor system name that is passed to <c>AddAkka</c>. It is part of the servers' addresses.
    /// </param>
    /// <remarks>
    /// Raft opens connections of its own, and leaves the application's retry gate, failure detectors, dispatchers and serializers
    /// as they are. A transport adapter must see every message, so with one Raft uses the application's connections, and waits
    /// for <c>akka.remote.retry-gate-closed-for</c> (5 s by default) after it has lost one.
    /// </remarks>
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

        if (!_groups.TryAdd(group.Name, group))
        {
            throw new ArgumentException(
                $"{_groups[group.Name].AddedBy} has already added a group '{group.Name}'; pass another name to {group.AddedBy}.");
        }

        Types.AddRange(types);
        Services?.AddGroupClients(group.Name);
        return this;
    }

    /// <summary>Adds a dictionary that can be injected only with its name as the service key.</summary>
    internal void AddKeyedDictionary<TKey, TValue>(string name, string group)
        where TKey : notnull
        where TValue : notnull
    {
        var dictionary = DictionaryDefinition.Create<TKey, TValue>(name, group);
        if (GroupOfDictionary(name) is { } other && other != group)
        {
            throw new ArgumentException($"Group '{other}' already has a dictionary '{name}'; rename one of them.", nameof(name));
        }

        var wanted = GroupDefinition
            .BuiltIn("AddDictionary", group, static feed => new KeyValueStateMachine(feed!), isWatched: true)
            .AsKeyValueStore();
        if (!_groups.TryGetValue(group, out var existing) || existing.AddedBy != wanted.AddedBy || existing.Name != group)
        {
            Add(wanted, []);
        }

        _dictionaries.TryAdd(name, dictionary);
        Services?.AddKeyedSingleton<IReplicatedDictionary<TKey, TValue>>(
            name, (provider, _) => provider.GetRequiredService<RaftRuntime>().GetDictionary<TKey, TValue>(name));
    }

    private static bool TakesFeed<TStateMachine>() => typeof(TStateMachine).GetConstructors()
        .Any(static constructor => constructor.GetParameters()
            .Any(static parameter => parameter.ParameterType == typeof(ChangeFeed)));

    private static TStateMachine CreateInjected<TStateMachine>(IServiceProvider services, ChangeFeed? feed) =>
        ActivatorUtilities.CreateInstance<TStateMachine>(services, TakesFeed<TStateMachine>() ? [feed!] : []);

    private RaftBuilder AddCustom<TStateMachine>(
        string name, Func<IServiceProvider, ChangeFeed?, TStateMachine> create, bool takesFeed, Type[] types)
        where TStateMachine : class, IStateMachine
    {
        var group = GroupDefinition.Custom(name, create, takesFeed);
        var isKeyValueStore = takesFeed && typeof(TStateMachine) == typeof(KeyValueStateMachine);
        return Add(isKeyValueStore ? group.AsKeyValueStore() : group, types);
    }

    internal IServiceCollection RequireServices(string feature) => Services ?? throw new InvalidOperationException(
        $"{feature} needs a service, which only services.AddRaft(…) can register; use that call.");

    internal string? GroupOfDictionary(string name) => _dictionaries.GetValueOrDefault(name)?.Group;

    internal GroupDefinition? FindGroup(string name) => _groups.TryGetValue(name, out var group) && group.Name == name
        ? group
        : null;
}
