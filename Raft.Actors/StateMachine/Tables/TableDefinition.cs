using System.Buffers.Binary;
using System.Text;
using Raft.Actors.Api.Json;
using Raft.Actors.StateMachine.Keys;
using Raft.Actors.StateMachine.Rows;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>What decides how this server stores rows, besides the declarations of its tables.</summary>
/// <param name="Version">The group's command version. The migrations up to it have begun.</param>
/// <param name="Build">Identifies the application's code.</param>
internal readonly record struct SchemaLevel(int Version, string Build);

/// <summary>A table as this release declares it. It changes only in the state machine's constructor.</summary>
internal sealed class TableDefinition(string name, Type keyType, Type rowType)
{
    private Target? _target;

    public string Name => name;

    public KeyCodec Keys { get; } = KeyCodec.Of(keyType);

    public RowType Rows { get; } = new(name, rowType, RowCodec.Of);

    public List<IndexDefinition> Indexes { get; } = [];

    public byte[] Prefix { get; } = RowKeys.TablePrefix(name);

    public byte[] CatalogKey { get; } = RowKeys.Named(RowKind.Catalog, name);

    public byte[] CountKey { get; } = RowKeys.Named(RowKind.Count, name);

    /// <summary>Returns the catalog entry that the table has once all its rows are as this server writes them.</summary>
    public CatalogEntry GetTarget(SchemaLevel level) => FindTarget(level).Entry;

    /// <summary>Returns the table's catalog entry; null if it has never had a row.</summary>
    public CatalogEntry? ReadCatalog(IRowReader rows, SchemaLevel level)
    {
        if (rows.Seek(CatalogKey, SeekMode.At) is not { } row)
        {
            return null;
        }

        var target = FindTarget(level);
        return row.Value.Span.SequenceEqual(target.Bytes) ? target.Entry : CatalogEntry.Decode(row.Value);
    }

    public bool NeedsBackfill(IRowReader rows, SchemaLevel level) =>
        ReadCatalog(rows, level) is { } entry && !ReferenceEquals(entry, GetTarget(level));

    public string DescribeRow(ReadOnlySpan<byte> key) => $"the row {Keys.Describe(key[Prefix.Length..])} of {name}";

    private Target FindTarget(SchemaLevel level)
    {
        if (_target is { } known && known.Level == level)
        {
            return known;
        }

        // An index's function may call code that another build has changed, so each build verifies the entries once.
        ImmutableArray<ulong> indexes = [.. Indexes.Select(static index => index.Id).Order()];
        var build = indexes.IsEmpty ? null : level.Build;
        var plan = FormattableString.Invariant($"{Rows.GetWrittenVersion(level.Version)} {string.Join(' ', indexes)} {build}");
        var entry = new CatalogEntry(Keys.Signature, indexes, Capabilities.Hash(Encoding.UTF8.GetBytes(plan)), BackfillFrom: null);
        return _target = new Target(level, entry, entry.Encode());
    }

    private sealed record Target(SchemaLevel Level, CatalogEntry Entry, byte[] Bytes);
}

/// <summary>A secondary index as this release declares it.</summary>
internal sealed class IndexDefinition
{
    private readonly Func<object, object?> _keyOf;

    /// <param name="table">The table's name.</param>
    /// <param name="name">The index's name.</param>
    /// <param name="keyType">The type of the indexed values.</param>
    /// <param name="keyOf">Returns a row's indexed value, or null to leave the row out.</param>
    /// <param name="source">The source code of that function. If a release changes it, the old entries are of no use.</param>
    /// <param name="isUnique">Whether two rows must not have the same value.</param>
    public IndexDefinition(string table, string name, Type keyType, Func<object, object?> keyOf, string source, bool isUnique)
    {
        _keyOf = keyOf;
        Name = name;
        IsUnique = isUnique;
        Keys = KeyCodec.Of(Nullable.GetUnderlyingType(keyType) ?? keyType);
        var code = string.Concat(source.Where(static character => !char.IsWhiteSpace(character)));
        Id = Capabilities.Hash(Encoding.UTF8.GetBytes($"{table}\n{name}\n{Keys.Signature}\n{code}"));
        Prefix = new byte[1 + sizeof(ulong)];
        Prefix[0] = (byte)RowKind.Index;
        BinaryPrimitives.WriteUInt64BigEndian(Prefix.AsSpan(1), Id);
    }

    public string Name { get; }

    public bool IsUnique { get; }

    public KeyCodec Keys { get; }

    public ulong Id { get; }

    public byte[] Prefix { get; }

    /// <summary>Creates an entry. Its key ends with the row's, and its value is the length of that part.</summary>
    public static StoredRow CreateEntry(ReadOnlySpan<byte> indexKey, ReadOnlySpan<byte> rowKey) =>
        StoredRow.Of([.. indexKey, .. rowKey], [(byte)rowKey.Length, (byte)(rowKey.Length >> 8)]);

    /// <summary>Returns the key of an entry's row, without its table's prefix.</summary>
    public static ReadOnlySpan<byte> RowKeyOf(StoredRow entry) =>
        entry.KeySpan[^BinaryPrimitives.ReadUInt16LittleEndian(entry.Value.Span)..];

    /// <summary>Returns the start of the key of a row's entry; null if the index leaves the row out.</summary>
    public byte[]? FindKey(object row) => _keyOf(row) is { } key ? Keys.Encode(key, Prefix) : null;
}
