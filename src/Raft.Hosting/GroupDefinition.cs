using Akka.Configuration;
using Akka.Hosting;
using Raft.Collections.Hosting;
using Raft.Partitions.Hosting;
using Raft.Settings;

namespace Raft.Hosting;

/// <summary>Starts this process's server of a group.</summary>
/// <param name="system">The servers' actor system.</param>
/// <param name="contacts">The addresses of the group's servers, this one first.</param>
internal delegate void ServerStarter(ActorSystem system, ImmutableArray<string> contacts);

/// <summary>The definition of a group that was added to a <see cref="RaftBuilder"/>.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="AddedBy">The name of the builder method that added the group, for error messages.</param>
/// <param name="Prepare">
/// Validates the group's settings before the storage is opened and the port is bound, and returns the function that starts
/// its server.
/// </param>
internal sealed record GroupDefinition(string Name, string AddedBy, Func<Config, ServerStarter> Prepare)
{
    /// <summary>The initial number of partitions; null if the group is not partitioned.</summary>
    public int? Partitions { get; init; }

    public bool IsPartitioned => Partitions is not null;

    /// <summary>Whether the state machine is the application's own.</summary>
    public bool IsCustom => AddedBy is nameof(RaftBuilder.AddGroup) or nameof(RaftBuilder.AddPartitionedGroup);

    /// <summary>The group's own defaults for settings under <c>raft</c>, which override those of reference.conf.</summary>
    public Config Defaults { get; init; } = Config.Empty;

    /// <summary>Creates the group's own way of backing up; null if its state is in memory.</summary>
    public Func<RaftRuntime, Backups.GroupBackup>? Backup { get; init; }

    /// <summary>The key of the group's actor in Akka.Hosting's registry, and how to register it; null if none.</summary>
    public (Type Key, Action<ActorRegistry, IActorRef> Register)? Registration { get; private init; }

    /// <summary>Defines an unpartitioned group.</summary>
    /// <param name="name">The group's name.</param>
    /// <param name="stateMachine">Creates a state machine. It gets a change feed only if the group is watched.</param>
    /// <param name="isWatched">Whether the state machine publishes its changes.</param>
    public static GroupDefinition Single(string name, Func<ChangeFeed?, IStateMachine> stateMachine, bool isWatched) =>
        new(name, nameof(RaftBuilder.AddGroup), config =>
        {
            var settings = RaftSettings.Create(config, name);
            var feed = isWatched ? new ChangeFeed(settings.Watch.MaxBytes) : null;
            return (system, _) => RaftExtension.Get(system).Start(settings, () => stateMachine(feed), feed);
        });

    public static GroupDefinition Partitioned(
        string name, int partitions, Func<ChangeFeed, IStateMachine> stateMachine, bool isWatched) =>
        new(
            name,
            nameof(RaftBuilder.AddPartitionedGroup),
            config => new PartitionedServer(config, name, partitions, stateMachine, isWatched).Start)
        {
            Partitions = partitions,
        };

    /// <summary>
    /// Defines a group with one of the library's state machines. The group is partitioned unless
    /// <paramref name="partitions"/> is 0.
    /// </summary>
    public static GroupDefinition BuiltIn(
        string addedBy, string name, int partitions, Func<ChangeFeed?, IStateMachine> stateMachine, bool isWatched)
    {
        var group = partitions == 0
            ? Single(name, stateMachine, isWatched)
            : Partitioned(name, partitions, stateMachine, isWatched);
        return group with { AddedBy = addedBy };
    }

    public GroupDefinition AsKeyValueStore() => this with { Defaults = KeyValueLogLimits.Current };

    public GroupDefinition KeyedBy<TKey>() =>
        this with { Registration = (typeof(TKey), static (registry, actor) => registry.TryRegister<TKey>(actor)) };
}
