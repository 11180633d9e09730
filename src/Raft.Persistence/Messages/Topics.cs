using System.Buffers.Binary;

namespace Raft.Persistence.Messages;

/// <summary>
/// What a command has touched, for live queries: the hashes of its persistence ids and tags, two bytes each, as the key of a
/// change. An empty key means that it may have touched anything. Equal hashes only cost a read in vain.
/// </summary>
internal static class Topics
{
    /// <summary>Topics are below this number.</summary>
    public const int Count = 1 << 14;

    /// <summary>The topic of each change.</summary>
    public const int Any = 0;

    /// <summary>FNV-1a: all processes must agree, and <see cref="string.GetHashCode()"/> differs between them.</summary>
    public static int Of(string name)
    {
        var hash = 2166136261;
        foreach (var character in name)
        {
            hash = (hash ^ character) * 16777619;
        }

        return 1 + (int)(hash % (Count - 1));
    }

    public static ReadOnlyMemory<byte> KeyOf(EntityCommand? command)
    {
        if (command is not (AppendEvents or SnapshotChange))
        {
            return default;
        }

        var writes = (command as AppendEvents)?.Writes ?? [];
        var topics = new HashSet<int>(1 + writes.Length) { Any };
        foreach (var write in writes)
        {
            topics.Add(Of(write.Entity));
            foreach (var data in write.Events)
            {
                foreach (var tag in data.Tags)
                {
                    topics.Add(Of(tag));
                }
            }
        }

        var (key, place) = (new byte[2 * topics.Count], 0);
        foreach (var topic in topics)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(key.AsSpan(2 * place++), (ushort)topic);
        }

        return key;
    }

    public static IEnumerable<int> In(ReadOnlyMemory<byte> key) => Enumerable.Range(0, key.Length / 2)
        .Select(place => BinaryPrimitives.ReadUInt16LittleEndian(key.Span[(2 * place)..]) % Count);
}
