using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>
/// Reconciles an entity's local snapshots with the sender's, which arrive in descending sequence number order. Snapshots that
/// both sides have keep their stored parts.
/// </summary>
internal sealed class SnapshotMerge(IEventStore store, EntityHead? before, EntityHead head)
{
    private long _highest = long.MaxValue;

    // The stamp of the local partially saved snapshot. It counts as abandoned unless it is still incomplete on the sender, or
    // the sender has completed it.
    private long _givenUp = before is null || before.Unfinished == head.Unfinished ? 0 : before.Unfinished;

    public void Take(SnapshotRow row)
    {
        if (!RemoveDownTo(row.Header.Number, except: row.Stamp))
        {
            store.Add(row);
        }

        _givenUp = _givenUp == row.Stamp ? 0 : _givenUp;
    }

    public void End()
    {
        RemoveDownTo(0, except: 0);
        if (_givenUp != 0)
        {
            store.RemoveParts(_givenUp);
        }
    }

    /// <summary>
    /// Removes the local snapshots not yet visited, down to a sequence number, except the one with the given stamp.
    /// </summary>
    /// <returns>Whether the snapshot with that stamp exists locally.</returns>
    private bool RemoveDownTo(long number, long except)
    {
        var isHere = false;
        foreach (var own in store.Rows.Snapshots(head.Id, number, _highest))
        {
            isHere |= own.Stamp == except;
            if (own.Stamp != except)
            {
                store.Remove(own);
            }
        }

        _highest = number - 1;
        return isHere;
    }
}
