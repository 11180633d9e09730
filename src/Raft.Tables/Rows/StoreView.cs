using System.Runtime.InteropServices;

namespace Raft.Tables.Rows;

/// <summary>
/// Reads a changing store as it was at one moment, with an undo log as in InnoDB. It costs nothing to open, and then the memory
/// of the rows that change while it is open.
/// </summary>
/// <param name="current">The store's rows.</param>
/// <param name="storeLock">The lock under which they change.</param>
/// <param name="isPacked">Returns whether the store may overwrite a row, so that a reader needs a copy.</param>
/// <param name="budget">Limits that memory.</param>
internal sealed class StoreView(RowTree current, Lock storeLock, Func<StoredRow, bool> isPacked, UndoBudget budget)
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
    private volatile Source? _source = new(current, isPacked);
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
    }

    /// <summary>Frees the undo log, after which reading fails. Any thread may call it.</summary>
    public void Expire()
    {
        _hasExpired = true;
        Dispose();
    }

    private static IEnumerator<StoredRow> Scan(RowTree rows, KeyRange range) =>
        (range.IsDescending ? rows.ScanBackward(range.Before!) : rows.Scan(range.From)).GetEnumerator();

    /// <summary>Returns the next row of a range; null at its end. A damaged key could end it early, or hide a row.</summary>
    private static StoredRow? Next(IEnumerator<StoredRow> rows, KeyRange range)
    {
        if (!rows.MoveNext())
        {
            return null;
        }

        var row = rows.Current;
        return range.Contains(row.VerifyKey()) ? row : null;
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
                yield return verifies ? batch[i].Verify() : batch[i];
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
        var undo = _undo ?? throw CreateClosedException();
        var source = _source ?? throw CreateClosedException();
        using var originals = Scan(undo, range);
        using var rows = Scan(source.Rows, range);
        var original = Next(originals, range);
        var row = Next(rows, range);
        var direction = range.IsDescending ? -1 : 1;
        var copiedBytes = 0;
        KeyRange? rest = null;
        for (var count = 1; rest is null && (original is not null || row is not null); count++)
        {
            var order = original is null ? -1 : (direction * row?.KeySpan.SequenceCompareTo(original.Value.KeySpan)) ?? 1;
            var next = order < 0 ? row!.Value : original!.Value;
            if (!next.IsTombstone)
            {
                batch.Add(next);
                copiedBytes += source.IsPacked(next) ? next.Length : 0;
            }

            row = order <= 0 ? Next(rows, range) : row;
            original = order >= 0 ? Next(originals, range) : original;
            if ((count == maxRows || copiedBytes >= MaxCopiedBytes) && (row ?? original) is not null)
            {
                rest = range.ResumingAfter(next.KeySpan.ToArray());
            }
        }

        source.Unpack(CollectionsMarshal.AsSpan(batch), copiedBytes);
        return rest;
    }

    private sealed record Source(RowTree Rows, Func<StoredRow, bool> IsPacked)
    {
        public StoredRow Unpack(StoredRow row) => IsPacked(row) ? row.Copy() : row;

        /// <summary>Replaces the packed rows, which have a given size in all, by copies in one array.</summary>
        public void Unpack(Span<StoredRow> rows, int bytes)
        {
            var copies = GC.AllocateUninitializedArray<byte>(bytes);
            var position = 0;
            foreach (ref var row in rows)
            {
                if (IsPacked(row))
                {
                    row = row.CopyTo(copies, position);
                    position += row.Length;
                }
            }
        }
    }
}
