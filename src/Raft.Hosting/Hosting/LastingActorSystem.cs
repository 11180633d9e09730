using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Raft.Hosting;

/// <summary>
/// Replaces Akka.Hosting's service where the servers run in the application's actor system, so that this system ends only after
/// all hosted services. A host stops its services in the reverse order of their registration, so Akka.Hosting's own would end
/// it before a worker that was registered earlier and still needs the group.
/// </summary>
internal sealed class LastingActorSystem(
    AkkaConfigurationBuilder builder,
    IServiceProvider provider,
    ILogger<AkkaHostedService> logger,
    IHostApplicationLifetime? lifetime = null)
    : AkkaHostedService(builder, provider, logger, lifetime)
{
    private bool _outlivesServices;

    /// <summary>Works whether <c>AddAkka</c> was called before or will be called later. Idempotent.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton(static provider => ActivatorUtilities.CreateInstance<LastingActorSystem>(provider));

        // AddAkka adds its service unless one of that type is registered, and this factory declares that type.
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
    }

    /// <summary>Leaves the shutdown to the caller. Without this call, as after a failed start, it stops as usual.</summary>
    public void OutliveServices() => _outlivesServices = true;

    public override Task StopAsync(CancellationToken cancellationToken) =>
        _outlivesServices ? Task.CompletedTask : base.StopAsync(cancellationToken);
}
