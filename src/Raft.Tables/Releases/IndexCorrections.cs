using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Releases;

/// <summary>
/// The temporary local indexes: the difference between the stored entries and those that this build computes. Reading the store
/// through them shows complete indexes. They shrink as the backfill rewrites their rows.
/// </summary>
internal sealed class IndexCorrections(IRowReader store) : IRowReader
{
    private readonly RowSet _added = new();

    // All index keys of each row that has a correction. A write needs them to find the row's added entries.
    private readonly RowSet _keysByRow = new();
    private HiddenEntries _hidden = new(store);

    public bool IsEmpty => _keysByRow.IsEmpty;

    public long Bytes => _added.Bytes + _hidden.Bytes + _keysByRow.Bytes;

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode) =>
        Nearer(_hidden.Seek(key, mode), _added.Seek(key, mode), mode);

    /// <summary>Opens a view of the corrections as they are now, on top of a view of the store.</summary>
    public View TakeView(IRowReader storeView) => new(storeView, _hidden.TakeView(), _added.TakeView());

    /// <summary>Returns this build's index keys of a row; null if the row has no correction.</summary>
    public ReadOnlyMemory<byte>[]? FindKeys(ReadOnlySpan<byte> key) =>
        _keysByRow.Seek(key, SeekMode.At) is { } row ? RowValue.Decode(row.Value).IndexKeys : null;

    /// <summary>Lists a stored row under this build's index keys.</summary>
    public void Add(TableDefinition table, StoredRow row, ReadOnlyMemory<byte>[] localKeys)
    {
        var stored = RowValue.Decode(row.Value);
        var local = new RowValue(Version: 0, localKeys, Json: default);
        var rowKey = row.KeySpan[table.Prefix.Length..];
        foreach (var key in localKeys)
        {
            if (!stored.HasIndexKey(key))
            {
                _added.Put(IndexDefinition.CreateEntry(key.Span, rowKey));
            }
        }

        foreach (var key in stored.IndexKeys)
        {
            if (!local.HasIndexKey(key) && table.FindIndex(key.Span) is not null)
            {
                _hidden.Hide([.. key.Span, .. rowKey]);
            }
        }

        _keysByRow.Put(StoredRow.Of(row.KeySpan, local.Encode()));
    }

    /// <summary>Lists a row under its stored index keys again.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="value">Its present value; null if it was deleted.</param>
    public void Remove(ReadOnlySpan<byte> key, ReadOnlyMemory<byte>? value)
    {
        var rowKey = key[RowKeys.TablePrefixOf(key).Length..];
        if (FindKeys(key) is { } localKeys)
        {
            _keysByRow.Remove(key);
            foreach (var indexKey in localKeys)
            {
                _added.Remove([.. indexKey.Span, .. rowKey]);
            }
        }

        // A hidden range outlives the entries that a write has deleted. Without corrections, no range hides anything.
        if (IsEmpty && !_hidden.IsEmpty)
        {
            _hidden = new HiddenEntries(store);
        }

        if (!_hidden.IsEmpty && value is { } stored)
        {
            foreach (var indexKey in RowValue.Decode(stored).IndexKeys)
            {
                _hidden.Reveal([.. indexKey.Span, .. rowKey]);
            }
        }
    }

    private static StoredRow? Nearer(StoredRow? stored, StoredRow? local, SeekMode mode) =>
        local is { } added && !RowOverlay.IsNearer(stored, added, mode) ? added : stored;

    public sealed class View(IRowReader store, IStoreView hidden, IStoreView added) : IRowReader, IDisposable
    {
        public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode) =>
            Nearer(HiddenEntries.Seek(store, hidden, key, mode), added.Seek(key, mode), mode);

        // Only index entries have corrections.
        public IEnumerable<StoredRow> ReadRange(KeyRange range) =>
            RowKeys.KindOf(range.From) == RowKind.Table ? store.ReadRange(range) : range.SeekEach(this);

        public IEnumerable<byte[]> FindCuts(KeyRange range, int rows) => store.FindCuts(range, rows);

        public void Dispose()
        {
            hidden.Dispose();
            added.Dispose();
        }
    }
}
