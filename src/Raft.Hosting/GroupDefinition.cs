using System.Diagnostics;
using Akka.Configuration;
using Akka.Hosting;
using Raft.Actors.Protocol.Payloads;
using Raft.Hosting.Dictionaries;

namespace Raft.Hosting;

/// <summary>The definition of a group that was added to a <see cref="RaftBuilder"/>.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="AddedBy">The name of the builder method that added the group, for error messages.</param>
/// <param name="Prepare">
/// Validates the group's settings before the storage is opened and the port is bound, and returns the function that starts
/// its server.
/// </param>
internal sealed record GroupDefinition(string Name, string AddedBy, Func<RuntimeSettings, Action<ActorSystem>> Prepare)
{
    /// <summary>Creates an instance of the group's state machine; null unless it is a typed one.</summary>
    public Func<IServiceProvider, IStateMachine>? NewTypedMachine { get; private init; }

    /// <summary>Creates an instance of the group's state machine; null if the group is remote.</summary>
    public Func<IServiceProvider, ChangeFeed, IStateMachine>? NewMachine { get; init; }

    /// <summary>The requests of a built-in or remote group; null for any other.</summary>
    public RequestContract? Contract { get; private init; }

    public bool IsTyped { get => field || NewTypedMachine is not null; private init; }

    /// <summary>Whether the builder has only the group's contracts, and so cannot run a server of it.</summary>
    public bool IsRemote => AddedBy is nameof(RaftBuilder.AddClient);

    /// <summary>Whether the state machine is the application's own.</summary>
    public bool IsCustom => IsRemote || AddedBy is nameof(RaftBuilder.AddGroup);

    /// <summary>The group's own defaults for settings under <c>raft</c>, which override those of reference.conf.</summary>
    public Config Defaults { get; init; } = Config.Empty;

    /// <inheritdoc cref="Backups.GroupBackup.ReadLastOffset" />
    public Func<ReadOnlyMemory<byte>, long>? ReadLastOffset { get; init; }

    /// <summary>Creates the operators' view of the group's entities; null if it has none.</summary>
    public Func<RaftRuntime, Entities.IEntityInspector>? InspectEntities { get; init; }

    /// <summary>The key of the group's actor in Akka.Hosting's registry, and how to register it; null if none.</summary>
    public (Type Key, Action<ActorRegistry, IActorRef> Register)? Registration { get; private init; }

    /// <summary>Defines a group that this process can serve.</summary>
    /// <param name="name">The group's name.</param>
    /// <param name="stateMachine">Creates a state machine. It gets a change feed only if the group is watched.</param>
    /// <param name="isWatched">Whether the state machine publishes its changes.</param>
    public static GroupDefinition Local(
        string name, Func<IServiceProvider, ChangeFeed?, IStateMachine> stateMachine, bool isWatched) =>
        new(name, nameof(RaftBuilder.AddGroup), runtime =>
        {
            var isArchived = ProcessArchive.WhyNotArchived(runtime, runtime.Builder.FindGroup(name)!) is null;
            var settings = RaftSettings.Create(runtime.Config, name) with
            {
                IsLogArchived = isArchived,
                IsDeployed = runtime.IsDeployed,
            };
            if (runtime.IsRescue)
            {
                // The services that timers and messages rely on do not run, and the operator may yet restore another moment.
                settings = settings with
                {
                    Timers = settings.Timers with { Paused = true },
                    Outbox = settings.Outbox with { Paused = true },
                };
            }

            var feed = isWatched ? new ChangeFeed(settings.Watch.MaxBytes) : null;
            var layer = runtime.Typed?.CreateLayer(name);
            return system => RaftExtension.Get(system).StartServer(settings, Create, feed, layer);

            IStateMachine Create() => ServiceContainer.Create(runtime.Services, services => stateMachine(services, feed));
        })
        {
            NewMachine = (services, feed) => stateMachine(services, isWatched ? feed : null),
        };

    /// <summary>Defines a group with the application's state machine.</summary>
    public static GroupDefinition Custom<TStateMachine>(
        string name, Func<IServiceProvider, ChangeFeed?, TStateMachine> stateMachine, bool takesFeed)
        where TStateMachine : class, IStateMachine
    {
        var isTyped = typeof(TStateMachine).IsAssignableTo(typeof(ITypedSource));
        var group = Local(name, stateMachine, isTyped || takesFeed).KeyedBy<TStateMachine>();
        return isTyped
            ? group with { NewTypedMachine = services => stateMachine(services, new ChangeFeed(0)) }
            : group;
    }

    /// <summary>Defines a group with one of the library's state machines.</summary>
    public static GroupDefinition BuiltIn(
        string addedBy, string name, Func<ChangeFeed?, IStateMachine> stateMachine, bool isWatched)
    {
        var group = Local(name, (_, feed) => stateMachine(feed), isWatched);
        return group with { AddedBy = addedBy, Contract = IContractSource.Of(stateMachine(new ChangeFeed(0))) };
    }

    /// <summary>Defines a group that other processes serve.</summary>
    public static GroupDefinition Remote(string name, Type[] contracts) => new(
        name,
        nameof(RaftBuilder.AddClient),
        static _ => throw new UnreachableException("A client-only process prepares no server."))
    {
        IsTyped = contracts.Any(Contracts.CoversTypedRequest),
        Contract = Contracts.Describe(string.Empty, contracts),
    };

    public GroupDefinition AsKeyValueStore() => this with { Defaults = KeyValueLogLimits.Current };

    private GroupDefinition KeyedBy<TKey>() =>
        this with { Registration = (typeof(TKey), static (registry, actor) => registry.TryRegister<TKey>(actor)) };
}
