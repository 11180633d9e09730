using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors;
using Raft.Actors.Client;
using Raft.Actors.Node;
using Raft.Actors.Remoting;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Storage;
using Raft.Actors.Watching;

namespace Raft.Hosting;

/// <summary>Raft groups in a host that uses Akka.Hosting (worker services, ASP.NET).</summary>
public static class RaftHostingExtensions
{
    /// <summary>
    /// Opens the storage that a configuration's section <c>raft</c> names, starts this server of the group, and a
    /// <see cref="RaftClient"/> of it. Akka.Remote gets the settings of <see cref="RaftRemoting.Defaults"/>, and listens at this
    /// server's address in <c>raft.servers</c>, unless the configuration says otherwise. Blocks until the storage is open.
    /// </summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="config">The configuration; it takes precedence over the actor system's.</param>
    /// <param name="stateMachine">Makes a state machine without any state; called again after each restart of the node.</param>
    /// <param name="changes">The feed of the state machine's changes, for watchers; null: changes cannot be watched.</param>
    /// <exception cref="RaftConfigurationException">
    /// The settings do not fit together, or the storage cannot be opened.
    /// </exception>
    public static AkkaConfigurationBuilder WithRaft(
        this AkkaConfigurationBuilder builder, Config config, Func<IStateMachine> stateMachine, ChangeFeed? changes = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var settings = RaftSettings.Create(config);
        builder.AddHocon(config, HoconAddMode.Prepend);

        // With a section of its own, it is still one of the system's groups when others are added by name.
        builder.AddHocon(new RaftOptions().ToConfig(settings.Group), HoconAddMode.Prepend);
        return Start(builder, config, settings, isUnnamed: true, stateMachine, changes);
    }

    /// <summary>
    /// Does the same for one of several groups. It is found by its name: <see cref="AddRaftClient(IServiceCollection, string)"/>.
    /// Its settings are, in this order, <paramref name="options"/>, the section <c>raft.groups.{group}</c>, and the section
    /// <c>raft</c> of the HOCON that the builder has been given so far (<c>AddHocon</c>).
    /// </summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="stateMachine">Makes a state machine without any state; called again after each restart of the node.</param>
    /// <param name="options">Settings of this group; null: HOCON has them all.</param>
    /// <param name="changes">The feed of the state machine's changes, for watchers; null: changes cannot be watched.</param>
    /// <exception cref="RaftConfigurationException">
    /// The settings do not fit together, or the storage cannot be opened.
    /// </exception>
    public static AkkaConfigurationBuilder WithRaft(
        this AkkaConfigurationBuilder builder,
        string group,
        Func<IStateMachine> stateMachine,
        RaftOptions? options = null,
        ChangeFeed? changes = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.AddHocon((options ?? new RaftOptions()).ToConfig(group), HoconAddMode.Prepend);
        var config = builder.Configuration.Value;
        return Start(builder, config, RaftSettings.Create(config, group), isUnnamed: false, stateMachine, changes);
    }

    /// <summary>
    /// Starts a client of a group, <see cref="IRequiredActor{TActor}"/> of <see cref="RaftClient"/>, in a system that need not
    /// be of the group.
    /// </summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="settings">Where the group is.</param>
    public static AkkaConfigurationBuilder WithRaftClient(this AkkaConfigurationBuilder builder, RaftClientSettings settings)
    {
        ArgumentNullException.ThrowIfNull(builder);
        settings.Validate();
        builder.AddHocon(RaftRemoting.Defaults, HoconAddMode.Append);
        return StartClient(builder, settings.Group, isUnnamed: true, _ => settings);
    }

    /// <summary>
    /// Starts a client of one of several groups, in a system that need not be of the group. It is found by the group's name:
    /// <see cref="AddRaftClient(IServiceCollection, string)"/>.
    /// </summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="contacts">Addresses of some of the group's servers, such as <c>akka.tcp://raft@10.0.0.1:4053</c>.</param>
    /// <param name="change">Changes the other settings; null: the defaults.</param>
    public static AkkaConfigurationBuilder WithRaftClient(
        this AkkaConfigurationBuilder builder,
        string group,
        IEnumerable<string> contacts,
        Func<RaftClientSettings, RaftClientSettings>? change = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var settings = new RaftClientSettings { Group = group, Contacts = [.. contacts] };
        settings = (change?.Invoke(settings) ?? settings).Validate();
        builder.AddHocon(RaftRemoting.Defaults, HoconAddMode.Append);
        return StartClient(builder, group, isUnnamed: false, _ => settings);
    }

    /// <summary>
    /// Lets <see cref="RaftClient"/> and <see cref="IRaftGroup{TCommand, TResult}"/> be injected, for the client that the actor
    /// system starts.
    /// </summary>
    public static IServiceCollection AddRaftClient(this IServiceCollection services)
    {
        LastingActorSystem.AddTo(services);
        services.AddSingleton(static provider => HostedClients.Of(provider).Unnamed(provider));
        return services.AddSingleton(typeof(IRaftGroup<,>), typeof(RaftGroup<,>));
    }

    /// <summary>
    /// Lets <see cref="RaftClient"/> and <see cref="IRaftGroup{TCommand, TResult}"/> of one of several groups be injected, by the
    /// group's name: <c>[FromKeyedServices("ledger")] IRaftGroup&lt;Transfer, Receipt&gt; ledger</c>.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="group">The group's name.</param>
    public static IServiceCollection AddRaftClient(this IServiceCollection services, string group)
    {
        LastingActorSystem.AddTo(services);
        services.AddKeyedSingleton(group, (provider, _) => HostedClients.Of(provider).Named(provider, group));
        return services.AddKeyedSingleton(typeof(IRaftGroup<,>), group, typeof(NamedRaftGroup<,>));
    }

    /// <summary>
    /// Runs this server of a group in an actor system of its own as long as the host runs. The system has the name and the
    /// address that <c>raft.servers</c> gives this server. Use it where the application's actor system may end before its process
    /// does: Akka.Cluster ends the systems of members that it downs, and the group must outlive that. It starts before all hosted
    /// services, and ends after them. It also lets <see cref="RaftClient"/> and <see cref="IRaftGroup{TCommand, TResult}"/> be
    /// injected.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="config">
    /// The settings that <see cref="WithRaft(AkkaConfigurationBuilder, Config, Func{IStateMachine}, ChangeFeed?)"/> takes, and
    /// <c>akka.remote</c> for where it listens if that is not what <c>raft.servers</c> says.
    /// </param>
    /// <param name="stateMachine">Makes a state machine without any state; called again after each restart of the node.</param>
    /// <param name="changes">The feed of the state machine's changes, for watchers; null: changes cannot be watched.</param>
    /// <remarks>
    /// The host does not start if the settings do not fit together, or if the storage cannot be opened. Akka.Hosting stops a host
    /// whose actor system has ended. If the server is to outlive that too, give it a host of its own.
    /// </remarks>
    public static IServiceCollection AddRaftServer(
        this IServiceCollection services, Config config, Func<IStateMachine> stateMachine, ChangeFeed? changes = null)
    {
        var server = OwnSystemServer.AddTo(services, (_, logging) => OwnSystemServer.Start(
            LastingActorSystem.Settings.WithFallback(config),
            [new(RaftSettings.Create(config), stateMachine, changes)],
            logging));
        services.AddSingleton(provider => server(provider).Clients.Values.Single());
        return services.AddSingleton(typeof(IRaftGroup<,>), typeof(RaftGroup<,>));
    }

    internal static AkkaConfigurationBuilder Start(
        AkkaConfigurationBuilder builder,
        Config config,
        RaftSettings settings,
        bool isUnnamed,
        Func<IStateMachine> stateMachine,
        ChangeFeed? changes)
    {
        var storage = RaftStorage.Open(config, settings.Group);
        storage.AddTo(builder.Setups);
        builder.AddHocon(storage.Config, HoconAddMode.Prepend);
        builder.AddHocon(
            ListeningAddress.WhatIsOpenIn(builder.Configuration.Value, ListeningAddress.Of(settings)), HoconAddMode.Append);
        builder.AddHocon(RaftRemoting.Defaults, HoconAddMode.Append);
        builder.WithActors((system, registry) =>
        {
            storage.ReleaseWith(system);
            var server = RaftExtension.Get(system).Start(settings, stateMachine, changes);
            if (isUnnamed)
            {
                registry.Register<RaftNode>(server);
            }
        });
        return StartClient(builder, settings.Group, isUnnamed, system =>
            new RaftClientSettings { Group = settings.Group, Contacts = ListeningAddress.ContactsOf(system, settings) });
    }

    private static AkkaConfigurationBuilder StartClient(
        AkkaConfigurationBuilder builder, string group, bool isUnnamed, Func<ActorSystem, RaftClientSettings> settings)
    {
        builder.AddHocon(LastingActorSystem.Settings, HoconAddMode.Prepend);
        var clients = HostedClients.Of(builder);
        clients.Add(group, isUnnamed, settings);
        return builder.WithActors((system, registry) =>
        {
            var client = clients.Start(system, group);
            if (isUnnamed)
            {
                registry.Register<RaftClient>(client.Actor);
            }
        });
    }
}
