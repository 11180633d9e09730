using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>Deletes, through the snapshotter, every snapshot that is not retained, in progress or being sent.</summary>
internal sealed class SnapshotCleaner(
    NodeState state, NodeOutput output, RetainedSnapshots retained, SnapshotCoordinator snapshots)
{
    // The state at the last sweep: the highest snapshot number that it covered, and the snapshots that it kept.
    private long _highest;
    private ImmutableArray<StoredSnapshot> _recorded;
    private long[] _inUse = [];

    /// <summary>
    /// Deletes the unused snapshots from the store, if any snapshot has become unused since the last sweep.
    /// </summary>
    /// <param name="followers">This server's followers; empty if it is not the leader.</param>
    public void SweepIfDue(ImmutableArray<FollowerActors> followers)
    {
        // Wait until this incarnation has written to the journal. Until then, a write that was reported as failed to the
        // previous incarnation may still succeed (docs/internals/simulation.md) and record a snapshot as complete.
        if (state.Journal.HasWritten && IsDue(followers))
        {
            _inUse = [.. InUse(followers)];
            _highest = retained.HighestNumber;
            _recorded = retained.Recorded;
            output.Tell(
                retained.Snapshotter,
                new SweepSnapshots([.. _recorded.Select(static recorded => recorded.Number), .. _inUse], _highest));
        }
    }

    private bool IsDue(ImmutableArray<FollowerActors> followers)
    {
        var highestEnded = retained.HighestNumber - (snapshots.Pending is null ? 0 : 1);
        if (_recorded != retained.Recorded || highestEnded > _highest)
        {
            return true;
        }

        foreach (var number in _inUse)
        {
            if (!InUse(followers).Contains(number))
            {
                return true;
            }
        }

        return false;
    }

    private IEnumerable<long> InUse(ImmutableArray<FollowerActors> followers)
    {
        foreach (var follower in followers)
        {
            if (follower.Transfer is { } transfer)
            {
                yield return transfer.Snapshot.Number;
            }
        }

        if (snapshots.Pending is { } pending)
        {
            yield return pending.Number;
        }
    }
}
