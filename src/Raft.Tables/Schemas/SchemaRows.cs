using System.Buffers.Binary;
using System.Collections.Concurrent;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Rows;

namespace Raft.Tables.Schemas;

/// <summary>
/// Reads and creates the rows of <see cref="RowKind.Schema"/>. Each schema has one under its ID, which is never deleted. Timers,
/// messages and each <see cref="SchemaHistory"/> refer to these IDs.
/// </summary>
internal static class SchemaRows
{
    /// <summary>The part of a table's schema that describes its keys.</summary>
    public const string KeyPart = "key";

    /// <summary>The part of each stored schema that describes the row, the command or the message.</summary>
    public const string ValuePart = "";

    // The other keys continue with the kind of the rows whose history they hold.
    private const byte ById = 0;

    // All timers and messages refer to the same few schemas.
    private static readonly ConcurrentDictionary<ulong, TypeSchema> Decoded = [];

    /// <param name="prefix">The start of a table's keys, or the root row's key.</param>
    public static byte[] HistoryKey(ReadOnlySpan<byte> prefix) => [(byte)RowKind.Schema, .. prefix];

    /// <summary>Returns the row that stores a schema; null if the rows have it.</summary>
    public static StoredRow? CreateIfMissing(IRowReader rows, EncodedSchema schema) =>
        rows.Seek(KeyOf(schema.Id), SeekMode.At) is null ? StoredRow.Of(KeyOf(schema.Id), schema.Bytes) : null;

    public static TypeSchema? Find(IRowReader rows, ulong id) => rows.Seek(KeyOf(id), SeekMode.At) is { } row
        ? Decoded.GetOrAdd(id, static (_, found) => DecodeSchema(found), row)
        : null;

    /// <summary>Returns a schema to which a row refers. If it is missing, the result conflicts with every release.</summary>
    public static TypeSchema Read(IRowReader rows, ulong id) => Find(rows, id) ?? new(SchemaKind.Exact, "a missing schema");

    /// <summary>Throws for a malformed row, so that its backup is rejected before it replaces the state.</summary>
    public static void Validate(StoredRow row)
    {
        if (row.KeySpan is [_, ById, ..])
        {
            _ = DecodeSchema(row);
        }
        else if (row.KeySpan.SequenceEqual(DeclaredTables.Key))
        {
            _ = DeclaredTables.Decode(row.Value);
        }
        else
        {
            _ = SchemaHistory.Decode(row.Value);
        }
    }

    public static void WriteId(ref WireWriter writer, ulong? id)
    {
        writer.Bool(id is not null);
        if (id is not null)
        {
            writer.Hash(id.Value);
        }
    }

    /// <summary>Returns the schemas of the root row and of the tables.</summary>
    public static SchemaCatalog ReadTables(IRowReader rows)
    {
        var entries = new List<SchemaEntry>();
        foreach (var row in KeyRange.All.StartingAt([ById + 1]).Read(rows, [(byte)RowKind.Schema]))
        {
            var prefix = row.KeySpan[1..].ToArray();
            var kind = RowKeys.KindOf(prefix);
            var name = kind == RowKind.Table ? RowKeys.TableOf(prefix) : string.Empty;
            if (kind != RowKind.Catalog)
            {
                var history = SchemaHistory.Decode(row.Value);
                entries.AddRange(
                    history.Schemas.Select(schema => new SchemaEntry(kind, name, schema.Version, Read(rows, schema.Id))));
            }
        }

        return new SchemaCatalog(entries);
    }

    private static TypeSchema DecodeSchema(StoredRow row)
    {
        var schema = TypeSchema.Decode(row.Value.Span);
        return row.KeySpan.SequenceEqual(KeyOf(schema.Stored.Id))
            ? schema
            : throw new InvalidDataException("a schema is stored under the ID of another");
    }

    private static byte[] KeyOf(ulong id)
    {
        var key = new byte[2 + sizeof(ulong)];
        key[0] = (byte)RowKind.Schema;
        key[1] = ById;
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(2), id);
        return key;
    }
}
