using Raft.Tables.Rows;

namespace Raft.Tables.Releases;

/// <summary>Sorted keys with optional values, which only this server has. Like stored rows, they have checksums.</summary>
internal sealed class RowSet : IRowReader
{
    // A data check has several sets, and nearly all are empty.
    private MemoryRowStore? _rows;

    public long Count { get; private set; }

    public bool IsEmpty => Count == 0;

    public long Bytes => _rows?.Bytes ?? 0;

    public StoredRow? First => Seek([], SeekMode.AtOrAfter);

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode) => _rows?.Seek(key, mode);

    public IStoreView TakeView() => (_rows ?? new MemoryRowStore()).TakeView();

    public bool Contains(ReadOnlySpan<byte> key) => Seek(key, SeekMode.At) is not null;

    public StoredRow? FindFirst(ReadOnlySpan<byte> prefix) =>
        Seek(prefix, SeekMode.AtOrAfter) is { } row && row.KeySpan.StartsWith(prefix) ? row : null;

    public void Add(ReadOnlySpan<byte> key) => Put(StoredRow.Of(key, []));

    public void Put(StoredRow row)
    {
        _rows ??= new MemoryRowStore();
        if (_rows.Put(row) == 0)
        {
            Count++;
        }
    }

    public void Remove(ReadOnlySpan<byte> key)
    {
        if (_rows?.Delete(key) > 0 && --Count == 0)
        {
            _rows = null;
        }
    }
}
