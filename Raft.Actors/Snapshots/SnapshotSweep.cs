namespace Raft.Actors.Snapshots;

/// <summary>
/// Deletes the chunks of obsolete and interrupted snapshots from the snapshot store. Scans downwards from the highest key,
/// and deletes chunk by chunk with one request in flight.
/// </summary>
internal sealed class SnapshotSweep(SnapshotKeys keys, Action<object> tellStore)
{
    private SweepSnapshots _order = new([], 0);
    private SweepSnapshots? _next;
    private long _below;
    private (long Number, int Chunk)? _deleting;
    private bool _isUnderWay;

    /// <summary>Starts a sweep, or queues it if one is in progress.</summary>
    public void Begin(SweepSnapshots order)
    {
        if (_isUnderWay)
        {
            _next = order;
            return;
        }

        _isUnderWay = true;
        _order = order;
        LookBelow(SnapshotKeys.SequenceNr(order.Highest, int.MaxValue));
    }

    /// <summary>Handles the result of a lookup: the highest remaining row, or null if there is none.</summary>
    public void Found(long? sequenceNr)
    {
        if (sequenceNr is not { } found || found > _below)
        {
            End();
            return;
        }

        var (number, chunk) = SnapshotKeys.Parse(found);
        if (_order.Kept.Contains(number))
        {
            LookBelow(SnapshotKeys.SequenceNr(number, 0) - 1);
            return;
        }

        _deleting = (number, chunk);
        tellStore(keys.Delete(number, chunk));
    }

    /// <summary>Skips the current snapshot because one of its rows is unreadable.</summary>
    public void Unreadable()
    {
        var number = SnapshotKeys.Parse(_below).Number;
        if (number > 0)
        {
            LookBelow(SnapshotKeys.SequenceNr(number, 0) - 1);
        }
        else
        {
            End();
        }
    }

    /// <summary>Ends the sweep because the store is unavailable. The next sweep retries.</summary>
    public void Unreachable() => End();

    /// <summary>Continues with the previous chunk after a deletion has succeeded or failed.</summary>
    public void Deleted()
    {
        if (_deleting is not var (number, chunk))
        {
            return;
        }

        if (chunk > 1)
        {
            _deleting = (number, chunk - 1);
            tellStore(keys.Delete(number, chunk - 1));
            return;
        }

        _deleting = null;
        LookBelow(SnapshotKeys.SequenceNr(number, 0) - 1);
    }

    private void LookBelow(long sequenceNr)
    {
        while (_order.Kept.Contains(SnapshotKeys.Parse(sequenceNr).Number))
        {
            sequenceNr = SnapshotKeys.SequenceNr(SnapshotKeys.Parse(sequenceNr).Number, 0) - 1;
        }

        _below = sequenceNr;
        tellStore(keys.LoadAtOrBelow(sequenceNr));
    }

    private void End()
    {
        _isUnderWay = false;
        _deleting = null;
        if (_next is { } next)
        {
            _next = null;
            Begin(next);
        }
    }
}
