using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Services.Transfers;

/// <summary>Ranks the voters as successors of this leader, by what their heartbeat responses report.</summary>
internal sealed class SuccessorRanking(
    NodeState state, LocalHealth health, LeaderState leadership, Followers followers, FollowerMonitor monitor)
{
    /// <inheritdoc cref="IMemberPolicy.FindUnfitness"/>
    public string? FindUnfitness(ServerId to)
    {
        if (followers.Find(to)?.Report?.IsolatedAt is not null)
        {
            return $"server {to} is isolated: {followers.Find(to)!.NotServing}";
        }

        if (followers.Find(to) is { } follower && HasWorseRelease(follower))
        {
            return $"the release of server {to} cannot read the state; see 'raftctl status', and roll it back";
        }

        if (followers.Find(to)?.State is { Release.IsChecking: true, Lagging: { } lag } && health.Release.IsSettled)
        {
            return $"server {to} has not finished its data check ({lag}); wait until it is ready";
        }

        return null;
    }

    /// <summary>Returns the best successor among the other voters; none if none of them responds and serves.</summary>
    public ServerId SelectTarget() => SelectTargetFrom(followers.Members);

    public static bool IsUndamaged(FollowerActors follower) => follower.Report?.IsDamaged != true;

    private static long FindingsOf(FollowerActors follower) => follower.State?.Release?.Findings ?? 0;

    // While this server still checks, a follower of the same build has only found sooner what it will find too.
    private bool HasWorseRelease(FollowerActors follower) => FindingsOf(follower) > health.Release.Fitness?.Findings
        && (health.Release.CheckingReason is null || follower.Report?.Build != state.Identity.Build);

    // A new build that wins an election before its check has ended cannot use its indexes yet.
    public bool HasBetterRelease(FollowerActors follower) =>
        follower.State?.Release is { IsChecking: false } release
        && (release.Findings < health.Release.Fitness?.Findings || health.Release.CheckingReason is not null)
        && IsHealthy(follower);

    // The first of equally good candidates wins.
    public ServerId SelectTargetFrom(IEnumerable<FollowerActors> candidates) =>
        candidates.Where(IsCandidate).MaxBy(RankOf)?.Server.Id ?? default;

    // The most important criterion comes first. A follower that has stored everything may still need minutes to apply it.
    private (bool, long, bool, bool, bool, bool, bool, int, long, long) RankOf(FollowerActors follower) => (
        IsHealthy(follower),
        -FindingsOf(follower),
        IsUndamaged(follower),
        follower.State?.Lagging is null,
        follower.Progress?.State == ProgressState.Replicate,
        ReachesQuorum(follower, isLeaderStaying: false),
        !IsMuchSlower(follower),
        follower.State?.LeaderPriority ?? 0,
        follower.State?.LastApplied ?? 0,
        follower.Progress?.MatchIndex ?? 0);

    private bool IsCandidate(FollowerActors follower) =>
        state.Configuration.IsVoter(follower.Server.Id, follower.KnownJournal)
        && follower.NotServing is null
        && leadership.Lease.HasRecentContact(
            follower.Server.Id, hasAcknowledged: follower.Progress?.MatchIndex > 0, state.Now, state.Settings.LeaderLeaseTimeout);

    public bool IsHealthy(FollowerActors follower) => IsCandidate(follower) && monitor.FindProblem(follower) is null
        && IsUndamaged(follower) && follower.LowDisk is null && ReachesQuorum(follower, isLeaderStaying: true)
        && !HasWorseRelease(follower);

    public bool IsMuchSlower(FollowerActors follower) => follower.State?.Pace.IsMuchSlowerThan(health.StateMachine.Pace) == true;

    private bool ReachesQuorum(FollowerActors follower, bool isLeaderStaying)
    {
        var missing = (follower.State?.UnreachablePeers ?? 0) + (isLeaderStaying ? 0 : 1);
        return state.Configuration.Voters.Length - missing >= state.Configuration.QuorumSize;
    }
}
