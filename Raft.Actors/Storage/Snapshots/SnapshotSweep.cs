namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Deletes the chunks of obsolete and interrupted snapshots from the snapshot store. Scans downwards from the highest key,
/// and deletes chunk by chunk with one request in flight.
/// </summary>
internal sealed class SnapshotSweep(SnapshotKeys keys, Action<object> sendToStore)
{
    // Writes that complete out of order leave smaller gaps than this between a snapshot's chunks.
    private const int MaxGap = 8;

    private SweepSnapshots _request = new([], 0);
    private SweepSnapshots? _next;
    private long _below;
    private (long Number, int Chunk)? _deleting;
    private bool _isRunning;

    // A failed load does not name its row. The chunk that is being loaded to find it; null outside such a search.
    private int? _probe;
    private long _lastUnreadable;

    /// <summary>Starts deleting obsolete snapshot chunks, or queues the request if a sweep is already in progress.</summary>
    public void Begin(SweepSnapshots request)
    {
        if (_isRunning)
        {
            _next = request;
            return;
        }

        _isRunning = true;
        _lastUnreadable = 0;
        _request = request;
        LoadAtOrBelow(SnapshotKeys.SequenceNr(request.Highest, int.MaxValue));
    }

    /// <summary>
    /// Handles the result of a snapshot store lookup: the sequence number of the highest remaining row, or null if there is
    /// none.
    /// </summary>
    public void OnLoaded(long? sequenceNr)
    {
        if (_probe is { } probe)
        {
            OnProbeLoaded(probe, sequenceNr);
            return;
        }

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

    /// <summary>
    /// Searches for the unreadable row, and deletes it: it hides the rows below it, and may hold data that must be erased. The
    /// search ascends, because a store's circuit breaker would open after a few failed loads in a row.
    /// </summary>
    public void OnUnreadable()
    {
        switch (_probe)
        {
            case null:
                Probe(0);
                break;
            case 0:
                // No snapshot has a chunk 0, so the row belongs to an earlier one.
                SkipSnapshot();
                break;
            case { } chunk:
                DeleteUnreadable(SnapshotKeys.Parse(_below).Number, chunk);
                break;
        }
    }

    /// <summary>Ends the sweep because the store is unavailable. The next sweep retries.</summary>
    public void OnStoreUnavailable() => End();

    /// <summary>Continues with the previous chunk after a deletion has succeeded or failed.</summary>
    public void OnDeleteCompleted()
    {
        if (_probe is not null)
        {
            // Another row may be unreadable too, so look at this snapshot again.
            _probe = null;
            LoadAtOrBelow(_below);
            return;
        }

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

    private void DeleteUnreadable(long number, int chunk)
    {
        // A row that could not be deleted, or a store that fails at random, must not keep the sweep here.
        if (SnapshotKeys.SequenceNr(number, chunk) == _lastUnreadable)
        {
            SkipSnapshot();
            return;
        }

        _lastUnreadable = SnapshotKeys.SequenceNr(number, chunk);
        sendToStore(keys.Delete(number, chunk));
    }

    private void OnProbeLoaded(int probe, long? sequenceNr)
    {
        var (number, chunk) = SnapshotKeys.Parse(sequenceNr ?? 0);
        var lastFound = number == SnapshotKeys.Parse(_below).Number ? chunk : 0;
        if (probe - lastFound < MaxGap)
        {
            Probe(probe + 1);
        }
        else
        {
            SkipSnapshot();
        }
    }

    private void Probe(int chunk)
    {
        _probe = chunk;
        sendToStore(keys.Load(SnapshotKeys.Parse(_below).Number, chunk));
    }

    private void SkipSnapshot()
    {
        _probe = null;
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
        _probe = null;
        if (_next is { } next)
        {
            _next = null;
            Begin(next);
        }
    }
}
