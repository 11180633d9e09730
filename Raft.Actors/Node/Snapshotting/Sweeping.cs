using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>
/// Deletes, through the snapshotter, every snapshot that is not retained, in progress, being sent or being exported.
/// </summary>
internal sealed class Sweeping(NodeState state, Outbox outbox, KeptSnapshots kept, LocalSnapshots snapshots, Exports exports)
{
    // The state at the last sweep: the highest snapshot number that it covered, and the snapshots that it kept.
    private long _highest;
    private ImmutableArray<StoredSnapshot> _named;
    private long[] _inUse = [];

    /// <summary>Sweeps the store if a snapshot has become unused since the last sweep.</summary>
    /// <param name="followers">This server's followers; empty if it is not the leader.</param>
    public void SweepIfDue(ImmutableArray<FollowerActors> followers)
    {
        // Until this incarnation has written to the journal, a write that was reported as failed to the previous one may
        // still succeed (docs/testing.md) and record a snapshot as complete.
        if (state.Journal.HasWritten && IsDue(followers))
        {
            (_highest, _named, _inUse) = (kept.HighestNumber, kept.Named, [.. InUse(followers)]);
            outbox.Tell(kept.Keeper, new SweepSnapshots([.. _named.Select(static named => named.Number), .. _inUse], _highest));
        }
    }

    private bool IsDue(ImmutableArray<FollowerActors> followers)
    {
        var highestEnded = kept.HighestNumber - (snapshots.UnderWay is null ? 0 : 1);
        if (_named != kept.Named || highestEnded > _highest)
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

        if (snapshots.UnderWay is { } underWay)
        {
            yield return underWay.Number;
        }

        foreach (var number in exports.Numbers)
        {
            yield return number;
        }
    }
}
