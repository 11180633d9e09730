using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Keys;

namespace Raft.Tables.Tables;

/// <summary>The stored description of a table. It is a row, so a restore takes it along with the others.</summary>
/// <param name="KeyType">The structure of the keys' bytes.</param>
internal sealed record CatalogEntry(KeyFormat KeyType)
{
    public static CatalogEntry Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        return new CatalogEntry(KeyFormat.Read(ref reader));
    }

    public byte[] Encode()
    {
        var writer = new WireWriter(64);
        KeyType.Write(ref writer);
        return writer.ToArray();
    }
}
