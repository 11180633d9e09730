using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using Raft.Actors.Common.Logging;
using Raft.Tables.Keys;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Client;

/// <summary>A watcher's immutable copy of some rows. It compares keys by their stored bytes, as the table does.</summary>
internal sealed class TableCopy<TKey, TRow> : IReadOnlyDictionary<TKey, TRow>
    where TKey : notnull
{
    private readonly byte[] _prefix;
    private readonly ImmutableSortedDictionary<ReadOnlyMemory<byte>, Entry> _entries;

    private TableCopy(byte[] prefix, ImmutableSortedDictionary<ReadOnlyMemory<byte>, Entry> entries)
    {
        _prefix = prefix;
        _entries = entries;
    }

    public int Count => _entries.Count;

    public IEnumerable<TKey> Keys => _entries.Values.Select(static entry => entry.Key);

    public IEnumerable<TRow> Values => _entries.Values.Select(static entry => entry.Row);

    public IEnumerable<(ReadOnlyMemory<byte> Stored, TKey Key)> StoredKeys =>
        _entries.Select(static entry => (entry.Key, entry.Value.Key));

    public TRow this[TKey key] =>
        TryGetValue(key, out var row) ? row : throw new KeyNotFoundException("there is no row with that key").WithKey(key);

    public static TableCopy<TKey, TRow> CreateEmpty(byte[] prefix, bool isDescending)
    {
        var order = isDescending
            ? Comparer<ReadOnlyMemory<byte>>.Create(static (left, right) => RowKeys.Order.Compare(right, left))
            : RowKeys.Order;
        return new(prefix, ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, Entry>(order));
    }

    /// <summary>Returns whether this copy is already as a change would leave it.</summary>
    public bool Reflects(KeyChange change) => _entries.GetValueOrDefault(change.Key)?.Hash == HashOf(change);

    // A slice of the key would keep its whole message in memory.
    public TableCopy<TKey, TRow> With(KeyChange stored, Change<TKey, TRow> decoded) => HashOf(stored) is { } hash
        ? new(_prefix, _entries.SetItem(stored.Key.ToArray(), new Entry(decoded.Key, decoded.Value!, hash)))
        : Without(stored.Key);

    public TableCopy<TKey, TRow> Without(ReadOnlyMemory<byte> key) => new(_prefix, _entries.Remove(key));

    public bool ContainsKey(TKey key) => TryGetValue(key, out _);

    public bool TryGetValue(TKey key, [MaybeNullWhen(false)] out TRow value)
    {
        var entry = _entries.GetValueOrDefault(KeyCodec.Of(typeof(TKey)).Encode(key, _prefix));
        value = entry is null ? default : entry.Row;
        return entry is not null;
    }

    public IEnumerator<KeyValuePair<TKey, TRow>> GetEnumerator() =>
        _entries.Values.Select(static entry => KeyValuePair.Create(entry.Key, entry.Row)).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static UInt128? HashOf(KeyChange change)
    {
        if (change.Value is not { } bytes)
        {
            return null;
        }

        var row = RowValue.Decode(bytes);
        return XxHash128.HashToUInt128(row.Json.Span, seed: row.Version);
    }

    private sealed record Entry(TKey Key, TRow Row, UInt128 Hash);
}
