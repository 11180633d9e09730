using System.Data;
using Raft.Actors.StateMachine.Rows;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>The secondary indexes of a table within one transaction.</summary>
internal sealed class OpenIndexes(Transaction transaction, OpenTable table)
{
    /// <summary>Up to this size, a table is scanned in place of an index that is still being built.</summary>
    public const int MaxScannedRows = 10_000;

    private List<IndexScan>? _loops;
    private List<(IndexDefinition Index, byte[] Key)>? _toCheck;
    private Dictionary<IndexDefinition, RowTree>? _scanned;

    /// <summary>Describes two rows of an earlier release that violate a unique index, if a backfill has found any.</summary>
    public string? OldDuplicate { get; private set; }

    private TableDefinition Definition => table.Definition;

    /// <summary>Lazily reads an index: each entry's key after the index's prefix, and its row.</summary>
    public IEnumerable<(ReadOnlyMemory<byte> Position, StoredRow Row)> Read(IndexDefinition index, KeyRange range)
    {
        table.SaveMoved(index);
        var entries = transaction.IsReadOnly ? range.Read(GetEntries(index), index.Prefix) : ReadWhileChanging(index, range);
        foreach (var entry in entries)
        {
            var row = transaction.Seek(RowKeyOf(entry), SeekMode.At)
                ?? throw new InvalidOperationException($"the index {index.Name} lists a row that {Definition.Name} lacks");
            yield return (entry.Key[index.Prefix.Length..], row);
        }
    }

    public byte[] RowKeyOf(StoredRow entry) => [.. Definition.Prefix, .. IndexDefinition.RowKeyOf(entry)];

    /// <summary>Returns the start of the key of a saved row's entry; null if it has none.</summary>
    public byte[]? FindSavedKey(IndexDefinition index, RowValue row)
    {
        if (!table.IsComplete(index))
        {
            return ComputeKey(index, row);
        }

        var key = Array.Find(row.IndexKeys, one => one.Span.StartsWith(index.Prefix));
        return key.IsEmpty ? null : key.ToArray();
    }

    /// <summary>Notifies the running loops that a row is about to be saved.</summary>
    public void OnSaving(TrackedRow row)
    {
        for (var i = 0; i < _loops?.Count; i++)
        {
            _loops[i].OnSaving(row);
        }
    }

    /// <summary>Returns the <see cref="RowValue.IndexKeys"/> of an object.</summary>
    public ReadOnlyMemory<byte>[] GetKeys(object row) => Definition.Indexes.Count == 0
        ? []
        : [.. Definition.Indexes.Select(index => index.FindKey(row)).OfType<byte[]>()];

    /// <summary>Replaces the entries of a row, before the row itself is written.</summary>
    public void Update(ReadOnlySpan<byte> key, RowValue? before, RowValue? after)
    {
        var rowKey = key[Definition.Prefix.Length..];
        foreach (var indexKey in before?.IndexKeys ?? [])
        {
            if (after?.HasIndexKey(indexKey) != true)
            {
                transaction.Delete([.. indexKey.Span, .. rowKey]);
            }
        }

        foreach (var indexKey in after?.IndexKeys ?? [])
        {
            if (before?.HasIndexKey(indexKey) != true)
            {
                transaction.Write(IndexDefinition.CreateEntry(indexKey.Span, rowKey));
            }
        }

        if (_scanned is not null)
        {
            UpdateScanned(rowKey, before, after);
        }
    }

    /// <summary>
    /// Remembers a row's new values in unique indexes. They are checked at the end, so that rows can swap them.
    /// </summary>
    public void CheckLater(RowValue? before, RowValue after)
    {
        foreach (var (index, key) in FindNewUniqueKeys(before, after))
        {
            // The backfill has not reached this row, but its value stays the same, so it need not wait for the index.
            var isUnchanged = before is { } old && !table.IsComplete(index)
                && ComputeKey(index, old).AsSpan().SequenceEqual(key);
            if (!isUnchanged)
            {
                (_toCheck ??= []).Add((index, key));
            }
        }
    }

    /// <exception cref="ConstraintException">The transaction has given a row the value of another.</exception>
    public void RequireUnique()
    {
        foreach (var (index, key) in _toCheck ?? [])
        {
            if (FindDuplicate(GetEntries(index), index, key) is { } duplicate)
            {
                throw new ConstraintException($"{duplicate}; look the value up in the index before you write it");
            }
        }
    }

    public void NoteDuplicates(RowValue row)
    {
        foreach (var (index, key) in FindNewUniqueKeys(before: null, row))
        {
            OldDuplicate ??= FindDuplicate(transaction, index, key);
        }
    }

    private IEnumerable<StoredRow> ReadWhileChanging(IndexDefinition index, KeyRange range)
    {
        var loop = new IndexScan(table, index, GetEntries(index));
        _loops ??= [];
        _loops.Add(loop);
        try
        {
            foreach (var entry in loop.Read(range))
            {
                yield return entry;
            }
        }
        finally
        {
            _loops.Remove(loop);
        }
    }

    private byte[]? ComputeKey(IndexDefinition index, RowValue row)
    {
        try
        {
            return index.FindKey(Definition.Rows.Read(row));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // A row that cannot be read or indexed has no entry. Its error must not fail the command that replaces it.
            return null;
        }
    }

    private IEnumerable<(IndexDefinition Index, byte[] Key)> FindNewUniqueKeys(RowValue? before, RowValue after)
    {
        foreach (var key in after.IndexKeys)
        {
            if (before?.HasIndexKey(key) != true
                && Definition.Indexes.Find(index => key.Span.StartsWith(index.Prefix)) is { IsUnique: true } unique)
            {
                yield return (unique, key.ToArray());
            }
        }
    }

    private string? FindDuplicate(IRowReader entries, IndexDefinition index, byte[] key)
    {
        if (KeyRange.All.Read(entries, key).Take(2).ToList() is not [var first, var second])
        {
            return null;
        }

        return $"the rows {Definition.Keys.Describe(IndexDefinition.RowKeyOf(first))} and "
            + $"{Definition.Keys.Describe(IndexDefinition.RowKeyOf(second))} of {Definition.Name} both have "
            + $"{index.Keys.Describe(key.AsSpan(index.Prefix.Length))} in the unique index {index.Name}";
    }

    private IRowReader GetEntries(IndexDefinition index)
    {
        if (table.IsComplete(index))
        {
            return transaction;
        }

        _scanned ??= [];
        if (!_scanned.TryGetValue(index, out var entries))
        {
            entries = Scan(index);
            _scanned.Add(index, entries);
        }

        return entries;
    }

    private RowTree Scan(IndexDefinition index)
    {
        if (table.Count > MaxScannedRows)
        {
            // A client gives up on an unsupported command as soon as it would delay a later one.
            var reason = $"the index {index.Name} of {Definition.Name} is not built yet; a leader that declares it builds it";
            RaftFailure refusal = transaction.IsReadOnly ? new Unavailable(reason) : new CommandNotSupported(reason);
            throw transaction.Abort(new CommandRefusedException(refusal));
        }

        var entries = new RowTree();
        foreach (var row in table.Read(KeyRange.All))
        {
            if (index.FindKey(table.Decode(row)) is { } key)
            {
                entries.Put(IndexDefinition.CreateEntry(key, row.KeySpan[Definition.Prefix.Length..]));
            }
        }

        return entries;
    }

    private void UpdateScanned(ReadOnlySpan<byte> rowKey, RowValue? before, RowValue? after)
    {
        foreach (var (index, entries) in _scanned!)
        {
            if (before is { } old && index.FindKey(Definition.Rows.Read(old)) is { } oldKey)
            {
                entries.Delete([.. oldKey, .. rowKey]);
            }

            if (after is { } next && index.FindKey(Definition.Rows.Read(next)) is { } newKey)
            {
                entries.Put(IndexDefinition.CreateEntry(newKey, rowKey));
            }
        }
    }
}
