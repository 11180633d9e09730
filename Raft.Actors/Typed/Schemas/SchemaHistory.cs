using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.Typed.Schemas;

/// <summary>
/// The schemas of all releases that have led while a table had rows, or of the root row. None is dropped until it is empty,
/// because a row may have properties from each.
/// </summary>
/// <param name="Schemas">The schemas' IDs, each with the version of its rows.</param>
/// <param name="Siblings">The names of the tables that these releases have declared, also as removed.</param>
internal sealed record SchemaHistory(ImmutableArray<(int Version, ulong Id)> Schemas, ImmutableArray<string> Siblings)
{
    public static SchemaHistory Empty { get; } = new([], []);

    public static SchemaHistory Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var schemas = new (int, ulong)[reader.Count(minimumSize: 1 + sizeof(ulong))];
        for (var i = 0; i < schemas.Length; i++)
        {
            schemas[i] = (reader.Int(), reader.Hash());
        }

        var siblings = new string[reader.Count(minimumSize: 1)];
        for (var i = 0; i < siblings.Length; i++)
        {
            siblings[i] = reader.Text();
        }

        return new SchemaHistory([.. schemas], [.. siblings]);
    }

    public byte[] Encode()
    {
        var writer = new WireWriter(64);
        writer.Index(Schemas.Length);
        foreach (var (version, id) in Schemas)
        {
            writer.Index(version);
            writer.Hash(id);
        }

        writer.Index(Siblings.Length);
        foreach (var sibling in Siblings)
        {
            writer.Text(sibling);
        }

        return writer.ToArray();
    }
}
