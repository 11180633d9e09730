namespace Raft.Actors.Storage.Log;

/// <summary>
/// A node's log (figure 2), including entries that are not durable yet. Only the node modifies it;
/// other actors read a <see cref="LogView"/>.
/// </summary>
/// <remarks>
/// Entries are stored in fixed-length segments. Appending writes only past the end of existing views, and truncating and
/// compacting copy the affected segment, so a view never changes. Old entries are evicted, and only their slots remain.
/// </remarks>
internal sealed class RaftLog
{
    private LogSlot[][] _segments = new LogSlot[4][];
    private LogView? _view;

    // The log index of the first slot of the first segment.
    private long _origin;

    // The entries after this index are all in memory.
    private long _evictedTo;

    /// <summary>Creates an empty log whose first entry will have index 1.</summary>
    public RaftLog()
        : this(0, 0)
    {
    }

    /// <summary>Creates an empty log that continues after a compacted entry.</summary>
    public RaftLog(long baseIndex, long baseTerm)
    {
        BaseIndex = baseIndex;
        BaseTerm = baseTerm;
        LastIndex = baseIndex;
        LastTerm = baseTerm;
        _origin = baseIndex + 1;
        _evictedTo = baseIndex;
    }

    /// <inheritdoc cref="LogView.BaseIndex" />
    public long BaseIndex { get; private set; }

    /// <inheritdoc cref="LogView.BaseTerm" />
    public long BaseTerm { get; private set; }

    /// <inheritdoc cref="LogView.FirstIndex" />
    public long FirstIndex => BaseIndex + 1;

    /// <inheritdoc cref="LogView.LastIndex" />
    public long LastIndex { get; private set; }

    /// <inheritdoc cref="LogView.LastTerm" />
    public long LastTerm { get; private set; }

    /// <summary>The total size of the entries in bytes, as counted for size limits.</summary>
    public long Bytes { get; private set; }

    /// <summary>The part of <see cref="Bytes"/> that the uploads of manual restores take.</summary>
    public long UploadBytes { get; private set; }

    /// <summary>The size of the tail that is in memory.</summary>
    public long CachedBytes { get; private set; }

    /// <summary>The skip entries in the log.</summary>
    public SkippedEntries Skips { get; } = new();

    /// <summary>An immutable view of the current log.</summary>
    public LogView View => _view ??= new LogView(_segments, _origin, BaseIndex, BaseTerm, LastIndex);

    /// <inheritdoc cref="LogView.this" />
    public LogEntry this[long index] => View[index];

    /// <inheritdoc cref="LogView.TermAt" />
    public long? TermAt(long index) => View.TermAt(index);

    /// <inheritdoc cref="LogView.SlotAt" />
    public ref readonly LogSlot SlotAt(long index) => ref View.SlotAt(index);

    /// <summary>Appends an entry.</summary>
    /// <exception cref="InvalidOperationException">
    /// The entry does not have the next index, or its term is below the last entry's.
    /// </exception>
    public void Append(LogEntry entry)
    {
        if (entry.Index != LastIndex + 1 || entry.Term < LastTerm)
        {
            throw new InvalidOperationException(
                $"entry {entry.Index}/{entry.Term} cannot follow {LastIndex}/{LastTerm}: indexes must be consecutive and "
                + "terms must not decrease");
        }

        var offset = entry.Index - _origin;
        var segment = (int)(offset / LogView.SegmentLength);
        var slot = (int)(offset % LogView.SegmentLength);
        if (segment == _segments.Length)
        {
            Array.Resize(ref _segments, _segments.Length * 2);
        }

        if (slot == 0 || _segments[segment] is null)
        {
            _segments[segment] = new LogSlot[LogView.SegmentLength];
        }

        _segments[segment][slot] = new LogSlot(entry);
        CachedBytes += entry.Size;
        Count(_segments[segment][slot], 1);
        LastIndex = entry.Index;
        LastTerm = entry.Term;
        _view = null;
        Skips.Append(entry);
    }

    /// <summary>Removes the entry at an index and all later entries (figure 2, receiver rule 3).</summary>
    /// <exception cref="ArgumentOutOfRangeException">The index is not in the log.</exception>
    public void TruncateFrom(long index)
    {
        if (index < FirstIndex || index > LastIndex)
        {
            throw new ArgumentOutOfRangeException(nameof(index), index, $"the log contains entries {FirstIndex} to {LastIndex}");
        }

        Uncount(index, LastIndex);
        CachedBytes -= SizeOf(Math.Max(index, _evictedTo + 1), LastIndex);
        _evictedTo = Math.Min(_evictedTo, index - 1);
        LastTerm = TermAt(index - 1)!.Value;
        var kept = index - _origin;
        var segment = (int)(kept / LogView.SegmentLength);
        var slot = (int)(kept % LogView.SegmentLength);
        var segments = new LogSlot[_segments.Length][];
        Array.Copy(_segments, segments, segment);
        if (slot > 0)
        {
            segments[segment] = new LogSlot[LogView.SegmentLength];
            Array.Copy(_segments[segment], segments[segment], slot);
        }

        _segments = segments;
        LastIndex = index - 1;
        _view = null;
        Skips.TruncateFrom(index);
    }

    /// <summary>Discards the entries up to an index, which becomes the base index. Existing views are unaffected.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The index is neither in the log nor the base index.</exception>
    public void CompactTo(long index)
    {
        if (index < BaseIndex || index > LastIndex)
        {
            throw new ArgumentOutOfRangeException(nameof(index), index, $"the log contains entries {FirstIndex} to {LastIndex}");
        }

        BaseTerm = TermAt(index)!.Value;
        Uncount(FirstIndex, index);
        CachedBytes -= SizeOf(_evictedTo + 1, index);
        _evictedTo = Math.Max(_evictedTo, index);
        BaseIndex = index;
        Skips.CompactTo(index);
        var dropped = (int)((FirstIndex - _origin) / LogView.SegmentLength);
        var slot = (int)((FirstIndex - _origin) % LogView.SegmentLength);
        if (dropped > 0 || slot > 0)
        {
            // Allocate a new array, because existing views still use the old one.
            var segments = new LogSlot[Math.Max(4, _segments.Length - dropped)][];
            Array.Copy(_segments, dropped, segments, 0, _segments.Length - dropped);
            if (slot > 0)
            {
                // Release the compacted entries of the first segment too: with large commands, they can hold a gigabyte.
                segments[0] = new LogSlot[LogView.SegmentLength];
                Array.Copy(_segments[dropped], slot, segments[0], slot, LogView.SegmentLength - slot);
            }

            _segments = segments;
            _origin += (long)dropped * LogView.SegmentLength;
        }

        _view = null;
    }

    /// <summary>Returns the size in bytes of an inclusive range of entries, as counted for size limits.</summary>
    public long SizeOf(long from, long to)
    {
        var bytes = 0L;
        for (var index = from; index <= to; index++)
        {
            bytes += SlotAt(index).Size;
        }

        return bytes;
    }

    /// <summary>Estimates the size of the entries after an index in constant time, from their average size.</summary>
    public long EstimateSizeAfter(long index) =>
        index >= LastIndex ? 0 : (long)((double)Bytes * (LastIndex - index) / Math.Max(1, LastIndex - BaseIndex));

    /// <summary>Discards all entries and sets a new base index and term.</summary>
    public void Reset(long baseIndex, long baseTerm)
    {
        _segments = new LogSlot[4][];
        CachedBytes = 0;
        Bytes = 0;
        UploadBytes = 0;
        BaseIndex = baseIndex;
        BaseTerm = baseTerm;
        LastIndex = baseIndex;
        LastTerm = baseTerm;
        _origin = baseIndex + 1;
        _evictedTo = baseIndex;
        _view = null;
        Skips.TruncateFrom(0);
    }

    /// <summary>
    /// Restores the base entry, which recovery had taken for the base because it did not know the term before it.
    /// </summary>
    public void Prepend(LogEntry entry, long sequenceNr, long previousTerm)
    {
        if (_origin > entry.Index)
        {
            _segments = [new LogSlot[LogView.SegmentLength], .. _segments];
            _origin -= LogView.SegmentLength;
        }

        MutableSlot(entry.Index) = new LogSlot(entry) { SequenceNr = sequenceNr };
        Count(MutableSlot(entry.Index), 1);
        BaseIndex = entry.Index - 1;
        BaseTerm = previousTerm;
        _view = null;
        Skips.TruncateFrom(0);
        for (var index = FirstIndex; index <= LastIndex; index++)
        {
            if (SlotAt(index).Entry is { } cached)
            {
                Skips.Append(cached);
            }
        }
    }

    /// <summary>Records where entries are durable, unless they were truncated or compacted meanwhile.</summary>
    public void OnStored(EntriesAppended appended, long sequenceNr)
    {
        foreach (var entry in appended.Entries)
        {
            if (entry.Index > BaseIndex && entry.Index <= LastIndex && MutableSlot(entry.Index).Term == entry.Term)
            {
                MutableSlot(entry.Index).SequenceNr = sequenceNr;
            }
        }
    }

    /// <summary>
    /// Evicts the oldest durable entries up to an index, until the rest fits a size. The last entry always stays.
    /// </summary>
    public void Evict(long upTo, long maxBytes)
    {
        while (CachedBytes > maxBytes && _evictedTo < Math.Min(upTo, LastIndex - 1))
        {
            ref var slot = ref MutableSlot(_evictedTo + 1);
            if (slot.SequenceNr == 0)
            {
                return;
            }

            if (slot.IsEvictable)
            {
                slot.Evict();
            }

            CachedBytes -= slot.Size;
            _evictedTo++;
        }
    }

    private void Count(in LogSlot slot, int sign)
    {
        Bytes += sign * slot.Size;
        if (slot.Kind == EntryKind.RestoreBlock)
        {
            UploadBytes += sign * slot.Size;
        }
    }

    private void Uncount(long from, long to)
    {
        for (var index = from; index <= to; index++)
        {
            Count(SlotAt(index), -1);
        }
    }

    private ref LogSlot MutableSlot(long index) =>
        ref _segments[(index - _origin) / LogView.SegmentLength][(index - _origin) % LogView.SegmentLength];
}
