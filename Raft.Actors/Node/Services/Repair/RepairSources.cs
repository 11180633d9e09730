using Akka.Event;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Services.Repair;

/// <summary>
/// Decides on the leader whose state may replace another's, so that no damaged state is copied, and the only correct one is
/// neither overwritten nor removed (docs/internals/integrity.md).
/// </summary>
internal sealed class RepairSources(NodeState state, NodeOutput output, ReplicaIntegrity integrity, Followers followers)
{
    /// <inheritdoc cref="IMemberPolicy.MaySendSnapshot"/>
    public bool MaySendSnapshot(FollowerActors follower)
    {
        var isolatedAt = follower.Report?.IsolatedAt;

        // A leader whose state is damaged verifies what it sends, so it may still catch up a lagging follower. It does not
        // try to repair another replica, because that transfer would probably fail halfway.
        var maySend = !integrity.IsIsolated && (integrity.IsTrusted || isolatedAt is null);
        follower.IsSnapshotWithheld = IsWithheld(follower);
        return maySend && !follower.IsSnapshotWithheld;
    }

    /// <inheritdoc cref="IMemberPolicy.CheckRemoval"/>
    public string? CheckRemoval(ServerId removed, Configuration next)
    {
        var isChosen = integrity.Check is { } check && check.Source == removed && integrity.Dispute?.Index < check.Index;
        return isChosen || (HasState(removed) && next.Voters.All(voter => !HasState(voter) || LacksSnapshotSource(voter)))
            ? $"server {removed} has the only state from which the other voters can be repaired; wait until they are"
            : null;

        bool HasState(ServerId voter) =>
            (voter == state.Self ? integrity.Report : followers.Find(voter)?.Report)?.IsolatedAt is null
            && integrity.LastCheck?.Replicas.Any(
                replica => replica.ServerId == voter && replica.Outcome == ReplicaOutcome.Outvoted) != true;
    }

    /// <inheritdoc cref="IMemberPolicy.CanCatchUp"/>
    /// <remarks>
    /// During a dispute, a voter that lags may be denied the snapshot that it needs. A quorum that depended on it could commit
    /// nothing, not even the check that ends the dispute.
    /// </remarks>
    public bool CanCatchUp(ServerId voter) =>
        !LacksSnapshotSource(voter)
        && (followers.Find(voter) is not { } follower
            || followers.MatchIndexOf(follower) >= state.CommitIndex
            || !integrity.IsDisputedBy(voter, followers.JournalOf(follower)));

    // A leader whose own state awaits a repair has no snapshot to send.
    private bool LacksSnapshotSource(ServerId voter) =>
        !integrity.IsTrusted && followers.Find(voter) is { } follower && followers.MatchIndexOf(follower) < state.Log.BaseIndex;

    private bool IsWithheld(FollowerActors follower)
    {
        // A follower that still replicates the log asks for a snapshot only if it has no usable state.
        var isWithheld = !(follower.Progress?.MatchIndex >= state.Log.BaseIndex)
            && integrity.IsDisputedBy(follower.Server.Id, followers.JournalOf(follower));
        if (isWithheld && output.ShouldLog(follower.Server.Id, nameof(IsWithheld)))
        {
            output.Logger.Warning(
                "{Server} withheld its snapshot from {Follower}, whose state may be the only correct one: {Dispute}",
                state.Name,
                follower.Server.Id,
                integrity.Dispute!.Summary);
        }

        return isWithheld;
    }
}
