using Raft.AkkaCluster.Leases;
using Raft.Locks;

namespace Raft.Hosting;

/// <summary>Extension methods that add Akka leases to a <see cref="RaftBuilder"/> (docs/guide/akka-leases.md).</summary>
public static class LeaseExtensions
{
    /// <summary>
    /// Adds an Akka lease for Cluster Singleton and Cluster Sharding to the Akka.Hosting actor system, backed by the lock
    /// group of <c>AddLocks</c>.
    /// </summary>
    /// <param name="raft">The builder, on which <c>AddLocks</c> must also be called.</param>
    /// <param name="lease">
    /// The lease options, which you also pass to Akka as <c>LeaseImplementation</c>; <see langword="null"/> for the defaults.
    /// </param>
    /// <returns>The same builder, for chaining.</returns>
    /// <remarks>
    /// It also adds a health check with the tag <c>ready</c> that acquires and releases a lease, so that an unreachable group
    /// is detected before the lease is needed.
    /// <para><c>ShardedDaemonProcess</c> gets this lease too, unless the HOCON names another one for it or for sharding.</para>
    /// </remarks>
    public static RaftBuilder AddAkkaLease(this RaftBuilder raft, RaftLeaseOption? lease = null)
    {
        ArgumentNullException.ThrowIfNull(raft);
        raft.Features.Add(new LeaseFeature(nameof(AddAkkaLease), lease ?? new RaftLeaseOption()));
        return raft;
    }

    /// <summary>
    /// Configures Akka.Cluster's split brain resolver with the <c>lease-majority</c> strategy, so that the lock group of
    /// <c>AddLocks</c> decides which side of a network partition survives.
    /// </summary>
    /// <param name="raft">The builder, on which <c>AddLocks</c> must also be called.</param>
    /// <param name="role">
    /// The cluster role whose members count toward the majority; <see langword="null"/> for all members.
    /// </param>
    /// <returns>The same builder, for chaining.</returns>
    /// <remarks>
    /// The loss of a single member is decided without the group, as Akka's default strategy decides it.
    /// The other sides down themselves, as does a member that the cluster removed while it was paused. To use other timeouts,
    /// pass a <see cref="RaftLeaseOption"/> to Akka's <c>LeaseMajorityOption</c> instead.
    /// </remarks>
    public static RaftBuilder AddSplitBrainResolver(this RaftBuilder raft, string? role = null)
    {
        ArgumentNullException.ThrowIfNull(raft);
        raft.Features.Add(new SplitBrainResolverFeature(role));
        return raft;
    }
}
