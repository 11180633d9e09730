using Raft.Tables.Rows;

namespace Raft.Tables.Releases;

/// <summary>
/// Reads a store without the index entries that are wrong for this build. A changed function makes all entries of its index
/// wrong, so neighbours are merged into ranges that a search skips at once, like RocksDB's range tombstones.
/// </summary>
internal sealed class HiddenEntries(IRowReader store) : IRowReader
{
    // The key is the start of a range, and the value is the first key after it. Ranges do not overlap.
    private readonly RowSet _ranges = new();

    public bool IsEmpty => _ranges.IsEmpty;

    public long Bytes => _ranges.Bytes;

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode) => Seek(store, _ranges, key, mode);

    public IStoreView TakeView() => _ranges.TakeView();

    public static StoredRow? Seek(IRowReader store, IRowReader ranges, ReadOnlySpan<byte> key, SeekMode mode)
    {
        var row = store.Seek(key, mode);
        while (row is { } found && FindRange(ranges, found.KeySpan) is { } range)
        {
            row = mode switch
            {
                SeekMode.At => null,
                SeekMode.Before => store.Seek(range.KeySpan, SeekMode.Before),
                _ => store.Seek(range.Value.Span, SeekMode.AtOrAfter),
            };
        }

        return row;
    }

    /// <summary>Hides a stored entry, and the gap up to the next one.</summary>
    public void Hide(ReadOnlySpan<byte> key)
    {
        if (FindRange(_ranges, key) is not null)
        {
            return;
        }

        scoped ReadOnlySpan<byte> end = [(byte)RowKind.Index + 1];
        if (store.Seek(key, SeekMode.After) is { } next && next.KeySpan.SequenceCompareTo(end) < 0)
        {
            end = next.KeySpan;
        }

        while (_ranges.Seek(key, SeekMode.After) is { } following && following.KeySpan.SequenceCompareTo(end) <= 0)
        {
            _ranges.Remove(following.KeySpan);
            if (following.Value.Span.SequenceCompareTo(end) > 0)
            {
                end = following.Value.Span;
            }
        }

        if (_ranges.Seek(key, SeekMode.Before) is { } preceding && preceding.Value.Span.SequenceEqual(key))
        {
            key = preceding.KeySpan;
        }

        _ranges.Put(StoredRow.Of(key, end));
    }

    /// <summary>Shows a stored entry. Each new entry must pass here, because it may lie in a hidden gap.</summary>
    public void Reveal(ReadOnlySpan<byte> key)
    {
        if (FindRange(_ranges, key) is { } range)
        {
            _ranges.Remove(range.KeySpan);
            AddUnlessEmpty(store.Seek(range.KeySpan, SeekMode.AtOrAfter), end: key);
            AddUnlessEmpty(store.Seek(key, SeekMode.After), end: range.Value.Span);
        }
    }

    private void AddUnlessEmpty(StoredRow? first, ReadOnlySpan<byte> end)
    {
        if (first is { } entry && entry.KeySpan.SequenceCompareTo(end) < 0)
        {
            _ranges.Put(StoredRow.Of(entry.KeySpan, end));
        }
    }

    private static StoredRow? FindRange(IRowReader ranges, ReadOnlySpan<byte> key)
    {
        var candidate = ranges.Seek(key, SeekMode.At) ?? ranges.Seek(key, SeekMode.Before);
        return candidate is { } range && key.SequenceCompareTo(range.Value.Span) < 0 ? range : null;
    }
}
