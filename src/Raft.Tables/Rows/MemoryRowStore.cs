using System.Runtime.CompilerServices;

namespace Raft.Tables.Rows;

/// <summary>
/// Keeps rows in memory. The small rows of tables and indexes are packed into slabs and overwritten in place, so the garbage
/// collector neither traces them nor lets their old versions pile up. Readers get copies of those.
/// </summary>
/// <remarks>
/// One thread at a time may call the methods. Any thread may read a view. What runs for each row is optimized at once, because
/// .NET optimizes nothing while a process starts, and that is when all rows are loaded.
/// </remarks>
internal sealed class MemoryRowStore(UndoBudget? undoBudget = null) : IRowStore
{
    /// <summary>A larger row is never overwritten, so a reader needs no copy of it.</summary>
    public const int MaxPackedBytes = 2048;

    private const int CellAlignment = 16;

    private readonly RowTree _rows = new();
    private readonly Dictionary<int, RowSlabs> _slabs = [];

    // Excludes the views' readers while the rows change.
    private readonly Lock _lock = new();

    // The references are weak, because a view may be lost in the mailbox of an actor that stops.
    private readonly List<WeakReference<StoreView>> _views = [];

    public long Bytes { get; private set; }

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode) => _rows.Seek(key, mode) is { } row ? Unpack(row) : null;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int Put(StoredRow row)
    {
        lock (_lock)
        {
            var replaced = _rows.Find(row.KeySpan);
            NotifyViews(row.KeySpan, replaced, isDeletion: false);
            if (replaced is { } old && CellBytesOf(old) is { } size && size == CellBytesOf(row))
            {
                var packed = row.CopyOver(old);
                if (packed.Length != old.Length)
                {
                    _rows.Put(packed);
                }
            }
            else
            {
                _rows.Put(Pack(row));
                Free(replaced);
            }

            var replacedBytes = replaced?.MemoryBytes ?? 0;
            Bytes += row.MemoryBytes - replacedBytes;
            return replacedBytes;
        }
    }

    /// <summary>Adds a row of a snapshot to a new store, without a search.</summary>
    /// <exception cref="InvalidDataException">The row's key is not above all others.</exception>
    public void Append(StoredRow row)
    {
        _rows.Append(Pack(row));
        Bytes += row.MemoryBytes;
    }

    public int Delete(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            if (_rows.Find(key) is not { } deleted)
            {
                return 0;
            }

            NotifyViews(key, deleted, isDeletion: true);
            _rows.Delete(key);
            Free(deleted);
            Bytes -= deleted.MemoryBytes;
            return deleted.MemoryBytes;
        }
    }

    public IStoreView TakeView()
    {
        var budget = undoBudget ?? UndoBudget.OfProcess;
        var view = new StoreView(_rows, _lock, Unpack, budget);
        budget.Register(view);
        _views.RemoveAll(static weak => StoreView.GetOpen(weak) is null);
        _views.Add(new WeakReference<StoreView>(view));
        return view;
    }

    /// <summary>
    /// Returns the size of a row's cell; null if it keeps its own array. The library's rows do, because the queues of timers and
    /// messages refer to them.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int? CellBytesOf(StoredRow row) =>
        row.Length <= MaxPackedBytes && RowKeys.KindOf(row.KeySpan) is RowKind.Table or RowKind.Index
            ? (row.Length + CellAlignment - 1) / CellAlignment * CellAlignment
            : null;

    /// <summary>Returns a row that never changes, for one whose key is verified.</summary>
    private static StoredRow Unpack(StoredRow row) => CellBytesOf(row) is null ? row : row.Copy();

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private StoredRow Pack(StoredRow row)
    {
        if (CellBytesOf(row) is not { } size)
        {
            return row;
        }

        if (!_slabs.TryGetValue(size, out var slabs))
        {
            slabs = new RowSlabs(size);
            _slabs.Add(size, slabs);
        }

        return slabs.Push(row);
    }

    /// <summary>Fills the cell of a row that has left the tree with the last row of its size.</summary>
    private void Free(StoredRow? row)
    {
        if (row is not { } freed || CellBytesOf(freed) is not { } size)
        {
            return;
        }

        var slabs = _slabs[size];
        if (!slabs.Last.IsSameInstance(freed))
        {
            if (_rows.Find(slabs.Last.VerifyKey()) is not { } moved || !moved.IsSameInstance(slabs.Last))
            {
                throw new StateDamagedException("a row in memory is missing from the tree of rows");
            }

            _rows.Put(moved.CopyOver(freed));
        }

        slabs.Pop();
    }

    private void NotifyViews(ReadOnlySpan<byte> key, StoredRow? current, bool isDeletion)
    {
        for (var i = _views.Count - 1; i >= 0; i--)
        {
            if (StoreView.GetOpen(_views[i]) is { } view)
            {
                view.OnChanging(key, current, isDeletion);
            }
            else
            {
                _views.RemoveAt(i);
            }
        }
    }
}
