using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;
using Akka.Coordination;
using Akka.Event;
using Raft.Locks;

namespace Raft.AkkaCluster.Leases;

/// <summary>
/// Decides the split brain resolver's requests for its lease. Nothing is held: the lock group records which members a side has
/// downed, and denies those members from then on. A held lease would also deny the next leader of the surviving side, and would
/// admit the other side once it had expired.
/// </summary>
internal sealed class DowningArbiter(Func<ClusterSide> currentSide, Func<CoordinationClient> client, ILoggingAdapter logger)
{
    public static readonly TimeSpan RecordTimeout = TimeSpan.FromSeconds(3);

    private ClusterSide? _decidedFor;

    /// <summary>Returns an arbiter if a lease belongs to the split brain resolver; otherwise null.</summary>
    public static DowningArbiter? CreateFor(LeaseSettings lease, ActorSystem system, Func<CoordinationClient> client)
    {
        var config = system.Settings.Config;
        if (config.GetString("akka.cluster.split-brain-resolver.active-strategy") != SplitBrainResolverSettings.LeaseMajorityName)
        {
            return null;
        }

        var resolver = new SplitBrainResolverSettings(config).LeaseMajoritySettings;
        return lease.LeaseName == resolver.SafeLeaseName(system.Name)
            ? new(() => ClusterSide.Of(Cluster.Get(system), resolver.Role), client, system.Log)
            : null;
    }

    /// <summary>
    /// Records the view on which the resolver has just decided. A minority asks only seconds later, when the view may have
    /// changed.
    /// </summary>
    public void OnDecided() => _decidedFor = currentSide();

    /// <summary>Returns whether this member's side may down the others.</summary>
    /// <exception cref="RaftRequestException">The lock group had to decide, and did not respond.</exception>
    public async Task<bool> MaySurviveAsync()
    {
        var side = Interlocked.Exchange(ref _decidedFor, null) ?? currentSide();
        return side.DecideLocally() switch
        {
            true => await SurviveUnlessDownedAsync(side).ConfigureAwait(false),
            false => false,
            null => await TryDownAsync(side).ConfigureAwait(false),
        };
    }

    private Task<bool> TryDownAsync(ClusterSide side) =>
        client().TryDownAsync(side.Self, [.. side.Others.Select(static member => member.Id)]);

    // The group still records the decision if it can. Two members that were downed one by one while they were paused could
    // otherwise resume as a side of their own.
    private async Task<bool> SurviveUnlessDownedAsync(ClusterSide side)
    {
        try
        {
            return await TryDownAsync(side).WaitAsync(RecordTimeout, client().Time).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            logger.Warning("{Member} failed to record a downed member in the lock group: {Reason}", side.Self, failure.Message);
            return true;
        }
    }
}
