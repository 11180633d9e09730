using Raft.Tables.Rows;

namespace Raft.Tables.Releases;

/// <summary>How far a scan has come through some ranges of a store that changes between its steps.</summary>
/// <param name="prefixes">The prefixes of the ranges, in the order in which they are scanned.</param>
internal sealed class ScanPosition(IEnumerable<byte[]> prefixes)
{
    private readonly List<byte[]> _remaining = [.. prefixes];

    public bool HasEnded => _remaining.Count == 0;

    /// <summary>The last key that was scanned in the current range; empty at its start.</summary>
    public ReadOnlyMemory<byte> Last { get; private set; }

    /// <summary>The number of rows that were scanned in the current range.</summary>
    public long Rows { get; private set; }

    public bool IsIn(byte[] prefix) => !HasEnded && _remaining[0] == prefix;

    public bool HasFinished(byte[] prefix) => !_remaining.Contains(prefix);

    public bool WillReach(ReadOnlySpan<byte> key)
    {
        for (var i = 0; i < _remaining.Count; i++)
        {
            if (key.StartsWith(_remaining[i]))
            {
                return i > 0 || key.SequenceCompareTo(Last.Span) > 0;
            }
        }

        return false;
    }

    /// <summary>Returns the next row; null if the scan has ended.</summary>
    public StoredRow? FindNext(IRowReader rows)
    {
        while (!HasEnded)
        {
            var next = Last.IsEmpty ? rows.Seek(_remaining[0], SeekMode.AtOrAfter) : rows.Seek(Last.Span, SeekMode.After);
            if (next is { } row && row.KeySpan.StartsWith(_remaining[0]))
            {
                return row;
            }

            _remaining.RemoveAt(0);
            Last = default;
            Rows = 0;
        }

        return null;
    }

    public void Pass(StoredRow row)
    {
        Last = row.Key;
        Rows++;
    }
}
