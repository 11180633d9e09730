namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Tracks the log indexes that journal events contain, to determine which events log compaction may delete. Events are
/// grouped into slices, each small enough for one delete request. Slices are merged when there are too many, which bounds
/// memory use.
/// </summary>
internal sealed class CompactionPlanner(int maxEventsPerDelete)
{
    private const int MaxSlices = 4096;

    // One delete request covers a sixteenth of the deletable slices of journal events, rounded up.
    private const int BacklogDivisor = 16;

    private readonly List<Slice> _slices = [];
    private int _eventsPerSlice = maxEventsPerDelete;

    // The last log index according to the events recorded so far.
    private long _lastIndex;

    // The index of the latest completed snapshot, and whether the log had no later entry when its event was written.
    private long _completedIndex;
    private bool _isLogCovered;

    /// <summary>
    /// The sequence number of the latest snapshot completion event. Earlier events may be deleted, but never this one.
    /// </summary>
    public long CompletedSequenceNr { get; private set; }

    /// <summary>The sequence number up to which the journal has acknowledged deletion.</summary>
    public long DeletedSequenceNr { get; private set; }

    /// <summary>Records an event that is in the journal.</summary>
    /// <param name="sequenceNr">The event's sequence number.</param>
    /// <param name="lastIndex">The index of the event's last entry, or 0 if it has no entries.</param>
    public void Add(long sequenceNr, long lastIndex)
    {
        _lastIndex = lastIndex > 0 ? lastIndex : _lastIndex;
        if (_slices.Count > 0 && _slices[^1].Events < _eventsPerSlice)
        {
            var slice = _slices[^1];
            _slices[^1] = new Slice(sequenceNr, Math.Max(slice.LastIndex, lastIndex), slice.Events + 1);
            return;
        }

        if (_slices.Count == MaxSlices)
        {
            Merge();
        }

        _slices.Add(new Slice(sequenceNr, lastIndex, 1));
    }

    /// <summary>Records a snapshot completion event that is in the journal.</summary>
    /// <param name="sequenceNr">The event's sequence number.</param>
    /// <param name="index">The snapshot's index. The event represents that entry, so the log may start with it.</param>
    /// <param name="discardsLog">Whether the snapshot supersedes all entries written before the event.</param>
    public void AddCompleted(long sequenceNr, long index, bool discardsLog = false)
    {
        CompletedSequenceNr = sequenceNr;
        _completedIndex = index;
        _isLogCovered = discardsLog || _lastIndex <= index;
        if (discardsLog)
        {
            _lastIndex = index;
            for (var i = 0; i < _slices.Count; i++)
            {
                _slices[i] = _slices[i] with { LastIndex = 0 };
            }
        }

        // Give the snapshot completion event its own slice, so that all earlier events can be deleted.
        _slices.Add(new Slice(sequenceNr, index, _eventsPerSlice));
    }

    /// <summary>
    /// Returns the sequence number up to which to delete journal events next, or null if no event is deletable. Only events
    /// whose entries all lie below <paramref name="belowIndex"/> are deleted, so the remaining journal starts at or before
    /// that index.
    /// </summary>
    /// <remarks>
    /// Normally one slice is deleted per request. If deletion falls behind, the number of slices per request grows with the
    /// backlog; otherwise the journal could grow without bound.
    /// </remarks>
    public long? NextDeleteTo(long belowIndex) =>
        CountDeletableSlices(belowIndex) is > 0 and var deletable
            ? _slices[(deletable - 1) / BacklogDivisor].LastSequenceNr
            : null;

    /// <summary>
    /// Returns the highest journal sequence number up to which events can be deleted if no trailing entries are kept, or 0 if
    /// no event is deletable. If the latest snapshot covered the whole log, every event before its completion event is
    /// deletable.
    /// </summary>
    public long MaxDeletable()
    {
        if (_isLogCovered)
        {
            return CompletedSequenceNr - 1;
        }

        if (CountDeletableSlices(_completedIndex) is > 0 and var deletable)
        {
            return _slices[deletable - 1].LastSequenceNr;
        }

        return 0;
    }

    /// <summary>Records that the journal deleted the events up to a sequence number.</summary>
    public void OnDeleted(long sequenceNr)
    {
        DeletedSequenceNr = Math.Max(DeletedSequenceNr, sequenceNr);
        _slices.RemoveAll(slice => slice.LastSequenceNr <= sequenceNr);
    }

    private int CountDeletableSlices(long belowIndex)
    {
        var deletable = 0;
        while (deletable < _slices.Count
            && _slices[deletable].LastIndex < belowIndex
            && _slices[deletable].LastSequenceNr < CompletedSequenceNr)
        {
            deletable++;
        }

        return deletable;
    }

    private void Merge()
    {
        _eventsPerSlice *= 2;
        for (var i = 0; i < _slices.Count / 2; i++)
        {
            var earlier = _slices[2 * i];
            var later = _slices[(2 * i) + 1];
            _slices[i] = new Slice(
                later.LastSequenceNr, Math.Max(earlier.LastIndex, later.LastIndex), earlier.Events + later.Events);
        }

        _slices.RemoveRange(_slices.Count / 2, _slices.Count - (_slices.Count / 2));
    }

    private readonly record struct Slice(long LastSequenceNr, long LastIndex, int Events);
}
