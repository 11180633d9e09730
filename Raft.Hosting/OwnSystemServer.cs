using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting.Logging;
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

/// <summary>
/// A server in an actor system of its own, and a client beside it. It starts with the host, or earlier if a service asks for the
/// client, and ends when all hosted services have stopped.
/// </summary>
internal sealed class OwnSystemServer : IHostedLifecycleService
{
    private readonly Lazy<(ActorSystem System, RaftClient Client)> _running;
    private readonly LastingActorSystem? _application;

    /// <param name="config">The configuration of the system and the server.</param>
    /// <param name="stateMachine">Makes a state machine.</param>
    /// <param name="changes">The feed of its changes.</param>
    /// <param name="loggers">Where the system logs.</param>
    /// <param name="application">The application's actor system. It may have leases of the group, and ends first.</param>
    public OwnSystemServer(
        Config config,
        Func<IStateMachine> stateMachine,
        ChangeFeed? changes,
        ILoggerFactory loggers,
        LastingActorSystem? application)
    {
        _application = application;
        _running = new(() => Start(
            LastingActorSystem.Settings.WithFallback(config), stateMachine, changes, loggers));
    }

    public RaftClient Client => _running.Value.Client;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = _running.Value;
        return Task.CompletedTask;
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (_application is not null)
        {
            await _application.EndAsync();
        }

        if (_running.IsValueCreated)
        {
            // Not cut short by the host's time: the phases of this end have limits of their own.
            await CoordinatedShutdown.Get(_running.Value.System).Run(CoordinatedShutdown.ClrExitReason.Instance);
        }
    }

    /// <summary>The setup of an actor system that logs to the host's loggers, if there are any.</summary>
    public static ActorSystemSetup SetupOf(Config config, ILoggerFactory? loggers) => loggers is null
        ? ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config))
        : BootstrapSetup.Create()
            .WithConfig(config.WithFallback($"akka.loggers = [\"{typeof(LoggerFactoryLogger).AssemblyQualifiedName}\"]"))
            .And(new LoggerFactorySetup(loggers));

    /// <summary>Starts an actor system with a server and a client. Without loggers it logs as its configuration says.</summary>
    public static (ActorSystem System, RaftClient Client) Start(
        Config config, Func<IStateMachine> stateMachine, ChangeFeed? changes, ILoggerFactory? loggers)
    {
        var settings = RaftSettings.Create(config);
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
        var storage = RaftStorage.Open(config);
        ActorSystem system;
        try
        {
            system = ActorSystem.Create(address?.System ?? "raft", storage.Apply(SetupOf(config, loggers)));
        }
        catch
        {
            storage.Dispose();
            throw;
        }

        storage.ReleaseWith(system);
        try
        {
            RaftExtension.Get(system).Start(settings, stateMachine, changes);
            var own = ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();
            var contacts = settings.InitialConfiguration.Servers.Select(static server => server.Address).Prepend(own).Distinct();
            return (
                system, RaftClient.Start(system, new RaftClientSettings { Group = settings.Group, Contacts = [.. contacts] }));
        }
        catch
        {
            // The next attempt needs the port and the files.
            system.Terminate().Wait();
            throw;
        }
    }
}
