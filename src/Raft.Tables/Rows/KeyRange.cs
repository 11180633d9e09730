namespace Raft.Tables.Rows;

/// <summary>An interval of keys, and a direction in which to read it.</summary>
/// <param name="From">The lowest key.</param>
/// <param name="Before">The lowest key above the interval; null if it has no upper end.</param>
/// <param name="IsDescending">Whether the highest key comes first.</param>
internal sealed record KeyRange(byte[] From, byte[]? Before, bool IsDescending = false)
{
    public static KeyRange All { get; } = new([], null);

    public KeyRange StartingAt(byte[] key) => key.AsSpan().SequenceCompareTo(From) > 0 ? this with { From = key } : this;

    public KeyRange EndingBefore(byte[] key) =>
        Before is null || key.AsSpan().SequenceCompareTo(Before) < 0 ? this with { Before = key } : this;

    public KeyRange WithPrefix(byte[] prefix) =>
        EndOf(prefix) is { } end ? StartingAt(prefix).EndingBefore(end) : StartingAt(prefix);

    public bool Contains(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(From) >= 0 && (Before is null || key.SequenceCompareTo(Before) < 0);

    /// <summary>Returns whether reading ends before it reaches a key.</summary>
    public bool EndsBefore(ReadOnlySpan<byte> key) =>
        IsDescending ? key.SequenceCompareTo(From) < 0 : Before is not null && key.SequenceCompareTo(Before) >= 0;

    /// <summary>Returns the part that is read after a key.</summary>
    public KeyRange ResumingAfter(byte[] key) => IsDescending ? EndingBefore(key) : StartingAt([.. key, 0]);

    /// <summary>Returns the range of the keys that consist of a prefix and a key of this range.</summary>
    public KeyRange Below(byte[] prefix) =>
        new([.. prefix, .. From], Before is null ? EndOf(prefix)! : [.. prefix, .. Before], IsDescending);

    /// <summary>Lazily reads the rows whose keys consist of a prefix and a key of this range.</summary>
    public IEnumerable<StoredRow> Read(IRowReader rows, byte[] prefix) => rows.ReadRange(Below(prefix));

    /// <summary>Reads this range with a search for each row, so the rows may change between two steps.</summary>
    public IEnumerable<StoredRow> SeekEach(IRowReader rows)
    {
        var next = IsDescending ? rows.Seek(Before, SeekMode.Before) : rows.Seek(From, SeekMode.AtOrAfter);
        while (next is { } row && Contains(row.KeySpan))
        {
            yield return row;
            next = rows.Seek(row.KeySpan, IsDescending ? SeekMode.Before : SeekMode.After);
        }
    }

    /// <summary>Returns the lowest key above all that have a prefix; null if there is none.</summary>
    private static byte[]? EndOf(byte[] prefix)
    {
        var end = prefix.AsSpan().TrimEnd(byte.MaxValue).ToArray();
        if (end.Length == 0)
        {
            return null;
        }

        end[^1]++;
        return end;
    }
}
