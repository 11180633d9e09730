using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Raft.Hosting;

/// <summary>
/// Implements <c>raft.rescue</c>, with which a host starts only Raft and its HTTP endpoints. An application that reads its data
/// while it starts would otherwise never open the port through which that data is restored.
/// </summary>
internal static class RescueMode
{
    public const string Path = "raft.rescue";

    public const string WebServer = "Microsoft.AspNetCore.Hosting.GenericWebHostService";

    /// <summary>The policy that holds back the application's endpoints; null without the package that has MapRaft.</summary>
    public static Type? Policy => Type.GetType("Raft.AspNetCore.RescuePolicy, Raft.AspNetCore");

    /// <summary>Registers <see cref="Policy"/>, which does nothing while the application runs. Idempotent.</summary>
    public static void AddPolicy(IServiceCollection services)
    {
        if (Policy is { } policy)
        {
            services.TryAddEnumerable(ServiceDescriptor.Singleton(policy.BaseType!, policy));
        }
    }

    /// <summary>Replaces the host's services if the setting is on. Otherwise it changes nothing. Idempotent.</summary>
    public static void AddIfRequested(IServiceCollection services, RaftBuilder builder)
    {
        if (builder.IsRescue || builder.Tool is not null || !IsRequested(services, builder))
        {
            return;
        }

        builder.IsRescue = true;
        AddPolicy(services);

        // The host asks for this sequence. An explicit registration of it takes precedence over those of its elements, also over
        // later ones, so the application's services are not even constructed.
        services.AddSingleton<IEnumerable<IHostedService>>(provider =>
        [
            provider.GetRequiredService<HostedRuntime>().ConfigureHostedActorSystem(),
            .. services
                .Where(static service => service is { IsKeyedService: false, ImplementationType.FullName: WebServer })
                .Where(static _ => Policy is not null)
                .Select(service => (IHostedService)ActivatorUtilities.CreateInstance(provider, service.ImplementationType!)),
        ]);
    }

    /// <summary>Refuses a setting that has changed since <c>AddRaft</c>, or that <c>AddRaft</c> could not see.</summary>
    /// <exception cref="RaftConfigurationException">The host's services do not match the setting.</exception>
    public static RuntimeSettings RequireApplied(RuntimeSettings settings) => settings.IsRescue == settings.Builder.IsRescue
        ? settings
        : throw new RaftConfigurationException(
            "Raft:Rescue decides which services the host gets, so it must have its value when services.AddRaft(…) is called; "
            + "use the environment variable Raft__Rescue=true.");

    // The settings are validated later, when the services exist.
    private static bool IsRequested(IServiceCollection services, RaftBuilder builder)
    {
        var context = services.LastOrDefault(static service => service.ServiceType == typeof(HostBuilderContext));
        var configuration = (context?.ImplementationInstance as HostBuilderContext)?.Configuration;
        var value = configuration?[$"{RuntimeSettings.SectionName}:Rescue"] ?? builder.Hocon.GetString(Path, null);
        return value?.ToUpperInvariant() is "TRUE" or "ON";
    }
}
