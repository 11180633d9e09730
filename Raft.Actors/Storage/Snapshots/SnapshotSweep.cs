namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Deletes the chunks of obsolete and interrupted snapshots from the snapshot store. Scans downwards from the highest key,
/// and deletes chunk by chunk with one request in flight.
/// </summary>
internal sealed class SnapshotSweep(SnapshotKeys keys, Action<object> sendToStore)
{
    private SweepSnapshots _request = new([], 0);
    private SweepSnapshots? _next;
    private long _below;
    private (long Number, int Chunk)? _deleting;
    private bool _isRunning;

    /// <summary>Starts deleting obsolete snapshot chunks, or queues the request if a sweep is already in progress.</summary>
    public void Begin(SweepSnapshots request)
    {
        if (_isRunning)
        {
            _next = request;
            return;
        }

        _isRunning = true;
        _request = request;
        LoadAtOrBelow(SnapshotKeys.SequenceNr(request.Highest, int.MaxValue));
    }

    /// <summary>
    /// Handles the result of a snapshot store lookup: the sequence number of the highest remaining row, or null if there is
    /// none.
    /// </summary>
    public void OnLoaded(long? sequenceNr)
    {
        if (sequenceNr is not { } found || found > _below)
        {
            End();
            return;
        }

        var (number, chunk) = SnapshotKeys.Parse(found);
        if (_request.Retained.Contains(number))
        {
            LoadAtOrBelow(SnapshotKeys.SequenceNr(number, 0) - 1);
            return;
        }

        _deleting = (number, chunk);
        sendToStore(keys.Delete(number, chunk));
    }

    /// <summary>Skips the current snapshot because one of its rows is unreadable.</summary>
    public void OnUnreadable()
    {
        var number = SnapshotKeys.Parse(_below).Number;
        if (number > 0)
        {
            LoadAtOrBelow(SnapshotKeys.SequenceNr(number, 0) - 1);
        }
        else
        {
            End();
        }
    }

    /// <summary>Ends the sweep because the store is unavailable. The next sweep retries.</summary>
    public void OnStoreUnavailable() => End();

    /// <summary>Continues with the previous chunk after a deletion has succeeded or failed.</summary>
    public void OnDeleteCompleted()
    {
        if (_deleting is not var (number, chunk))
        {
            return;
        }

        if (chunk > 1)
        {
            _deleting = (number, chunk - 1);
            sendToStore(keys.Delete(number, chunk - 1));
            return;
        }

        _deleting = null;
        LoadAtOrBelow(SnapshotKeys.SequenceNr(number, 0) - 1);
    }

    private void LoadAtOrBelow(long sequenceNr)
    {
        while (_request.Retained.Contains(SnapshotKeys.Parse(sequenceNr).Number))
        {
            sequenceNr = SnapshotKeys.SequenceNr(SnapshotKeys.Parse(sequenceNr).Number, 0) - 1;
        }

        _below = sequenceNr;
        sendToStore(keys.LoadAtOrBelow(sequenceNr));
    }

    private void End()
    {
        _isRunning = false;
        _deleting = null;
        if (_next is { } next)
        {
            _next = null;
            Begin(next);
        }
    }
}
