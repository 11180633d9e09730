namespace Raft.Tables.Rows;

/// <summary>
/// Reads a changing store as it was at one moment, with an undo log as in InnoDB. It costs nothing to open, and then the memory
/// of the rows that change while it is open.
/// </summary>
/// <param name="current">The store's rows.</param>
/// <param name="storeLock">The lock under which they change.</param>
/// <param name="unpack">Returns a copy of a row if the store may overwrite it.</param>
/// <param name="budget">Limits that memory.</param>
internal sealed class StoreView(RowTree current, Lock storeLock, Func<StoredRow, StoredRow> unpack, UndoBudget budget)
    : IStoreView
{
    // The store's writer waits for at most one batch.
    private const int RowsPerBatch = 64;

    // Unlike a packed row, one in the undo log has an array of its own.
    private const int ArrayOverhead = 24;

    // The rows that have changed, as they were, and a tombstone for each new one. Null once the view is closed.
    private volatile RowTree? _undo = new();

    // A handler may keep a closed view, which must not keep a store in memory that has since been replaced.
    private volatile Source? _source = new(current, unpack);
    private volatile bool _hasExpired;
    private long _undoBytes;

    public long UndoBytes => Volatile.Read(ref _undoBytes);

    public static StoreView? GetOpen(WeakReference<StoreView> weak) =>
        weak.TryGetTarget(out var view) && view._undo is not null ? view : null;

    /// <summary>Called under the lock, before a row is stored or deleted.</summary>
    public void OnChanging(ReadOnlySpan<byte> key, StoredRow? row, bool isDeletion)
    {
        if (_undo is not { } undo || _source is not { } source)
        {
            return;
        }

        if (undo.Find(key) is not { } original)
        {
            var saved = row is { } existing ? source.Unpack(existing) : StoredRow.TombstoneOf(key);
            undo.Put(saved);
            Charge(saved.MemoryBytes + ArrayOverhead);
        }
        else if (isDeletion && original.IsTombstone)
        {
            // Otherwise the rows of a queue, which come and go, would fill the memory.
            undo.Delete(key);
            Charge(-original.MemoryBytes - ArrayOverhead);
        }
    }

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
    {
        // Each row that is newer than the view is a step of its own, so that the store's writer never waits for many.
        var row = SeekAny(key, mode);
        while (row is { IsTombstone: true } newer)
        {
            if (mode == SeekMode.At)
            {
                return null;
            }

            row = SeekAny(newer.KeySpan, mode == SeekMode.Before ? SeekMode.Before : SeekMode.After);
        }

        return row;
    }

    public IEnumerable<StoredRow> Read()
    {
        var batch = new List<StoredRow>();
        for (byte[]? from = []; from is not null; batch.Clear())
        {
            lock (storeLock)
            {
                from = ReadBatch(from, batch);
            }

            foreach (var row in batch)
            {
                yield return row;
            }
        }
    }

    public void Dispose()
    {
        _undo = null;
        _source = null;
    }

    /// <summary>Frees the undo log, after which reading fails. Any thread may call it.</summary>
    public void Expire()
    {
        _hasExpired = true;
        Dispose();
    }

    private static StoredRow? Next(IEnumerator<StoredRow> rows)
    {
        if (!rows.MoveNext())
        {
            return null;
        }

        rows.Current.VerifyKey();
        return rows.Current;
    }

    private StoredRow? SeekAny(ReadOnlySpan<byte> key, SeekMode mode)
    {
        lock (storeLock)
        {
            var original = (_undo ?? throw CreateClosedException()).Seek(key, mode);
            var source = _source ?? throw CreateClosedException();
            if (source.Rows.Seek(key, mode) is not { } row)
            {
                return original;
            }

            var isOriginalNearest = original is { } saved && !RowOverlay.IsNearer(row, saved, mode);
            return isOriginalNearest ? original : source.Unpack(row);
        }
    }

    private void Charge(long bytes)
    {
        Volatile.Write(ref _undoBytes, _undoBytes + bytes);
        budget.Add(bytes);
    }

    private Exception CreateClosedException() => _hasExpired
        ? new IOException(
            "the rows that changed while this view was read outgrew a quarter of the memory; try again while fewer rows change, "
            + "run fewer backups at once, or add memory")
        : new ObjectDisposedException(nameof(StoreView));

    /// <summary>Merges the store and the undo log. Returns the key at which the next batch begins; null at the end.</summary>
    private byte[]? ReadBatch(byte[] from, List<StoredRow> batch)
    {
        var undo = _undo ?? throw CreateClosedException();
        var source = _source ?? throw CreateClosedException();
        using var originals = undo.Scan(from).GetEnumerator();
        using var rows = source.Rows.Scan(from).GetEnumerator();
        var original = Next(originals);
        var row = Next(rows);
        for (var count = 0; original is not null || row is not null; count++)
        {
            var order = original is null ? -1 : row?.KeySpan.SequenceCompareTo(original.Value.KeySpan) ?? 1;
            var next = order < 0 ? source.Unpack(row!.Value) : original!.Value;
            if (count == RowsPerBatch)
            {
                return next.KeySpan.ToArray();
            }

            if (!next.IsTombstone)
            {
                batch.Add(next);
            }

            row = order <= 0 ? Next(rows) : row;
            original = order >= 0 ? Next(originals) : original;
        }

        return null;
    }

    private sealed record Source(RowTree Rows, Func<StoredRow, StoredRow> Unpack);
}
