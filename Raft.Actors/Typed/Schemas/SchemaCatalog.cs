using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Serialization.Schemas;
using Raft.Actors.Typed.Rows;

namespace Raft.Actors.Typed.Schemas;

/// <summary>One schema in which data is stored.</summary>
/// <param name="Kind">The kind of the rows: the root, a table, timers or the outbox.</param>
/// <param name="Name">The table's name, or the stored name of a command's or a message's type; empty for the root.</param>
/// <param name="Version">The last migration that the rows have passed.</param>
/// <param name="Type">The schema; see <see cref="SchemaRows"/> for its parts.</param>
internal sealed record SchemaEntry(RowKind Kind, string Name, int Version, TypeSchema Type);

/// <summary>The schemas of a state's data, of several states', or of a release's tables. It is immutable.</summary>
internal sealed record SchemaCatalog
{
    public SchemaCatalog(IEnumerable<SchemaEntry> entries, IEnumerable<(string Table, string Sibling)> siblings)
    {
        Entries =
        [
            .. entries.DistinctBy(static entry => (entry.Kind, entry.Name, entry.Version, entry.Type.Id))
                .OrderBy(static entry => entry.Name, StringComparer.Ordinal)
                .ThenBy(static entry => (entry.Kind, entry.Version, entry.Type.Id)),
        ];
        Siblings =
        [
            .. siblings.Distinct()
                .OrderBy(static pair => pair.Table, StringComparer.Ordinal)
                .ThenBy(static pair => pair.Sibling, StringComparer.Ordinal),
        ];
    }

    public static SchemaCatalog Empty { get; } = new([], []);

    public ImmutableArray<SchemaEntry> Entries { get; }

    /// <summary>The tables that a release has declared together, so that one is not the other's new name.</summary>
    public ImmutableArray<(string Table, string Sibling)> Siblings { get; }

    /// <summary>Is equal for equal catalogs.</summary>
    public ulong Id => field == 0 ? field = Capabilities.Hash(Bytes) : field;

    private byte[] Bytes => field ??= Encode();

    /// <summary>Returns the union of some catalogs.</summary>
    public static SchemaCatalog Merge(params IEnumerable<SchemaCatalog> catalogs)
    {
        var all = catalogs.ToList();
        return new(all.SelectMany(static one => one.Entries), all.SelectMany(static one => one.Siblings));
    }

    public static SchemaCatalog Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var entries = new SchemaEntry[reader.Count(minimumSize: 4)];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = new((RowKind)reader.Byte(), reader.Text(), reader.Int(), TypeSchema.Decode(reader.Bytes().Span));
        }

        var siblings = new (string, string)[reader.Count(minimumSize: 2)];
        for (var i = 0; i < siblings.Length; i++)
        {
            siblings[i] = (reader.Text(), reader.Text());
        }

        reader.End();
        return new SchemaCatalog(entries, siblings);
    }

    /// <summary>Serializes the catalog. Equal catalogs have equal bytes.</summary>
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

        writer.Index(Siblings.Length);
        foreach (var (table, sibling) in Siblings)
        {
            writer.Text(table);
            writer.Text(sibling);
        }

        return writer.ToArray();
    }

    public bool Equals(SchemaCatalog? other) => other is not null && Bytes.AsSpan().SequenceEqual(other.Bytes);

    public override int GetHashCode() => Id.GetHashCode();
}
