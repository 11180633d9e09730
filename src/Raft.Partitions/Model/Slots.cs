using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Raft.Partitions;

/// <summary>
/// The fixed hash slots of the key space. A key always maps to the same slot; slots move between partitions.
/// </summary>
public static class Slots
{
    /// <summary>The number of slots.</summary>
    public const int Count = 1024;

    /// <summary>Returns a key's slot: the first ten bits of the SHA-256 hash of its UTF-8 bytes.</summary>
    /// <param name="key">The key.</param>
    /// <returns>The slot number, from 0 to 1,023.</returns>
    /// <exception cref="ArgumentNullException">The key is null.</exception>
    public static int Of(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(key), hash);
        return BinaryPrimitives.ReadUInt16BigEndian(hash) >> 6;
    }

    internal static bool Exists(int slot) => slot is >= 0 and < Count;
}
