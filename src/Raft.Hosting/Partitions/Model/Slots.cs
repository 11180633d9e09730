using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Raft.Partitions.Model;

/// <summary>The fixed shares of all keys. A key stays in its slot forever; slots move between partitions.</summary>
public static class Slots
{
    /// <summary>The number of slots.</summary>
    public const int Count = 1024;

    /// <summary>A key's slot, from 0 to 1,023: the first ten bits of the SHA-256 of its UTF-8 bytes.</summary>
    public static int Of(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(key), hash);
        return BinaryPrimitives.ReadUInt16BigEndian(hash) >> 6;
    }

    internal static bool Exists(int slot) => slot is >= 0 and < Count;
}
