namespace Raft.Actors.Storage.Log;

/// <summary>
/// An immutable view of the log at one point in time, which replicators and the state machine can read while the node
/// appends. Views share the log's storage; the log never overwrites a slot that a view can see, but it may evict
/// the entry. A <see cref="LogReader"/> then reads it from the journal.
/// </summary>
internal sealed class LogView
{
    internal const int SegmentLength = 256;

    private readonly LogSlot[][] _segments;
    private readonly long _origin;

    /// <summary>Creates a view of the log's segments.</summary>
    /// <param name="segments">The arrays that hold the entries.</param>
    /// <param name="origin">The log index of the first slot of the first segment.</param>
    /// <param name="baseIndex">See <see cref="BaseIndex"/>.</param>
    /// <param name="baseTerm">See <see cref="BaseTerm"/>.</param>
    /// <param name="lastIndex">See <see cref="LastIndex"/>.</param>
    internal LogView(LogSlot[][] segments, long origin, long baseIndex, long baseTerm, long lastIndex)
    {
        _segments = segments;
        _origin = origin;
        BaseIndex = baseIndex;
        BaseTerm = baseTerm;
        LastIndex = lastIndex;
    }

    /// <summary>The index that precedes the first entry; 0 if the log has never been compacted.</summary>
    public long BaseIndex { get; }

    /// <summary>The term of the entry at <see cref="BaseIndex"/>; 0 at index 0.</summary>
    public long BaseTerm { get; }

    /// <summary>The index of the first entry, if the log is not empty.</summary>
    public long FirstIndex => BaseIndex + 1;

    /// <summary>The index of the last entry, or <see cref="BaseIndex"/> if the log is empty.</summary>
    public long LastIndex { get; }

    /// <summary>The term of the last entry, or <see cref="BaseTerm"/>.</summary>
    public long LastTerm => LastIndex == BaseIndex ? BaseTerm : SlotAt(LastIndex).Term;

    /// <summary>An entry that is never evicted: the last one, or one that does not come from a client.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The index is not in the log.</exception>
    /// <exception cref="InvalidOperationException">The entry was evicted.</exception>
    public LogEntry this[long index] => SlotAt(index).Entry ?? throw new InvalidOperationException($"entry {index} was evicted");

    /// <summary>Returns the slot of an index between <see cref="FirstIndex"/> and <see cref="LastIndex"/>.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The index is outside that range.</exception>
    public ref readonly LogSlot SlotAt(long index)
    {
        if (index < FirstIndex || index > LastIndex)
        {
            throw NotInLog(index);
        }

        var offset = index - _origin;
        return ref _segments[offset / SegmentLength][offset % SegmentLength];
    }

    /// <summary>Returns the term at an index, or null if the index is neither in the log nor the base index.</summary>
    public long? TermAt(long index)
    {
        if (index == BaseIndex)
        {
            return BaseTerm;
        }

        if (index > BaseIndex && index <= LastIndex)
        {
            return SlotAt(index).Term;
        }

        return null;
    }

    /// <summary>
    /// Returns the first index whose term is at least the given term, or the index after the last entry if there is none.
    /// Terms never decrease along a log, which allows a binary search.
    /// </summary>
    public long FirstIndexOfTermAtLeast(long term)
    {
        var low = FirstIndex;
        var high = LastIndex + 1;
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            if (SlotAt(middle).Term >= term)
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }

    /// <summary>Counts the entries from an index that fit both limits. The byte limit does not apply to the first.</summary>
    public int CountWithin(long from, int maxEntries, long maxBytes)
    {
        var count = 0;
        var bytes = 0L;
        while (count < maxEntries && from + count <= LastIndex)
        {
            bytes += SlotAt(from + count).Size;
            if (bytes > maxBytes && count > 0)
            {
                break;
            }

            count++;
        }

        return count;
    }

    private ArgumentOutOfRangeException NotInLog(long index) =>
        new(nameof(index), index, $"the log contains entries {FirstIndex} to {LastIndex}");
}
