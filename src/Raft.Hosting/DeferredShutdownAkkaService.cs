using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Raft.Hosting;

/// <summary>
/// Replaces Akka.Hosting's hosted service when the servers run in the application's actor system, so that the system
/// terminates only after all hosted services have stopped. A host stops services in reverse registration order, so
/// Akka.Hosting's own service would terminate the system before an earlier-registered worker that still needs the group.
/// </summary>
internal sealed class DeferredShutdownAkkaService(
    AkkaConfigurationBuilder builder,
    IServiceProvider provider,
    ILogger<AkkaHostedService> logger,
    IHostApplicationLifetime? lifetime = null)
    : AkkaHostedService(builder, provider, logger, lifetime)
{
    private bool _isShutdownDeferred;

    /// <summary>Registers this service, whether <c>AddAkka</c> is called before or afterwards. Idempotent.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton(static provider => ActivatorUtilities.CreateInstance<DeferredShutdownAkkaService>(provider));

        // AddAkka adds its service unless one of that type is registered, and this factory declares that type.
        var replacement = ServiceDescriptor.Singleton<IHostedService, AkkaHostedService>(
            static provider => provider.GetRequiredService<DeferredShutdownAkkaService>());
        if (services.FirstOrDefault(static service =>
            !service.IsKeyedService && service.ImplementationType == typeof(AkkaHostedService)) is { } existing)
        {
            services[services.IndexOf(existing)] = replacement;
        }
        else
        {
            services.TryAddEnumerable(replacement);
        }
    }

    /// <summary>
    /// Makes the caller responsible for shutting down the actor system. Without this call, for example after a failed start,
    /// the service stops it as usual.
    /// </summary>
    public void DeferShutdown() => _isShutdownDeferred = true;

    public override Task StopAsync(CancellationToken cancellationToken) =>
        _isShutdownDeferred ? Task.CompletedTask : base.StopAsync(cancellationToken);
}
