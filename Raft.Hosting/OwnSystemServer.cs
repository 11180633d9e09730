using System.Collections.Immutable;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting.Logging;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Actors;
using Raft.Actors.Client;
using Raft.Actors.Remoting;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Storage;
using Raft.Actors.Watching;

namespace Raft.Hosting;

/// <summary>A server that is about to start.</summary>
internal sealed record PlannedServer(RaftSettings Settings, Func<IStateMachine> StateMachine, ChangeFeed? Changes)
{
    /// <summary>Runs before the storage is opened. Its result starts further actors beside the server.</summary>
    public Func<Config, Action<ActorSystem>>? Prepare { get; init; }
}

/// <summary>An actor system with servers, and a client beside each, by the groups' names.</summary>
internal sealed record RunningServers(ActorSystem System, ImmutableDictionary<string, RaftClient> Clients);

/// <summary>
/// Servers in an actor system of their own, and a client beside each. It starts with the host, or earlier if a service asks for a
/// client, and ends when all hosted services have stopped.
/// </summary>
/// <param name="start">Starts them.</param>
/// <param name="application">The application's actor system. It may have leases of a group, and ends first.</param>
internal sealed class OwnSystemServer(Func<RunningServers> start, LastingActorSystem? application)
    : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    /// <summary>The actor system's name, unless the server's address has another.</summary>
    public const string DefaultName = "raft";

    private readonly Lazy<RunningServers> _running = new(start);

    public RunningServers Running => _running.Value;

    /// <summary>Adds one to a host, and returns the way to it. A host may have several.</summary>
    public static Func<IServiceProvider, RunningServers> AddTo(
        IServiceCollection services, Func<IServiceProvider, RunningServers> start)
    {
        var key = new object();
        services.AddKeyedSingleton(
            key, (provider, _) => new OwnSystemServer(() => start(provider), provider.GetService<LastingActorSystem>()));
        services.AddSingleton(Find);
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(Find));
        return provider => Find(provider).Running;

        OwnSystemServer Find(IServiceProvider provider) => provider.GetRequiredKeyedService<OwnSystemServer>(key);
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = _running.Value;
        return Task.CompletedTask;
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => DisposeAsync().AsTask();

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>Stops the servers, once. A host whose start has failed is disposed without being stopped.</summary>
    public async ValueTask DisposeAsync()
    {
        if (application is not null)
        {
            await application.EndAsync().ConfigureAwait(false);
        }

        if (_running.IsValueCreated)
        {
            // Not cut short by the host's time: the phases of this end have limits of their own.
            await CoordinatedShutdown.Get(_running.Value.System).Run(CoordinatedShutdown.ClrExitReason.Instance)
                .ConfigureAwait(false);
        }
    }

    /// <summary>The setup of an actor system that logs to the host's loggers, if there are any.</summary>
    public static ActorSystemSetup SetupOf(Config config, ILoggerFactory? loggers) => loggers is null
        ? ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config))
        : BootstrapSetup.Create()
            .WithConfig(config.WithFallback($"akka.loggers = [\"{typeof(SparingLogger).AssemblyQualifiedName}\"]"))
            .And(new LoggerFactorySetup(loggers));

    /// <summary>Starts an actor system with servers and clients. Without loggers it logs as its configuration says.</summary>
    public static RunningServers Start(Config config, IReadOnlyList<PlannedServer> servers, ILoggerFactory? loggers)
    {
        var settings = servers[0].Settings;
        var address = ListeningAddress.Of(settings);
        if (address is null && !ListeningAddress.IsIn(config))
        {
            throw new RaftConfigurationException(
                $"raft.servers has no address of server '{settings.ServerId}' to listen at; "
                + "add it, or set akka.remote.dot-netty.tcp.hostname and .port");
        }

        config = config
            .WithFallback("akka.actor.provider = remote")
            .WithFallback(ListeningAddress.WhatIsOpenIn(config, address))
            .WithFallback(RaftRemoting.Defaults);
        var companions = servers.Select(server => server.Prepare?.Invoke(config)).ToList();
        var storage = RaftStorage.Open(config);
        ActorSystem system;
        try
        {
            system = ActorSystem.Create(address?.System ?? DefaultName, storage.Apply(SetupOf(config, loggers)));
        }
        catch
        {
            storage.Dispose();
            throw;
        }

        storage.ReleaseWith(system);
        try
        {
            var clients = ImmutableDictionary.CreateBuilder<string, RaftClient>();
            foreach (var (own, stateMachine, changes) in servers)
            {
                RaftExtension.Get(system).Start(own, stateMachine, changes);
                clients[own.Group] = RaftClient.Start(
                    system, new RaftClientSettings { Group = own.Group, Contacts = ListeningAddress.ContactsOf(system, own) });
            }

            companions.ForEach(begin => begin?.Invoke(system));
            return new RunningServers(system, clients.ToImmutable());
        }
        catch
        {
            // The next attempt needs the port and the files.
            system.Terminate().Wait();
            throw;
        }
    }
}
