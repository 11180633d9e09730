using Raft.Hosting;

namespace Raft.Cluster.Leases;

/// <summary>Adds Akka leases to a <see cref="RaftBuilder"/> (docs/coordination.md).</summary>
public static class LeaseExtensions
{
    /// <summary>
    /// Gives Akka.Hosting's actor system a lease for Cluster Singleton and Cluster Sharding, which the locks of
    /// <see cref="RaftBuilder.AddLocks"/> hold. It adds a health check (tag <c>ready</c>) that acquires and releases a lease, so
    /// that an unreachable group shows before the lease is needed.
    /// </summary>
    /// <param name="raft">The builder, which needs <c>AddLocks</c> too.</param>
    /// <param name="lease">The lease, which you also pass as <c>LeaseImplementation</c>; null: one with the defaults.</param>
    public static RaftBuilder AddAkkaLease(this RaftBuilder raft, RaftLeaseOption? lease = null)
    {
        ArgumentNullException.ThrowIfNull(raft);
        raft.Features.Add(new LeaseFeature(nameof(AddAkkaLease), lease ?? new RaftLeaseOption()));
        return raft;
    }

    /// <summary>
    /// Lets the locks of <see cref="RaftBuilder.AddLocks"/> decide which side of a network partition survives (Akka.Cluster's
    /// split brain strategy <c>lease-majority</c>). The other sides down themselves, as does a member that the cluster has
    /// removed while it was paused. For other timeouts, pass a <see cref="RaftLeaseOption"/> to Akka's
    /// <c>LeaseMajorityOption</c> instead.
    /// </summary>
    /// <param name="raft">The builder, which needs <c>AddLocks</c> too.</param>
    /// <param name="role">Only members with this role count for the majority; null: all.</param>
    public static RaftBuilder AddSplitBrainResolver(this RaftBuilder raft, string? role = null)
    {
        ArgumentNullException.ThrowIfNull(raft);
        raft.Features.Add(new SplitBrainResolverFeature(role));
        return raft;
    }
}
