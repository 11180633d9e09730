using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Client;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Watching;
using Raft.Hosting;
using Raft.Partitions.State;

namespace Raft.Partitions.Hosting;

/// <summary>A partitioned state in a .NET host (docs/partitions.md).</summary>
public static class PartitionHostingExtensions
{
    /// <summary>
    /// Runs this process's server of a partitioned state, as the section <c>Raft</c> of the host's configuration says. Inject
    /// <see cref="PartitionClient"/> with the name as its key; the only state needs no key.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="name">The name of the state and of its map's group: 1 to 52 characters out of A-Z a-z 0-9 . _ -</param>
    /// <param name="partitions">How many partitions the state begins with, 1 to 256. Later, split or merge them.</param>
    /// <param name="stateMachine">Makes a state machine in memory, without any state. Each slot gets its own.</param>
    /// <param name="types">The types of commands, queries and results, as for <c>AddRaftGroup</c>.</param>
    public static IServiceCollection AddRaftPartitions(
        this IServiceCollection services, string name, int partitions, Func<IStateMachine> stateMachine, params Type[] types)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return Add(services, name, types, config => new(config, name, partitions, _ => stateMachine(), isWatched: false));
    }

    /// <summary>
    /// Does the same for a state machine whose changes can be watched, such as that of dictionaries. Each slot gets its own feed,
    /// which remembers a sixteenth of <c>Raft:Watch:MaxBytes</c>, and none from before a split or merge has moved the slot.
    /// </summary>
    /// <inheritdoc cref="AddRaftPartitions(IServiceCollection, string, int, Func{IStateMachine}, Type[])"/>
    public static IServiceCollection AddRaftPartitions(
        this IServiceCollection services,
        string name,
        int partitions,
        Func<ChangeFeed, IStateMachine> stateMachine,
        params Type[] types)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return Add(services, name, types, config => new(config, name, partitions, stateMachine, isWatched: true));
    }

    /// <summary>
    /// Runs this server of a partitioned state in the application's actor system. Its settings are found as by <c>WithRaft</c>,
    /// and <see cref="AddPartitionClient"/> lets its client be injected.
    /// </summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="name">The name of the state and of its map's group: 1 to 52 characters out of A-Z a-z 0-9 . _ -</param>
    /// <param name="partitions">How many partitions the state begins with, 1 to 256. Later, split or merge them.</param>
    /// <param name="stateMachine">Makes a state machine in memory, without any state. Each slot gets its own.</param>
    /// <param name="options">Settings of this state; null: HOCON has them all.</param>
    /// <exception cref="RaftConfigurationException">A setting, the storage or the state machine does not fit.</exception>
    public static AkkaConfigurationBuilder WithRaftPartitions(
        this AkkaConfigurationBuilder builder,
        string name,
        int partitions,
        Func<IStateMachine> stateMachine,
        RaftOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(stateMachine);
        builder.AddHocon((options ?? new RaftOptions()).ToConfig(name), HoconAddMode.Prepend);

        // Even a single server finds its partitions by its address in the map.
        builder.AddHocon("akka.actor.provider = remote", HoconAddMode.Append);
        var config = builder.Configuration.Value;
        var server = new PartitionedServer(config, name, partitions, _ => stateMachine(), isWatched: false);
        return RaftHostingExtensions
            .Start(builder, config, server.Settings, isUnnamed: false, static () => new MapMachine(), changes: null)
            .WithActors((system, _) => server.Start(system));
    }

    /// <summary>
    /// Lets the <see cref="PartitionClient"/> of <see cref="WithRaftPartitions"/>, or of <c>WithRaftClient</c>, be injected with
    /// the name as its key. The only state needs no key.
    /// </summary>
    public static IServiceCollection AddPartitionClient(this IServiceCollection services, string name)
    {
        LastingActorSystem.AddTo(services);
        return AddClient(services, name, provider => HostedClients.Of(provider).Named(provider, name));
    }

    private static IServiceCollection Add(
        IServiceCollection services, string name, Type[] types, Func<Config, PartitionedServer> server)
    {
        return AddClient(services, name, ConfiguredGroups.AddServer(services, name, types, Plan));

        PlannedServer Plan(RaftSettings settings) =>
            new(settings with { Kind = GroupKind.Map }, static () => new MapMachine(), Changes: null)
            {
                Prepare = config => server(config).Start,
            };
    }

    // The map's own client is not injected: it would answer an application's command as applied, and no slot would have it.
    private static IServiceCollection AddClient(
        IServiceCollection services, string name, Func<IServiceProvider, RaftClient> ofMap) => services
        .AddKeyedSingleton(name, (provider, _) =>
        {
            var map = ofMap(provider);
            return PartitionClient.Start(map.System!, map.Settings);
        })
        .AddKeyedSingleton(name, (provider, _) => new KeyedClients(provider.GetRequiredKeyedService<PartitionClient>(name).For))
        .AddSingleton(static provider => provider.GetKeyedServices<PartitionClient>(KeyedService.AnyKey).ToList() is [var only]
            ? only
            : throw new InvalidOperationException("The host has several partitioned states; name one by [FromKeyedServices]."));
}
