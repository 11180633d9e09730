using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Raft.Actors.Transport.Tls;
using Raft.Collections;
using Raft.Collections.Client;
using Raft.Hosting.Dictionaries;

namespace Raft.Hosting;

/// <summary>The service registrations of <c>AddRaft</c>. Each one delegates to the <see cref="RaftRuntime"/>.</summary>
internal static class RaftServices
{
    public static RaftBuilder GetOrAddBuilder(this IServiceCollection services)
    {
        if (services.FirstOrDefault(static service => service.ServiceType == typeof(RaftBuilder)) is { } existing)
        {
            return (RaftBuilder)existing.ImplementationInstance!;
        }

        var builder = new RaftBuilder(services);
        services.AddSingleton(builder).AddSingleton(provider => new HostedRuntime(builder, provider));
        services.AddSingleton(static provider => provider.GetRequiredService<HostedRuntime>().Runtime);
        services.TryAddSingleton(static provider => DefaultClient(provider.GetRequiredService<RaftRuntime>()));
        services.TryAddSingleton(static provider => provider.GetRequiredService<RaftRuntime>().Backups);
        services.TryAddSingleton(static provider => provider.GetRequiredService<RaftRuntime>().Archive);
        services.TryAddSingleton<IRaftGroup>(static provider => provider.GetRequiredService<RaftClient>());

        // Register Raft as the first hosted service, so that it is created and started first, and stopped last.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(GetConfiguredRuntime));
        services.AddRaftHealthChecks(builder);
        services.ConfigureActorSystemBeforeCreation();

        // These OpenTelemetry registrations have no effect unless the application enables OpenTelemetry.
        services.ConfigureOpenTelemetryMeterProvider(
            static metrics => metrics.AddMeter(RaftTelemetry.MeterName, CertificateMeter.Name));
        services.ConfigureOpenTelemetryTracerProvider(static traces => traces.AddSource(RaftTelemetry.ActivitySourceName));
        return builder;
    }

    public static void AddGroupClients(this IServiceCollection services, string group)
    {
        services.TryAddKeyedSingleton(group, (provider, _) => provider.GetRequiredService<RaftRuntime>().GetClient(group));
        services.TryAddKeyedSingleton<IRaftGroup>(group, (provider, _) => provider.GetRequiredKeyedService<RaftClient>(group));
    }

    public static void AddUnkeyedDictionary<TKey, TValue>(this IServiceCollection services, string name)
        where TKey : notnull
        where TValue : notnull
    {
        services.AddSingleton(new DictionaryName<TKey, TValue>(name)).TryAddSingleton(static provider =>
        {
            var names = provider.GetServices<DictionaryName<TKey, TValue>>()
                .Select(static registration => registration.Value)
                .Distinct()
                .ToArray();
            return names is [var only]
                ? provider.GetRequiredKeyedService<IReplicatedDictionary<TKey, TValue>>(only)
                : throw new InvalidOperationException(
                    $"The dictionaries {string.Join(", ", names)} have the same types; select one with "
                    + $"[FromKeyedServices(\"{names[0]}\")].");
        });
    }

    /// <summary>Prepares ASP.NET Core's middleware for replicated rate limiters, if the application has their package.</summary>
    public static void AddRateLimitSupport(this IServiceCollection services)
    {
        if (Type.GetType("Raft.AspNetCore.RateLimiting.AsyncAcquisition, Raft.AspNetCore") is { } setup)
        {
            services.TryAddEnumerable(ServiceDescriptor.Singleton(setup.GetInterfaces().Single(), setup));
        }
    }

    /// <summary>
    /// Adds a hosted service that passes a copy of a dictionary to a callback, initially and after each change.
    /// </summary>
    public static void AddDictionaryFollower(
        this IServiceCollection services,
        string name,
        string group,
        bool delaysStart,
        Func<IServiceProvider, KeyValueCopy, CancellationToken, Task> changed)
    {
        if (services.GetOrAddBuilder().Tool is not null)
        {
            return;
        }

        if (delaysStart)
        {
            services.TryAddSingleton<HeldStart>();
            RescueMode.AddPolicy(services);
        }

        services.AddSingleton<IHostedService>(provider => new DictionaryWatchService(
            provider.GetRequiredKeyedService<RaftClient>(group),
            name,
            provider.GetRequiredService<RaftRuntime>().LocationOfDictionary(name),
            delaysStart,
            async stopping =>
                await RaftHealthCheck.FindPendingBootstrapAsync(provider.GetRequiredService<RaftRuntime>(), group, stopping)
                    is not null,
            stopping => provider.GetRequiredService<HeldStart>().AdmitOperatorAsync(name, group, stopping),
            stopping => provider.GetRequiredService<HeldStart>().RequireCurrentSettingsAsync(stopping),
            (copy, stopping) => changed(provider, copy, stopping),
            provider,
            provider.GetRequiredService<ILogger<DictionaryWatchService>>()));
    }

    private static HostedRuntime GetConfiguredRuntime(IServiceProvider provider) =>
        provider.GetRequiredService<HostedRuntime>().ConfigureHostedActorSystem();

    private static void AddRaftHealthChecks(this IServiceCollection services, RaftBuilder builder)
    {
        // Insert Raft's health check configuration first, because Akka.Hosting copies the checks from its builder only once,
        // and features add their checks to that builder.
        services.AddHealthChecks();
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<HealthCheckServiceOptions>>(provider =>
            new ConfigureOptions<HealthCheckServiceOptions>(options =>
            {
                var hosted = GetConfiguredRuntime(provider);
                foreach (var check in RaftHealthCheck.AllOf(builder))
                {
                    options.Registrations.Add(check.ToRegistration(() => hosted.Runtime));
                }
            })));
    }

    /// <summary>
    /// Ensures that an actor system is configured even if it is resolved before the host starts. This works only if
    /// <c>AddAkka</c> was called first.
    /// </summary>
    private static void ConfigureActorSystemBeforeCreation(this IServiceCollection services)
    {
        if (services.LastOrDefault(static service => !service.IsKeyedService && service.ServiceType == typeof(ActorSystem))
            is { ImplementationFactory: { } create } existing)
        {
            services[services.IndexOf(existing)] = ServiceDescriptor.Singleton(provider =>
            {
                GetConfiguredRuntime(provider);
                return (ActorSystem)create(provider);
            });
        }
    }

    private static RaftClient DefaultClient(RaftRuntime runtime) => runtime.GetClient(DefaultGroup(runtime));

    /// <summary>
    /// Chooses the group that is injected without a service key. It never falls back to the first of several, because
    /// reordering the builder's calls would then send commands to another group.
    /// </summary>
    private static string DefaultGroup(RaftRuntime runtime)
    {
        var all = runtime.Builder.Groups;
        var candidates = all.Where(group => group.IsCustom || !all.Any(static other => other.IsCustom)).ToList();
        var main = runtime.Settings.Config.GetString("raft.group", string.Empty);
        if (all.Any(group => group.Name == main))
        {
            return main;
        }

        // Under a design-time tool, the setting is not read, and no group receives commands.
        if (candidates.Count == 1 || runtime.Builder.Tool is not null)
        {
            return candidates[0].Name;
        }

        throw new InvalidOperationException(
            $"The host has several groups ({string.Join(", ", candidates.Select(static group => group.Name))}); select "
            + $"one with [FromKeyedServices(…)], or set {RuntimeSettings.SectionName}:Group to the default group.");
    }

    private sealed record DictionaryName<TKey, TValue>(string Value);
}
