using System.Runtime.InteropServices;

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
    private const int MaxRowsPerBatch = 64;

    // Many loops end after a row or two, so batches begin small.
    private const int MinRowsPerBatch = 2;

    // A batch's copies share an array, which must stay out of the large object heap.
    private const int MaxCopiedBytes = 32 * 1024;

    // Unlike a packed row, one in the undo log has an array of its own.
    private const int ArrayOverhead = 24;

    // The rows that have changed, as they were, and a tombstone for each new one. Null once the view is closed.
    private volatile RowTree? _undo = new();

    // A handler may keep a closed view, which must not keep a store in memory that has since been replaced.
    private volatile Source? _source = new(current, unpack);

    // While a backfill stores an index, a scan of its local entries would otherwise cross all new ones again for each row.
    private TombstoneRuns? _newerRows;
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
        var row = SeekAny(key, mode);
        if (row is not { IsTombstone: true } newer)
        {
            return row;
        }

        if (mode == SeekMode.At)
        {
            return null;
        }

        // Only other readers wait for this lock. The store's writer waits for one step at most.
        var runs = LazyInitializer.EnsureInitialized(ref _newerRows, static () => new TombstoneRuns());
        lock (runs)
        {
            return runs.Cross(newer, mode, SeekAny);
        }
    }

    public IEnumerable<StoredRow> Read() => Read(KeyRange.All, verifies: false);

    public IEnumerable<StoredRow> ReadRange(KeyRange range) => Read(range, verifies: true);

    // The cuts need not be keys of this view, so the store's present rows will do.
    public IEnumerable<byte[]> FindCuts(KeyRange range, int rows)
    {
        for (var cut = FindKeyAhead(range.From, rows); cut is not null && range.Contains(cut); cut = FindKeyAhead(cut, rows))
        {
            yield return cut;
        }
    }

    public void Dispose()
    {
        _undo = null;
        _source = null;
        _newerRows = null;
    }

    /// <summary>Frees the undo log, after which reading fails. Any thread may call it.</summary>
    public void Expire()
    {
        _hasExpired = true;
        Dispose();
    }

    private static bool NeedsCopy(StoredRow row) => row.Length <= MemoryRowStore.MaxPackedBytes;

    /// <summary>Replaces the rows that need a copy, and have a given size in all, by copies in one array.</summary>
    private static void Copy(Span<StoredRow> rows, int bytes)
    {
        var copies = GC.AllocateUninitializedArray<byte>(bytes);
        var position = 0;
        foreach (ref var row in rows)
        {
            if (NeedsCopy(row))
            {
                row = row.CopyTo(copies, position);
                position += row.Length;
            }
        }
    }

    private IEnumerable<StoredRow> Read(KeyRange range, bool verifies)
    {
        var batch = new List<StoredRow>();
        var maxRows = MinRowsPerBatch;
        for (var rest = range; rest is not null; maxRows = Math.Min(2 * maxRows, MaxRowsPerBatch))
        {
            batch.Clear();
            lock (storeLock)
            {
                rest = ReadBatch(rest, maxRows, batch);
            }

            for (var i = 0; i < batch.Count; i++)
            {
                yield return verifies ? batch[i].VerifyValue() : batch[i];
            }
        }
    }

    private byte[]? FindKeyAhead(byte[] from, int rows)
    {
        lock (storeLock)
        {
            return (_source ?? throw CreateClosedException()).Rows.FindKeyAhead(from, rows);
        }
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

    /// <summary>Merges the store and the undo log. Returns what remains of the range; null at its end.</summary>
    private KeyRange? ReadBatch(KeyRange range, int maxRows, List<StoredRow> batch)
    {
        var originals = new RowTree.Cursor(_undo ?? throw CreateClosedException(), range);
        var rows = new RowTree.Cursor((_source ?? throw CreateClosedException()).Rows, range);
        var direction = range.IsDescending ? -1 : 1;
        var copiedBytes = 0;
        var last = default(StoredRow);
        for (var count = 0; (originals.HasRow || rows.HasRow) && count < maxRows && copiedBytes < MaxCopiedBytes; count++)
        {
            var order = !originals.HasRow ? -1
                : !rows.HasRow ? 1
                : direction * rows.Current.KeySpan.SequenceCompareTo(originals.Current.KeySpan);
            last = order < 0 ? rows.Current : originals.Current;
            if (!last.IsTombstone)
            {
                batch.Add(last);
                copiedBytes += NeedsCopy(last) ? last.Length : 0;
            }

            if (order <= 0)
            {
                rows.MoveNext();
            }

            if (order >= 0)
            {
                originals.MoveNext();
            }
        }

        Copy(CollectionsMarshal.AsSpan(batch), copiedBytes);
        return originals.HasRow || rows.HasRow ? range.ResumingAfter(last.KeySpan.ToArray()) : null;
    }

    private sealed record Source(RowTree Rows, Func<StoredRow, StoredRow> Unpack);
}
