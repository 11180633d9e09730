using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Json;

namespace Raft.Tables.Tables;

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
    public bool WasReadDirectly { get; init; }

    /// <summary>The values of the properties that the JSON may lack; null if it needs none. They are not stored here.</summary>
    public StoredDefaults? Defaults { get; init; }

    /// <summary>Decodes a row that is going to be read, given the defaults of its table's versions.</summary>
    public static RowValue Decode(ReadOnlyMemory<byte> bytes, ImmutableDictionary<int, StoredDefaults> defaults)
    {
        var row = Decode(bytes);
        return defaults.IsEmpty ? row : row with { Defaults = defaults.GetValueOrDefault(row.Version) };
    }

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
        foreach (var candidate in keys)
        {
            if (candidate.Span.SequenceEqual(key))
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
