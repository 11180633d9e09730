using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.Typed.Tables;

/// <summary>The stored value of an application's row.</summary>
/// <param name="Version">The last migration that the row has passed; 0 if none.</param>
/// <param name="IndexKeys">
/// The keys of the row's index entries, without the row's own key. They are stored, because the release that next changes the row
/// may compute other keys, or may not know the index.
/// </param>
/// <param name="Json">The object.</param>
internal readonly record struct RowValue(int Version, ReadOnlyMemory<byte>[] IndexKeys, ReadOnlyMemory<byte> Json)
{
    /// <summary>Whether the JSON is known to have exactly this release's properties. It is not stored.</summary>
    public bool IsPlain { get; init; }

    public static RowValue Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var version = reader.Int();
        var count = reader.Count(1);
        var indexKeys = count == 0 ? [] : new ReadOnlyMemory<byte>[count];
        for (var i = 0; i < count; i++)
        {
            indexKeys[i] = reader.Bytes();
        }

        return new RowValue(version, indexKeys, reader.Bytes());
    }

    public static bool Contains(ReadOnlyMemory<byte>[] keys, ReadOnlySpan<byte> key)
    {
        foreach (var one in keys)
        {
            if (one.Span.SequenceEqual(key))
            {
                return true;
            }
        }

        return false;
    }

    public bool HasIndexKey(ReadOnlyMemory<byte> key) => Contains(IndexKeys, key.Span);

    public byte[] Encode()
    {
        var writer = new WireWriter(Json.Length + 64);
        writer.Index(Version);
        writer.Index(IndexKeys.Length);
        foreach (var key in IndexKeys)
        {
            writer.Bytes(key.Span);
        }

        writer.Bytes(Json.Span);
        return writer.ToArray();
    }
}
