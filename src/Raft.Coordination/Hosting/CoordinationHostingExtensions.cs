using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Actors.Client;
using Raft.Coordination.Client;

namespace Raft.Coordination.Hosting;

/// <summary>Locks and leases in a host that uses Akka.Hosting.</summary>
public static class CoordinationHostingExtensions
{
    /// <summary>
    /// Adds a lease's settings, for Cluster Singleton and Cluster Sharding, and a health check that takes and releases a lease:
    /// it tells that the group is out of reach before the lease is needed.
    /// </summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="lease">The lease, which you also name as <c>LeaseImplementation</c>; null: one with the defaults.</param>
    public static AkkaConfigurationBuilder WithRaftLease(this AkkaConfigurationBuilder builder, RaftLeaseOption? lease = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        lease ??= new RaftLeaseOption();
        lease.Apply(builder);

        // The host ends the actor system. Akka.NET's own hook would do so on SIGTERM too, while services still work.
        builder.AddHocon("akka.coordinated-shutdown.run-by-clr-shutdown-hook = off", HoconAddMode.Prepend);
        var path = lease.ConfigPath;
        return builder.WithHealthCheck(
            $"raft-lease {path[(path.LastIndexOf('.') + 1)..]}",
            async (system, _, cancellation) =>
            {
                var own = ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();
                try
                {
                    var tried = LeaseProvider.Get(system).GetLease($"{own} {path} health", path, own);
                    var isHeld = await tried.Acquire().WaitAsync(cancellation).ConfigureAwait(false);
                    await tried.Release().WaitAsync(cancellation).ConfigureAwait(false);
                    return isHeld
                        ? HealthCheckResult.Healthy("The group gives leases")
                        : HealthCheckResult.Degraded($"Another process at {own} has this process's lease");
                }
                catch (LeaseException failure)
                {
                    return HealthCheckResult.Unhealthy(failure.Message, failure);
                }
            },
            HealthStatus.Unhealthy,
            ["raft", "ready"]);
    }

    /// <summary>
    /// Has Akka.Cluster's split brain resolver ask a Raft group which side of a partition survives (its strategy
    /// <c>lease-majority</c>). The side that gets the lease goes on; the others down themselves, as does a member that the others
    /// have gone on without, such as one that stood still for long.
    /// </summary>
    /// <param name="builder">The builder of the actor system, which needs Akka.Cluster.</param>
    /// <param name="lease">
    /// Names the group and its servers; null: this actor system's own. Its times do not count: the resolver's lease must last
    /// longer than the two sides may take to decide, one after the other. For times of your own, name a <see
    /// cref="RaftLeaseOption"/> in Akka's <c>LeaseMajorityOption</c>.
    /// </param>
    /// <param name="role">Only members with this role count for the majority; null: all.</param>
    public static AkkaConfigurationBuilder WithRaftSplitBrainResolver(
        this AkkaConfigurationBuilder builder, RaftLeaseOption? lease = null, string? role = null)
    {
        var own = new RaftLeaseOption("raft-split-brain-resolver")
        {
            Group = lease?.Group,
            Contacts = lease?.Contacts ?? [],
            TimeToLive = TimeSpan.FromMinutes(2),
            RenewalInterval = TimeSpan.FromSeconds(12),
            OperationTimeout = TimeSpan.FromSeconds(15),
        };
        return builder.WithRaftLease(own).AddHocon(
            $$"""
            akka.cluster {
              downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
              split-brain-resolver {
                active-strategy = lease-majority
                lease-majority { lease-implementation = "{{own.ConfigPath}}", role = "{{role}}" }
              }
            }
            """,
            HoconAddMode.Prepend)
            .WithActors(static (system, _) => system.ActorOf<QuarantineListener>("raft-quarantine-listener"));
    }

    /// <summary>
    /// Lets <see cref="CoordinationClient"/> be injected. It uses the injected <see cref="RaftClient"/>, or with a group's name
    /// the one of that group: see <c>AddRaftClient</c> and <c>AddRaftServer</c> of Raft.Hosting. When all services of the host
    /// have stopped, it gives back what is still held.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="group">The name of the group, or of a partitioned state; null: the only group.</param>
    /// <param name="settings">How this process holds what it acquires; null: the defaults.</param>
    public static IServiceCollection AddRaftCoordination(
        this IServiceCollection services, string? group = null, CoordinationSettings? settings = null)
    {
        services.AddSingleton(provider => new CoordinationService(() =>
            group is null ? new CoordinationClient(provider.GetRequiredService<RaftClient>(), settings)
            : provider.GetKeyedService<KeyedClients>(group) is { } slots ? new CoordinationClient(slots.For, settings)
            : new CoordinationClient(provider.GetRequiredKeyedService<RaftClient>(group), settings)));
        services.AddHostedService(static provider => provider.GetRequiredService<CoordinationService>());
        return services.AddSingleton(static provider => provider.GetRequiredService<CoordinationService>().Client);
    }
}
