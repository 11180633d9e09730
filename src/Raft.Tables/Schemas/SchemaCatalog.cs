using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Rows;

namespace Raft.Tables.Schemas;

/// <summary>One schema in which data is stored.</summary>
/// <param name="Kind">The kind of the rows: the root, a table, timers or the outbox.</param>
/// <param name="Name">The table's name, or the stored name of a command's or a message's type; empty for the root.</param>
/// <param name="Version">The last migration that the rows have passed.</param>
/// <param name="Type">The schema; see <see cref="SchemaRows"/> for its parts.</param>
internal sealed record SchemaEntry(RowKind Kind, string Name, int Version, TypeSchema Type);

/// <summary>The schemas of a state's data, of several states', or of a release's tables. It is immutable.</summary>
internal sealed record SchemaCatalog
{
    public SchemaCatalog(IEnumerable<SchemaEntry> entries)
    {
        Entries =
        [
            .. entries.DistinctBy(static entry => (entry.Kind, entry.Name, entry.Version, entry.Type.Id))
                .OrderBy(static entry => entry.Name, StringComparer.Ordinal)
                .ThenBy(static entry => (entry.Kind, entry.Version, entry.Type.Id)),
        ];
    }

    public static SchemaCatalog Empty { get; } = new([]);

    public ImmutableArray<SchemaEntry> Entries { get; }

    /// <summary>Is equal for equal catalogs.</summary>
    public ulong Id => field == 0 ? field = Capabilities.Hash(Bytes) : field;

    private byte[] Bytes => field ??= Encode();

    /// <summary>Returns the union of some catalogs.</summary>
    public static SchemaCatalog Merge(params IEnumerable<SchemaCatalog> catalogs) =>
        new(catalogs.SelectMany(static catalog => catalog.Entries));

    public static SchemaCatalog Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var entries = new SchemaEntry[reader.Count(minimumSize: 4)];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = new((RowKind)reader.Byte(), reader.Text(), reader.Int(), TypeSchema.Decode(reader.Bytes().Span));
        }

        reader.End();
        return new SchemaCatalog(entries);
    }

    /// <summary>Serializes the catalog without its defaults. Equal catalogs have equal bytes.</summary>
    public byte[] Encode()
    {
        var writer = new WireWriter(1024);
        writer.Index(Entries.Length);
        foreach (var entry in Entries)
        {
            writer.Byte((byte)entry.Kind);
            writer.Text(entry.Name);
            writer.Index(entry.Version);
            writer.Bytes(entry.Type.Bytes.Span);
        }

        return writer.ToArray();
    }

    public bool Equals(SchemaCatalog? other) => other is not null && Bytes.AsSpan().SequenceEqual(other.Bytes);

    public override int GetHashCode() => Id.GetHashCode();
}
