using System.Runtime.InteropServices;
using Raft.Tables.Rows;

namespace Raft.Tables.Schemas;

/// <summary>Tracks which stored schemas are in use, so that a release is compared only after a change.</summary>
internal sealed class SchemaUsage
{
    // The number of timers or messages by their schema's ID.
    private readonly Dictionary<(RowKind Kind, ulong Id), int> _used = [];

    // An outbox or a queue is empty between most of its items, and must not be compared again for each.
    private readonly HashSet<(RowKind Kind, ulong Id)> _compatible = [];

    // A state has few tables, and comparing their prefixes allocates nothing.
    private readonly List<(byte[] Prefix, byte[] History)> _histories = [];
    private SchemaCatalog? _tables;
    private SchemaCatalog? _catalog;

    /// <summary>Whether this release was found to fit all schemas in use.</summary>
    public bool IsKnownCompatible { get; private set; }

    /// <summary>The number of schemas and histories that were stored.</summary>
    public long Changes { get; private set; }

    /// <summary>Returns the schemas in use. It is the same instance until they change.</summary>
    public SchemaCatalog GetCatalog(IRowReader rows) => _catalog ??= ReadCatalog(rows);

    public void MarkCompatible()
    {
        _compatible.UnionWith(_used.Keys);
        IsKnownCompatible = true;
    }

    /// <summary>Returns the serialized <see cref="SchemaHistory"/> of a row's table; null if none.</summary>
    public byte[]? FindHistory(ReadOnlySpan<byte> rowKey)
    {
        foreach (var (prefix, history) in _histories)
        {
            if (rowKey.StartsWith(prefix))
            {
                return history;
            }
        }

        return null;
    }

    public void OnSchemaStored(StoredRow row)
    {
        var prefix = row.KeySpan[1..].ToArray();
        if (RowKeys.KindOf(prefix) == RowKind.Table)
        {
            _histories.RemoveAll(table => table.Prefix.SequenceEqual(prefix));
            _histories.Add((prefix, row.Value.ToArray()));
        }

        Changes++;
        _tables = null;
        _catalog = null;
        _compatible.Clear();
        IsKnownCompatible = false;
    }

    /// <summary>Counts a timer or a message that was added or removed. Without an ID, there is nothing to count.</summary>
    public void Count(RowKind kind, ulong? schemaId, int change)
    {
        if (schemaId is not { } id)
        {
            return;
        }

        ref var count = ref CollectionsMarshal.GetValueRefOrAddDefault(_used, (kind, id), out var wasUsed);
        count += change;
        if (count == 0)
        {
            _used.Remove((kind, id));
            _catalog = null;
        }
        else if (!wasUsed)
        {
            IsKnownCompatible &= _compatible.Contains((kind, id));
            _catalog = null;
        }
    }

    private SchemaCatalog ReadCatalog(IRowReader rows)
    {
        _tables ??= SchemaRows.ReadTables(rows);
        var effects = _used.Keys
            .Select(used => (used.Kind, Schema: SchemaRows.Read(rows, used.Id)))
            .Select(static used => new SchemaEntry(used.Kind, used.Schema.Name, Version: 0, used.Schema))
            .ToList();
        return effects.Count == 0 ? _tables : new SchemaCatalog([.. _tables.Entries, .. effects]);
    }
}
