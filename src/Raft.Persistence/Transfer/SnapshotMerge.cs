using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>
/// Reconciles an entity's local snapshots with the sender's, which arrive in descending sequence number order. Snapshots that
/// both sides have keep their stored parts.
/// </summary>
internal sealed class SnapshotMerge(IEventStore store, EntityHead? before, EntityHead head)
{
    private long _highest = long.MaxValue;

    // The ID of the entity's partially saved snapshot on this server, whose parts must be deleted. It is 0 if there is none,
    // or if the sender still has that snapshot, complete or not.
    private long _abandonedStamp = before is null || before.Unfinished == head.Unfinished ? 0 : before.Unfinished;

    public void Merge(SnapshotRow row)
    {
        if (!RemoveDownTo(row.Header.Number, except: row.Stamp))
        {
            store.Add(row);
        }

        _abandonedStamp = _abandonedStamp == row.Stamp ? 0 : _abandonedStamp;
    }

    public void End()
    {
        RemoveDownTo(0, except: 0);
        if (_abandonedStamp != 0)
        {
            store.RemoveParts(_abandonedStamp);
        }
    }

    /// <summary>
    /// Removes the local snapshots not yet visited, down to a sequence number, except the one with the given ID
    /// (<see cref="SnapshotRow.Stamp"/>).
    /// </summary>
    /// <returns>Whether the snapshot with that ID exists locally.</returns>
    private bool RemoveDownTo(long number, long except)
    {
        var exists = false;
        foreach (var local in store.Rows.Snapshots(head.Id, number, _highest))
        {
            exists |= local.Stamp == except;
            if (local.Stamp != except)
            {
                store.Remove(local);
            }
        }

        _highest = number - 1;
        return exists;
    }
}
