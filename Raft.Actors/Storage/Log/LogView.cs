namespace Raft.Actors.Storage.Log;

/// <summary>
/// An immutable view of the log at one point in time, which replicators and the state machine can read while the node
/// appends. Views share the log's storage; the log never overwrites a slot that a view can see.
/// </summary>
internal sealed class LogView
{
    internal const int SegmentLength = 1024;

    private readonly LogEntry[][] _segments;
    private readonly long _origin;

    /// <summary>Creates a view of the log's segments.</summary>
    /// <param name="segments">The arrays that hold the entries.</param>
    /// <param name="origin">The log index of the first slot of the first segment.</param>
    /// <param name="baseIndex">See <see cref="BaseIndex"/>.</param>
    /// <param name="baseTerm">See <see cref="BaseTerm"/>.</param>
    /// <param name="lastIndex">See <see cref="LastIndex"/>.</param>
    internal LogView(LogEntry[][] segments, long origin, long baseIndex, long baseTerm, long lastIndex)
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
    public long LastTerm => LastIndex == BaseIndex ? BaseTerm : this[LastIndex].Term;

    /// <summary>The entry at an index between <see cref="FirstIndex"/> and <see cref="LastIndex"/>.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The index is outside that range.</exception>
    public LogEntry this[long index]
    {
        get
        {
            if (index < FirstIndex || index > LastIndex)
            {
                throw new ArgumentOutOfRangeException(
                    nameof(index), index, $"the log contains entries {FirstIndex} to {LastIndex}");
            }

            var offset = index - _origin;
            return _segments[offset / SegmentLength][offset % SegmentLength];
        }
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
            return this[index].Term;
        }

        return null;
    }

    /// <summary>
    /// Returns the entries from an index, within both limits. The first entry is always included, so that an entry larger
    /// than the byte limit can still be replicated.
    /// </summary>
    public ImmutableArray<LogEntry> Slice(long from, int maxEntries, long maxBytes)
    {
        var end = Math.Min(LastIndex, from + maxEntries - 1);
        if (end < from)
        {
            return [];
        }

        var bytes = 0L;
        var last = from - 1;
        while (last < end)
        {
            bytes += this[last + 1].Size;
            if (bytes > maxBytes && last >= from)
            {
                break;
            }

            last++;
        }

        var slice = ImmutableArray.CreateBuilder<LogEntry>((int)(last - from + 1));
        for (var index = from; index <= last; index++)
        {
            slice.Add(this[index]);
        }

        return slice.MoveToImmutable();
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
            if (this[middle].Term >= term)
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
}
