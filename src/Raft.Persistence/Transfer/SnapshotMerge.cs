using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>
/// Makes an entity's snapshots equal to the sender's, which come by falling numbers. Those that both have keep their parts.
/// </summary>
internal sealed class SnapshotMerge(IEventStore store, EntityHead? before, EntityHead head)
{
    private long _highest = long.MaxValue;

    // The snapshot that lacked parts here was given up, unless the sender still waits for them or has got them all.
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

    /// <returns>Whether the snapshot with the excepted stamp is here.</returns>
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
