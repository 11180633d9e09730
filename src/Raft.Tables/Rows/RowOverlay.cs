namespace Raft.Tables.Rows;

/// <summary>Reads rows as they will be after some writes that are not applied yet.</summary>
/// <param name="writes">The new rows, and tombstones for the deleted ones. Add further ones with <see cref="Put"/>.</param>
/// <param name="below">The rows before the writes. If there are tombstones, these rows must not change.</param>
internal sealed class RowOverlay(RowTree writes, IRowReader below) : IRowReader
{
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
        if (mode == SeekMode.At)
        {
            var written = writes.Seek(key, mode);
            return written is { IsTombstone: true } ? null : written ?? below.Seek(key, mode);
        }

        var row = SeekAny(key, mode);
        return row is { IsTombstone: true } deleted ? (_runs ??= new TombstoneRuns()).Cross(deleted, mode, SeekAny) : row;
    }

    /// <summary>Returns whether a search finds a lower layer's row before an upper layer's, which wins a tie.</summary>
    public static bool IsNearer(StoredRow? stored, StoredRow written, SeekMode mode)
    {
        var order = stored?.KeySpan.SequenceCompareTo(written.KeySpan);
        return mode == SeekMode.Before ? order > 0 : order < 0;
    }

    private StoredRow? SeekAny(ReadOnlySpan<byte> key, SeekMode mode)
    {
        var stored = below.Seek(key, mode);
        return writes.Seek(key, mode) is { } write && !IsNearer(stored, write, mode) ? write : stored;
    }
}
