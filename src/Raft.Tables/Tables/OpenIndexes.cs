using System.Data;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>The secondary indexes of a table within one transaction.</summary>
internal sealed class OpenIndexes(Transaction transaction, OpenTable table)
{
    private List<IndexScan>? _loops;
    private List<(IndexDefinition Index, byte[] Key, bool IsRepair)>? _toCheck;

    private TableDefinition Definition => table.Definition;

    /// <summary>Lazily reads an index: each entry's key after the index's prefix, and its row.</summary>
    public IEnumerable<(ReadOnlyMemory<byte> Position, StoredRow Row)> Read(IndexDefinition index, KeyRange range)
    {
        RequireChecked(index);
        RequireAllRows(index);
        table.SaveMoved(index);
        var entries = transaction.IsReadOnly ? range.Read(transaction, index.Prefix) : ReadWhileChanging(index, range);
        foreach (var entry in entries)
        {
            var row = transaction.Seek(RowKeyOf(entry), SeekMode.At)
                ?? throw new InvalidOperationException($"the index {index.Name} lists a row that {Definition.Name} lacks");
            yield return (entry.Key[index.Prefix.Length..], row);
        }
    }

    public byte[] RowKeyOf(StoredRow entry) => [.. Definition.Prefix, .. IndexDefinition.RowKeyOf(entry)];

    /// <summary>Returns the starts of the keys of a saved row's entries in an index.</summary>
    public ReadOnlyMemory<byte>[] FindSavedKeys(IndexDefinition index, ReadOnlySpan<byte> rowKey, RowValue row) =>
        index.SelectOwn(GetListedKeys(rowKey, row));

    /// <summary>Notifies the running loops that a row is about to be saved.</summary>
    public void OnSaving(TrackedRow row)
    {
        for (var i = 0; i < _loops?.Count; i++)
        {
            _loops[i].OnSaving(row);
        }
    }

    /// <summary>Returns the <see cref="RowValue.IndexKeys"/> of an object.</summary>
    public ReadOnlyMemory<byte>[] GetKeys(object row)
    {
        ReadOnlyMemory<byte>[] keys = [];
        foreach (var index in Definition.Indexes)
        {
            keys = keys is [] ? index.FindKeys(row) : [.. keys, .. index.FindKeys(row)];
        }

        return keys;
    }

    /// <summary>Returns the index keys under which this server lists a row. Another build may have stored others.</summary>
    public ReadOnlyMemory<byte>[] GetListedKeys(ReadOnlySpan<byte> key, RowValue row)
    {
        transaction.RequireActive();
        return transaction.LocalIndexes?.FindLocalKeys(Definition, key, row) ?? row.IndexKeys;
    }

    /// <inheritdoc cref="ILocalIndexes.GetGeneration"/>
    public ulong GetGeneration(IndexDefinition index)
    {
        RequireChecked(index);
        return transaction.LocalIndexes?.GetGeneration(index) ?? 0;
    }

    /// <summary>Replaces the entries of a row, before the row itself is written.</summary>
    public void Update(ReadOnlySpan<byte> key, RowValue? before, RowValue? after)
    {
        var rowKey = key[Definition.Prefix.Length..];
        var stored = before?.IndexKeys ?? [];
        var listed = before is { } old ? GetListedKeys(key, old) : stored;

        // The writes must correct the stored entries, and also this server's local ones until they are applied.
        foreach (var indexKey in listed == stored ? stored : [.. stored, .. listed])
        {
            if (after?.HasIndexKey(indexKey) != true)
            {
                transaction.Delete([.. indexKey.Span, .. rowKey]);
            }
        }

        foreach (var indexKey in after?.IndexKeys ?? [])
        {
            var isNewValue = !RowValue.Contains(listed, indexKey.Span);
            if (isNewValue || !RowValue.Contains(stored, indexKey.Span))
            {
                transaction.Write(IndexDefinition.CreateEntry(indexKey.Span, rowKey));
            }

            // Unique values are checked at the end, so that rows can swap them.
            if (isNewValue && Definition.FindIndex(indexKey.Span) is { IsUnique: true } unique)
            {
                _toCheck ??= [];
                _toCheck.Add((unique, indexKey.ToArray(), IsRepair: transaction.LocalIndexes?.HasFinding(key) == true));
            }
        }
    }

    /// <exception cref="ConstraintException">The transaction has given a row the value of another.</exception>
    public void RequireUnique()
    {
        foreach (var (index, key, isRepair) in _toCheck ?? [])
        {
            RequireChecked(index);

            // Each missing row would otherwise prevent the repair of the others. Its own repair is checked in turn.
            if (!isRepair)
            {
                RequireAllRows(index);
            }

            // The caller must learn nothing about the other row, which may be another customer's.
            if (Definition.FindDuplicate(transaction, index, key) is not null)
            {
                throw new ConstraintException(
                    $"two rows of {Definition.Name} would have the same value in the unique index {index.Name}; look the "
                    + "value up in the index before you write it");
            }
        }
    }

    private IEnumerable<StoredRow> ReadWhileChanging(IndexDefinition index, KeyRange range)
    {
        var loop = new IndexScan(table, index, transaction);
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

    private void RequireChecked(IndexDefinition index)
    {
        if (transaction.LocalIndexes?.FindDelay(Definition, index) is { } delay)
        {
            // The wait ends by itself, so the client must retry.
            var reason = $"the index {index.Name} of {Definition.Name} cannot be used until {delay}; 'raftctl status' shows the "
                + "progress";
            throw transaction.Abort(new CommandRefusedException(new Unavailable(reason)));
        }
    }

    private void RequireAllRows(IndexDefinition index)
    {
        if (transaction.LocalIndexes?.FindMissingRow(Definition, index) is { } missing)
        {
            throw transaction.Abort(new NotSupportedException($"the index {index.Name} lacks a row, because {missing}"));
        }
    }
}
