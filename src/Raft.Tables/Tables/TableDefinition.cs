using Raft.Tables.Json;
using Raft.Tables.Keys;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;

namespace Raft.Tables.Tables;

/// <summary>The versions and options that decide how this server stores rows, besides the declarations of its tables.</summary>
/// <param name="Version">The group's command version. The migrations up to it have begun.</param>
/// <param name="Build">Identifies the application's code.</param>
internal readonly record struct SchemaLevel(int Version, string Build)
{
    /// <summary>Whether the data check has let this server become ready.</summary>
    public bool IsAdmitted { get; init; }

    /// <summary>Whether this build has led as a ready server, so that deploying it is a restart or a rollback.</summary>
    public bool HasServed { get; init; }

    /// <summary>Whether this build's types conflict with any stored ones, so that they must not be recorded.</summary>
    public bool HasConflict { get; init; }
}

/// <summary>A table as this release declares it. It changes only in the state machine's constructor.</summary>
internal sealed class TableDefinition(string name, Type keyType, Type rowType)
{
    private DecodedEntry? _lastRead;

    public string Name => name;

    /// <summary>The names of the state's tables, and those that it declares as removed.</summary>
    public IReadOnlyList<string> KnownNames { get; init; } = [];

    /// <summary>Whether its name is given with <see cref="PayloadNameAttribute"/>, and so means the stored rows.</summary>
    public bool IsNameDeclared { get; init; }

    /// <summary>The names of the tuple elements in the declaration of its key and its row.</summary>
    public ImmutableArray<string> TupleNames { get; init; } = [];

    public KeyCodec Keys { get; } = KeyCodec.Of(keyType);

    public KeyFormat KeyType => Keys.Format;

    public RowType Rows { get; } = new(name, rowType, RowCodec.Of);

    public List<IndexDefinition> Indexes { get; } = [];

    public byte[] Prefix { get; } = RowKeys.TablePrefix(name);

    public StoredSchemas Schemas => field ??= new(new DeclaredSchemas(Rows, Keys, TupleNames), Prefix);

    public byte[] CatalogKey { get; } = RowKeys.Named(RowKind.Catalog, name);

    public byte[] CountKey { get; } = RowKeys.Named(RowKind.Count, name);

    /// <summary>Returns the table's catalog entry; null if it has never had a row.</summary>
    public CatalogEntry? ReadCatalog(IRowReader rows)
    {
        if (rows.Seek(CatalogKey, SeekMode.At) is not { } row)
        {
            return null;
        }

        var last = _lastRead;
        if (last is null || !last.Row.HasSameBytes(row))
        {
            _lastRead = last = new DecodedEntry(row, CatalogEntry.Decode(row.Value));
        }

        return last.Entry;
    }

    /// <summary>Returns the index to which the key of an entry belongs; null if this table declares none with that ID.</summary>
    public IndexDefinition? FindIndex(ReadOnlySpan<byte> key)
    {
        foreach (var index in Indexes)
        {
            if (key.StartsWith(index.Prefix))
            {
                return index;
            }
        }

        return null;
    }

    /// <summary>Describes two rows that have one value in a unique index; null if there are none.</summary>
    public string? FindDuplicate(IRowReader entries, IndexDefinition index, byte[] key)
    {
        if (KeyRange.All.Read(entries, key).Take(2).ToList() is not [var first, var second])
        {
            return null;
        }

        return $"the rows {Keys.FingerprintOf(IndexDefinition.RowKeyOf(first))} and "
            + $"{Keys.FingerprintOf(IndexDefinition.RowKeyOf(second))} of {name} have the same value in the unique index "
            + index.Name;
    }

    /// <summary>Returns why a new build may not mean what it would find in this table; null if there is no doubt.</summary>
    public string? FindDoubt(IRowReader rows)
    {
        if (DeclaredTables.Read(rows) is not { } last || last.Current.Contains(name))
        {
            return null;
        }

        if (!IsNameDeclared && last.Retired.Contains(name) && KeyRange.All.Read(rows, Prefix).Any())
        {
            return $"the table {name} has the name of a removed one, and would show the rows that are left. Take them back with "
                + $"[PayloadName(\"{name}\")], or give it another stored name with [PayloadName]";
        }

        var lacked = last.Current.Except(KnownNames).FirstOrDefault();
        return lacked is null
            ? null
            : $"the table {name} is new, and this release lacks the stored table {lacked}. If it was renamed, add "
                + $"[PayloadName(\"{lacked}\")] to it; if not, add [RemovedProperty(\"{lacked}\")] to the state's class";
    }

    /// <exception cref="NotSupportedException">This release's type turns a stored key into another.</exception>
    public void RequireSameKey(ReadOnlySpan<byte> key)
    {
        var stored = key[Prefix.Length..];
        if (!stored.SequenceEqual(Keys.Encode(Keys.Decode(stored))))
        {
            throw new NotSupportedException(
                $"the key's type changes the stored key of {DescribeRow(key)}, so that key would not find its row");
        }
    }

    /// <summary>Names a row without its key. <c>raftctl table export --fingerprint</c> finds it.</summary>
    public string DescribeRow(ReadOnlySpan<byte> key) => $"the row {Keys.FingerprintOf(key[Prefix.Length..])} of {name}";

    private sealed record DecodedEntry(StoredRow Row, CatalogEntry Entry);
}
