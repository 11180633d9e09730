using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Raft.Persistence.Messages;

/// <summary>
/// Encodes the persistence IDs and tags that a command touched, for waking live queries. Each is hashed to a two-byte topic,
/// and the topics form the key of a change. An empty key means that anything may have changed. A hash collision only causes
/// an unnecessary read.
/// </summary>
internal static class Topics
{
    /// <summary>
    /// The number of hash buckets (topics) for persistence IDs and tags. Topics range from 0 to this value, exclusive.
    /// </summary>
    public const int Count = 1 << 14;

    /// <summary>
    /// The wildcard topic, which is included in every change. Queries over all events or all persistence IDs wait on it.
    /// </summary>
    public const int Any = 0;

    /// <summary>
    /// Hashes a persistence ID or tag to a topic number. It uses XXH3 because all processes must agree, and
    /// <see cref="string.GetHashCode()"/> differs between them.
    /// </summary>
    public static int Of(string name) => 1 + (int)(XxHash3.HashToUInt64(MemoryMarshal.AsBytes(name.AsSpan())) % (Count - 1));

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

        var key = new byte[2 * topics.Count];
        var index = 0;
        foreach (var topic in topics)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(key.AsSpan(2 * index++), (ushort)topic);
        }

        return key;
    }

    public static IEnumerable<int> Decode(ReadOnlyMemory<byte> key) => Enumerable.Range(0, key.Length / 2)
        .Select(index => BinaryPrimitives.ReadUInt16LittleEndian(key.Span[(2 * index)..]) % Count);
}
