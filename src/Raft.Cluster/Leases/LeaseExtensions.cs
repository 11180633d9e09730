using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Raft.Cluster.Leases;

/// <summary>Akka leases in a host that uses Akka.Hosting.</summary>
public static class LeaseExtensions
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
}
