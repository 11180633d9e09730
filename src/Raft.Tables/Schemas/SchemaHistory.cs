using Raft.Actors.Protocol.Primitives;

namespace Raft.Tables.Schemas;

/// <summary>
/// The schemas of all releases that have led, for one table or for the root row. None is dropped, because a row may have
/// properties from each.
/// </summary>
/// <param name="Schemas">
/// The schemas' IDs, each with the version of its rows, in the order in which they have led. One that has returned after a
/// rollback is listed a second time.
/// </param>
internal sealed record SchemaHistory(ImmutableArray<(int Version, ulong Id)> Schemas)
{
    public static SchemaHistory Empty { get; } = new([]);

    public static SchemaHistory Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var schemas = new (int, ulong)[reader.Count(minimumSize: 1 + sizeof(ulong))];
        for (var i = 0; i < schemas.Length; i++)
        {
            schemas[i] = (reader.Int(), reader.Hash());
        }

        return new SchemaHistory([.. schemas]);
    }

    /// <summary>Makes a schema the latest of its version. Its first position stays, for its defaults.</summary>
    public SchemaHistory Append((int Version, ulong Id) schema)
    {
        if (Schemas.LastOrDefault(other => other.Version == schema.Version) == schema)
        {
            return this;
        }

        var last = Schemas.LastIndexOf(schema);
        var others = last > Schemas.IndexOf(schema) ? Schemas.RemoveAt(last) : Schemas;
        return new SchemaHistory(others.Add(schema));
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

        return writer.ToArray();
    }
}
