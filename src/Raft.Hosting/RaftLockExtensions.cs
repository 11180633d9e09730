using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting.Elections;
using Raft.Locks;
using Raft.Locks.Messages;

namespace Raft.Hosting;

/// <summary>Adds distributed locks to a <see cref="RaftBuilder"/>, and gets their client from its runtime.</summary>
public static class RaftLockExtensions
{
    internal const string DefaultGroup = "locks";

    /// <summary>
    /// Adds distributed locks, leader elections, semaphores and counters (docs/guide/locks.md). Inject
    /// <see cref="CoordinationClient"/> to use them. After the host has stopped its services and its actor system, the client
    /// releases any locks that the process still holds.
    /// </summary>
    /// <param name="raft">The builder.</param>
    /// <param name="group">The group that stores the locks. This method adds the group.</param>
    /// <param name="settings">
    /// The time to live and the timeouts of this process's locks; <see langword="null"/> for the defaults.
    /// </param>
    /// <exception cref="ArgumentException">The group's name is invalid or already in use.</exception>
    /// <exception cref="InvalidOperationException">This method was already called on this builder.</exception>
    public static RaftBuilder AddLocks(this RaftBuilder raft, string group = DefaultGroup, CoordinationSettings? settings = null)
    {
        ArgumentNullException.ThrowIfNull(raft);
        if (raft.Locks is { } implied && raft.AreLocksImplied && implied.Group == group)
        {
            raft.Locks = (group, settings?.Validate());
            raft.AreLocksImplied = false;
            return raft;
        }

        if (raft.Locks is { } existing)
        {
            throw new InvalidOperationException(
                $"Locks were already added, in group '{existing.Group}'; call AddLocks only once"
                + (raft.AreLocksImplied ? ", and before AddElectedService." : "."));
        }

        raft.Add(GroupDefinition.BuiltIn(nameof(AddLocks), group, static feed => new Coordinator(feed), isWatched: true), []);
        raft.Locks = (group, settings?.Validate());
        raft.Services?.AddSingleton(static provider => provider.GetRequiredService<RaftRuntime>().Locks);
        return raft;
    }

    /// <summary>
    /// Adds a background service that runs in one process at a time: the one that holds a lock (docs/guide/locks.md, Run a
    /// service in one process). It calls <see cref="AddLocks"/> unless you do.
    /// </summary>
    /// <typeparam name="TService">The service. Each run gets a new instance, in a scope of its own.</typeparam>
    /// <param name="raft">The builder.</param>
    /// <param name="name">
    /// The name of the lock, 1 to 256 characters. Keep it in later releases, or both would run the service during a deploy.
    /// </param>
    /// <exception cref="ArgumentException">The name is invalid, or another service has it.</exception>
    /// <exception cref="InvalidOperationException">The builder was not created by <c>AddRaft</c>.</exception>
    public static RaftBuilder AddElectedService<TService>(this RaftBuilder raft, string name)
        where TService : class, IElectedService
    {
        ArgumentNullException.ThrowIfNull(raft);
        ArgumentNullException.ThrowIfNull(name);
        var services = raft.RequireServices(nameof(AddElectedService));
        var maxLength = new CoordinationLimits().NameLength;
        if (name.Length == 0 || name.Length > maxLength)
        {
            throw new ArgumentException($"The name has {name.Length} characters; use 1 to {maxLength}.", nameof(name));
        }

        if (services.Any(service => service.ServiceType == typeof(ElectedServiceRunner) && name.Equals(service.ServiceKey)))
        {
            throw new ArgumentException($"An elected service '{name}' was already added; pass another name.", nameof(name));
        }

        if (raft.Locks is null)
        {
            raft.AddLocks().AreLocksImplied = true;
        }

        services.TryAddTransient<TService>();
        services.AddKeyedSingleton(name, (provider, _) => new ElectedServiceRunner(
            name, typeof(TService), provider.GetRequiredService<CoordinationClient>(),
            provider.GetRequiredService<IServiceScopeFactory>(), provider.GetRequiredService<ILogger<TService>>(),
            provider.GetRequiredService<RaftRuntime>().HostStopping));
        services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<ElectedServiceRunner>(name));
        services.AddHealthChecks().Add(new HealthCheckRegistration(
            $"raft-service-{name}", provider => provider.GetRequiredKeyedService<ElectedServiceRunner>(name), null, null));
        return raft;
    }

    extension(RaftRuntime runtime)
    {
        /// <summary>This process's client for the locks that <c>AddLocks</c> added. It stops with the runtime.</summary>
        /// <exception cref="InvalidOperationException"><c>AddLocks</c> was not called on the builder.</exception>
        public CoordinationClient Locks => runtime.LockClient;
    }
}
