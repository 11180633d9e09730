namespace Raft.Tables.Rows;

/// <summary>Reads rows as they will be after some writes that are not applied yet.</summary>
/// <param name="writes">The new rows, and tombstones for the deleted ones. Add further ones with <see cref="Put"/>.</param>
/// <param name="below">The rows before the writes. If there are tombstones, these rows must not change.</param>
internal sealed class RowOverlay(RowTree writes, IRowReader below) : IRowReader
{
    // Stepping over this many tombstones is cheaper than remembering them.
    private const int MaxSteps = 2;

    // A handler that keeps removing the first row would otherwise step over all its earlier tombstones each time.
    private TombstoneRuns? _runs;

    /// <summary>Adds a row or a tombstone to the writes, and returns the write that it replaces.</summary>
    public StoredRow? Put(StoredRow row)
    {
        if (!row.IsTombstone)
        {
            _runs?.SplitAt(row.KeySpan, writes);
        }

        return writes.Put(row);
    }

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
    {
        var written = writes.Seek(key, mode);
        if (mode == SeekMode.At)
        {
            return written is { IsTombstone: true } ? null : written ?? below.Seek(key, mode);
        }

        var onward = mode == SeekMode.Before ? SeekMode.Before : SeekMode.After;
        var stored = below.Seek(key, mode);
        TombstoneRun? crossed = null;
        for (var steps = 0; written is { IsTombstone: true } tombstone && !IsNearer(stored, tombstone, mode); steps++)
        {
            var last = tombstone.Key;
            if (steps >= MaxSteps)
            {
                _runs ??= new TombstoneRuns();
                crossed = _runs.Take(tombstone.Key).Join(crossed);
                last = mode == SeekMode.Before ? crossed.Value.Low : crossed.Value.High;
            }

            stored = below.Seek(last.Span, onward);
            written = writes.Seek(last.Span, onward);
        }

        if (crossed is { } run)
        {
            _runs!.Add(run);
        }

        return written is { } write && !IsNearer(stored, write, mode) ? write : stored;
    }

    /// <summary>Returns whether a search finds a lower layer's row before an upper layer's, which wins a tie.</summary>
    public static bool IsNearer(StoredRow? stored, StoredRow written, SeekMode mode)
    {
        var order = stored?.KeySpan.SequenceCompareTo(written.KeySpan);
        return mode == SeekMode.Before ? order > 0 : order < 0;
    }
}
