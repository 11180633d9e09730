using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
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
internal sealed class OwnSystemServer : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    /// <summary>The actor system's name, unless the server's address has another.</summary>
    public const string DefaultName = "raft";

    private static readonly TimeSpan TerminationTimeout = TimeSpan.FromSeconds(30);

    private readonly IServiceProvider _provider;
    private readonly Setup _logging;
    private readonly Lazy<RunningServers> _running;

    // The application's actor system. It may have leases of a group, and ends first.
    private readonly LastingActorSystem? _application;

    private OwnSystemServer(IServiceProvider provider, Func<IServiceProvider, Setup, RunningServers> start)
    {
        (_provider, _logging, _application) = (provider, LoggingOf(provider), provider.GetService<LastingActorSystem>());
        _running = new(() => start(provider, _logging));
    }

    public RunningServers Running => _running.Value;

    /// <summary>Adds one to a host, and returns the way to it. A host may have several.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="start">Starts the servers. It gets the logging for <see cref="SetupOf"/>.</param>
    public static Func<IServiceProvider, RunningServers> AddTo(
        IServiceCollection services, Func<IServiceProvider, Setup, RunningServers> start)
    {
        var key = new object();
        services.AddKeyedSingleton(key, (provider, _) => new OwnSystemServer(provider, start));
        services.AddSingleton(Find);
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(Find));
        return provider => Find(provider).Running;

        OwnSystemServer Find(IServiceProvider provider) => provider.GetRequiredKeyedService<OwnSystemServer>(key);
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (_logging is ApplicationLog log)
        {
            _provider.GetRequiredService<AkkaConfigurationBuilder>().WithActors((system, _) => log.Connect(system));
        }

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
        if (_application is not null)
        {
            await _application.EndAsync().ConfigureAwait(false);
        }

        if (_running.IsValueCreated)
        {
            // Not cut short by the host's time: the phases of this end have limits of their own.
            await CoordinatedShutdown.Get(_running.Value.System).Run(CoordinatedShutdown.ClrExitReason.Instance)
                .ConfigureAwait(false);

            // The last phase gives up after its timeout, and the files are closed only when the system has terminated.
            try
            {
                await _running.Value.System.WhenTerminated.WaitAsync(TerminationTimeout).ConfigureAwait(false);
            }
            catch (TimeoutException late)
            {
                throw new TimeoutException(
                    $"The Raft servers failed to stop within {TerminationTimeout.TotalSeconds} s after their shutdown, so their "
                    + "files are still open. Look for a disk that hangs or a state machine that blocks.",
                    late);
            }
        }
    }

    /// <summary>Creates the setup of an actor system. Loggers that its configuration names take precedence.</summary>
    /// <param name="config">The system's configuration.</param>
    /// <param name="logging">A <see cref="LoggerFactorySetup"/>, an <see cref="ApplicationLog"/>, or null for Akka's default
    /// logger.</param>
    public static ActorSystemSetup SetupOf(Config config, Setup? logging)
    {
        var logger = logging is ApplicationLog ? typeof(ApplicationLog.Forwarder) : typeof(SparingLogger);
        var bootstrap = BootstrapSetup.Create();
        return logging is null
            ? ActorSystemSetup.Create(bootstrap.WithConfig(config))
            : ActorSystemSetup.Create(
                bootstrap.WithConfig(config.WithFallback($"akka.loggers = [\"{logger.AssemblyQualifiedName}\"]")), logging);
    }

    /// <summary>Starts an actor system with servers and clients. It logs as <see cref="SetupOf"/> says.</summary>
    public static RunningServers Start(Config config, IReadOnlyList<PlannedServer> servers, Setup? logging)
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
            system = ActorSystem.Create(address?.System ?? DefaultName, storage.Apply(SetupOf(config, logging)));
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

    /// <summary>Chooses the host's loggers, unless they discard everything and the application has an actor system.</summary>
    private static Setup LoggingOf(IServiceProvider provider)
    {
        // Another factory, such as Serilog's, writes without any registered provider.
        var loggers = provider.GetRequiredService<ILoggerFactory>();
        return loggers is LoggerFactory && !provider.GetServices<ILoggerProvider>().Any()
            && provider.GetService<IServiceProviderIsService>()?.IsService(typeof(AkkaConfigurationBuilder)) == true
                ? new ApplicationLog()
                : new LoggerFactorySetup(loggers);
    }
}
