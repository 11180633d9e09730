using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Raft.Hosting;

/// <summary>
/// Runs the host's actor system as Akka.Hosting does, but ends it only when all hosted services have stopped. Until then they may
/// need the group: to write what is left, or to give a lock back. A host stops its services in the reverse order of their
/// registration, so Akka.Hosting's own service ends the system before whatever was registered earlier, such as the worker of
/// <c>dotnet new worker</c>.
/// </summary>
internal sealed class LastingActorSystem(
    AkkaConfigurationBuilder builder,
    IServiceProvider provider,
    ILogger<AkkaHostedService> logger,
    IHostApplicationLifetime? lifetime)
    : AkkaHostedService(builder, provider, logger, lifetime)
{
    private bool _outlivesServices;

    /// <summary>
    /// For every actor system that a host ends. Akka.NET would otherwise begin its end on SIGTERM by itself, beside the host:
    /// services would lose the group while they still work.
    /// </summary>
    public static Config Settings { get; } = "akka.coordinated-shutdown.run-by-clr-shutdown-hook = off";

    /// <summary>Takes the place of Akka.Hosting's service, whether <c>AddAkka</c> was called already or will be.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(LastingActorSystem)))
        {
            return;
        }

        services.AddSingleton(Create);

        // AddAkka adds its service unless there is one of that type, which is what the factory says that it makes.
        var lasting = ServiceDescriptor.Singleton<IHostedService, AkkaHostedService>(
            static provider => provider.GetRequiredService<LastingActorSystem>());
        if (services.FirstOrDefault(static service =>
            !service.IsKeyedService && service.ImplementationType == typeof(AkkaHostedService)) is { } known)
        {
            services[services.IndexOf(known)] = lasting;
        }
        else
        {
            services.TryAddEnumerable(lasting);
        }

        // The first is the last to be told of the end: services of other packages give locks back when they are told.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService, End>());
    }

    /// <summary>Here it is the system's end only where nobody tells of a later one: after a failed start, or in an old
    /// host.</summary>
    public override Task StopAsync(CancellationToken cancellationToken) =>
        _outlivesServices ? Task.CompletedTask : base.StopAsync(cancellationToken);

    /// <summary>Ends the system, once; a second call waits for that end too.</summary>
    public Task EndAsync() => base.StopAsync(CancellationToken.None);

    private static LastingActorSystem Create(IServiceProvider provider) => new(
        provider.GetService<AkkaConfigurationBuilder>() ?? throw new InvalidOperationException(
            "AddRaftClient() needs an actor system: call AddAkka(…) too. With AddRaftServer(…) a client is there without it."),
        provider,
        provider.GetRequiredService<ILogger<AkkaHostedService>>(),
        provider.GetService<IHostApplicationLifetime>());

    /// <summary>Hears when all services have stopped.</summary>
    private sealed class End(LastingActorSystem system) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken)
        {
            system._outlivesServices = true;
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => system.EndAsync();
    }
}
