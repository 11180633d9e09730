using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Rows;

namespace Raft.Tables.Schemas;

/// <summary>The row that names the tables of the last release that wrote. A new build's tables are compared with it.</summary>
/// <param name="Current">The tables that this release has declared.</param>
/// <param name="Retired">The tables that a deploy has ever removed. A rollback neither adds nor frees a name.</param>
internal sealed record DeclaredTables(ImmutableArray<string> Current, ImmutableArray<string> Retired)
{
    public static byte[] Key { get; } = SchemaRows.HistoryKey([(byte)RowKind.Catalog]);

    public static DeclaredTables? Read(IRowReader rows) => rows.Seek(Key, SeekMode.At) is { } row ? Decode(row.Value) : null;

    public static DeclaredTables Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        return new DeclaredTables(ReadNames(ref reader), ReadNames(ref reader));
    }

    public DeclaredTables Replace(ImmutableArray<string> tables, bool isRollback) =>
        new(tables, [.. Retired.Union(isRollback ? [] : Current.Except(tables))]);

    public byte[] Encode()
    {
        var writer = new WireWriter(128);
        foreach (var names in (ReadOnlySpan<ImmutableArray<string>>)[Current, Retired])
        {
            writer.Index(names.Length);
            foreach (var name in names)
            {
                writer.Text(name);
            }
        }

        return writer.ToArray();
    }

    private static ImmutableArray<string> ReadNames(ref WireReader reader)
    {
        var names = new string[reader.Count(minimumSize: 1)];
        for (var i = 0; i < names.Length; i++)
        {
            names[i] = reader.Text();
        }

        return [.. names];
    }
}
