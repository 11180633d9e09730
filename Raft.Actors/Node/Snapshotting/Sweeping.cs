using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>Has the keeper remove every snapshot that is neither kept, nor under way, nor sent, nor copied.</summary>
internal sealed class Sweeping(NodeState state, Outbox outbox, KeptSnapshots kept, LocalSnapshots snapshots, Exports exports)
{
    // The last sweep: the highest number that it looked at, and the snapshots that it spared.
    private long _highest;
    private ImmutableArray<StoredSnapshot> _named;
    private long[] _inUse = [];

    /// <summary>Sweeps where a snapshot has gone out of use since the last sweep.</summary>
    /// <param name="followers">This server's followers; none where it does not lead.</param>
    public void SweepIfDue(ImmutableArray<FollowerActors> followers)
    {
        // Until this life has written, a write that the life before was told had failed may yet be made (docs/testing.md), and
        // say of a snapshot that it is complete.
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
