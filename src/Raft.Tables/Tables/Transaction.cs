using System.Collections;
using System.Runtime.ExceptionServices;
using Raft.Tables.Json;
using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>
/// One run of a handler. It reads its own writes on top of rows that it never changes, so discarding it is the whole rollback.
/// </summary>
internal sealed class Transaction : IRowReader
{
    // Objects take several times the memory of their rows, and a command keeps them all to find its changes.
    private const long MaxLoadedBytes = 16 * 1024 * 1024;
    private const int BytesPerLoadedRow = 128;

    private const int CostPerRow = 512;
    private const int RowsPerYield = 128;

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly RowTree _writes = new();
    private readonly List<OpenTable> _tables = [];
    private readonly IRowReader _stored;
    private readonly RowOverlay _rows;
    private Dictionary<object, (RowType Type, RowValue Row)>? _loaded;
    private long _loadedBytes;
    private long _readCost;
    private volatile bool _hasEnded;

    // The query of which this is a part, and with which it ends.
    private Transaction? _whole;

    /// <param name="rows">The rows before the transaction.</param>
    /// <param name="level">How rows are stored.</param>
    /// <param name="maxBytes">The limit of <see cref="Bytes"/>.</param>
    public Transaction(IRowReader rows, SchemaLevel level, long maxBytes = long.MaxValue)
    {
        _stored = rows;
        _rows = new RowOverlay(_writes, rows);
        MaxBytes = maxBytes;
        Level = level;
    }

    public SchemaLevel Level { get; }

    /// <summary>The limit of <see cref="Bytes"/>.</summary>
    public long MaxBytes { get; }

    /// <summary>How the rows and their index entries relate to this build; null if it has written them all.</summary>
    public ILocalIndexes? LocalIndexes { get; init; }

    /// <summary>Whether the handler is a query's.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>Whether this only holds the rows of a table outside of any state, which any thread may use.</summary>
    public bool IsDetached { get; init; }

    /// <summary>The number of the tables' rows and index entries that were read.</summary>
    public long RowsRead { get; private set; }

    /// <summary>The bytes of rows, plus an overhead for each, beyond which reading counts as long.</summary>
    public long LongReadCost { get; set; }

    /// <summary>Called each time that this much has been read. It may abort the transaction.</summary>
    public Action<Transaction>? OnLongRead { get; set; }

    /// <summary>The threads on which a query may aggregate a range.</summary>
    public ScanWorkers Workers { get; set; } = ScanWorkers.None;

    /// <summary>
    /// Whether a <see cref="ParallelScan{TResult}"/> runs. Any use is then refused, because it would otherwise work only in the
    /// parts that happen to run on the query's thread.
    /// </summary>
    public bool IsSplit { get; set; }

    /// <summary>Whether this is a part on a spare thread, which hands its core to any other thread that waits for one.</summary>
    public bool Yields { get; set; }

    /// <summary>The size of the writes and the result.</summary>
    public long Bytes { get; private set; }

    /// <summary>The exception that ends this transaction even if the handler has caught it; null if there is none.</summary>
    public Exception? AbortCause { get; private set; }

    /// <summary>The state as the handler sees it; null until it is used.</summary>
    public object? Root { get; set; }

    /// <summary>The state as it was read, for <see cref="RowType.Update"/>; null if that is not known.</summary>
    public object? RootAsLoaded { get; set; }

    /// <summary>The origins of the objects in the loaded rows that have unknown properties; null if none has any.</summary>
    public RowMatcher? Origins { get; private set; }

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
    {
        RequireActive();
        try
        {
            return Count(_rows.Seek(key, mode));
        }
        catch (Exception cause) when (cause is StateDamagedException or IOException)
        {
            AbortCause = cause;
            throw;
        }
    }

    /// <summary>Reads a range. A query has no writes that its loop would have to meet, so it can read ahead.</summary>
    public IEnumerable<StoredRow> ReadRange(KeyRange range) => IsReadOnly ? ReadStored(range) : range.SeekEach(this);

    /// <summary>Cuts a query's range of a table or an index into at least one part, in the order of reading.</summary>
    public List<KeyRange> Split(KeyRange range, byte[] prefix)
    {
        List<KeyRange> parts = [range];
        using var cuts = _stored.FindCuts(range.Below(prefix), Workers.RowsPerPart).GetEnumerator();
        while (MoveNext(cuts))
        {
            var cut = cuts.Current[prefix.Length..];
            parts[^1] = parts[^1].EndingBefore(cut);
            parts.Add(range.StartingAt(cut));
        }

        if (range.IsDescending)
        {
            parts.Reverse();
        }

        return parts;
    }

    /// <summary>Creates a transaction for the calling thread, with this query's rows and limits.</summary>
    public Transaction CreatePart() => new(_stored, Level)
    {
        _whole = this,
        IsReadOnly = true,
        LocalIndexes = LocalIndexes,
        LongReadCost = LongReadCost,
        OnLongRead = OnLongRead,
    };

    /// <summary>Counts what a part has read as this query's own, because each part may stay below the limit.</summary>
    public void CountReadsOf(Transaction part) => Count(part.RowsRead, part._readCost);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Write(StoredRow.Of(key, value));

    public void Delete(ReadOnlySpan<byte> key) => Write(StoredRow.TombstoneOf(key));

    public void Write(StoredRow row)
    {
        RequireWritable();
        var replaced = _rows.Put(row);
        AddBytes(row.Bytes.Length - (replaced?.Bytes.Length ?? 0));
    }

    /// <exception cref="InvalidOperationException">The transaction has become too large.</exception>
    public void AddBytes(int count)
    {
        Bytes += count;
        if (Bytes > MaxBytes)
        {
            throw Abort(new InvalidOperationException(
                $"the transaction's rows, messages and result have at least {Bytes} bytes, but the limit is {MaxBytes} "
                + "(raft.transactions.max-bytes, or the frame size); split the work into several commands"));
        }
    }

    /// <summary>Records that a command's handler has got the object of a row.</summary>
    /// <exception cref="InvalidOperationException">It holds too many.</exception>
    public void OnLoaded(object value, RowType type, RowValue row)
    {
        _loadedBytes += row.Json.Length + BytesPerLoadedRow;
        if (_loadedBytes > MaxLoadedBytes)
        {
            throw Abort(new InvalidOperationException(
                $"the command has read more than {MaxLoadedBytes >> 20} MiB of rows, which it must all keep in memory; scan in a "
                + "query, use an index, or handle one page per command"));
        }

        _loaded ??= new(ReferenceEqualityComparer.Instance);
        _loaded[value] = (type, row);
        AddOrigins(value, type, row);
    }

    /// <summary>Lets a row's unknown properties follow its objects, wherever the handler stores them.</summary>
    public void AddOrigins(object value, RowType type, RowValue row)
    {
        if (!IsReadOnly && !row.WasReadDirectly && type.Codec.MayChangeInPlace && row.Version == type.LatestVersion
            && type.FindUnknown(row) is not null)
        {
            Origins ??= new RowMatcher();
            type.Codec.AddOrigins(value, type.Complete(row).Span, Origins);
        }
    }

    /// <summary>Returns the row from which the handler got an object, if a table of a type could hold that row.</summary>
    public RowValue? FindOrigin(object value, RowType type) =>
        _loaded is not null && _loaded.TryGetValue(value, out var origin) && type.StoresLike(origin.Type) ? origin.Row : null;

    public OpenTable Open(TableDefinition table)
    {
        RequireActive();
        foreach (var open in _tables)
        {
            if (open.Definition == table)
            {
                return open;
            }
        }

        _tables.Add(new OpenTable(this, table));
        return _tables[^1];
    }

    /// <summary>Writes the objects that have changed, checks the unique indexes, and forgets all objects.</summary>
    public void SaveTables()
    {
        for (var i = 0; i < _tables.Count; i++)
        {
            _tables[i].Save();
            _tables[i].Indexes.RequireUnique();
        }

        SaveCounts();
        _tables.Clear();
    }

    /// <summary>Returns the writes in the order of their keys.</summary>
    public StoredRow[] GetWrites()
    {
        ThrowIfAborted();
        SaveCounts();
        return [.. _writes.Scan()];
    }

    /// <summary>Records an exception as the <see cref="AbortCause"/>, and returns it.</summary>
    public Exception Abort(Exception cause)
    {
        AbortCause ??= cause;
        return cause;
    }

    public void ThrowIfAborted()
    {
        if (AbortCause is not null)
        {
            ExceptionDispatchInfo.Throw(AbortCause);
        }
    }

    /// <summary>Makes every later use throw. Another thread may call this while the handler still runs.</summary>
    public void End() => _hasEnded = true;

    public void RequireActive()
    {
        if (IsSplit)
        {
            throw new InvalidOperationException(
                "the state was used within AggregateInParallel; read only the part that its function gets, and look up other "
                + "rows before or after the call");
        }

        if (_hasEnded || _whole is { _hasEnded: true } || (_thread != Environment.CurrentManagedThreadId && !IsDetached))
        {
            throw new InvalidOperationException(
                "the state or a command's context was used after its handler had ended, or on another thread; use them only "
                + "in the handler itself, and send an outbox message for later work");
        }
    }

    public void RequireWritable()
    {
        RequireActive();
        if (IsReadOnly)
        {
            throw new InvalidOperationException("a query tried to change the state; make the change in a command");
        }
    }

    private IEnumerable<StoredRow> ReadStored(KeyRange range)
    {
        using var rows = _stored.ReadRange(range).GetEnumerator();
        while (MoveNext(rows))
        {
            var row = rows.Current;
            Count(row);
            yield return row;
        }
    }

    private bool MoveNext(IEnumerator stored)
    {
        RequireActive();
        try
        {
            return stored.MoveNext();
        }
        catch (Exception cause) when (cause is StateDamagedException or IOException)
        {
            AbortCause = cause;
            throw;
        }
    }

    private StoredRow? Count(StoredRow? read)
    {
        if (read is { } row && RowKeys.KindOf(row.KeySpan) is RowKind.Table or RowKind.Index)
        {
            Count(rows: 1, cost: row.Length + CostPerRow);
        }

        return read;
    }

    private void Count(long rows, long cost)
    {
        RowsRead += rows;
        _readCost += cost;
        if (Yields && RowsRead % RowsPerYield == 0)
        {
            Thread.Yield();
        }

        if (_readCost > LongReadCost && OnLongRead is { } notify)
        {
            _readCost = 0;
            notify(this);
        }
    }

    private void SaveCounts() => _tables.ForEach(static table => table.SaveCount());
}
