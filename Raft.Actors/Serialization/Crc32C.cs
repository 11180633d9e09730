using System.Buffers.Binary;
using System.Numerics;

namespace Raft.Actors.Serialization;

/// <summary>
/// CRC-32C (Castagnoli), as used by iSCSI, ext4 and LevelDB. Modern CPUs compute it in hardware at about 10 GB/s, which is
/// negligible compared with the write that follows.
/// </summary>
internal static class Crc32C
{
    public static uint Of(ReadOnlySpan<byte> bytes) => Continue(0, bytes);

    /// <summary>Extends a checksum with more bytes. The checksum of empty input is 0.</summary>
    public static uint Continue(uint checksum, ReadOnlySpan<byte> bytes)
    {
        checksum = ~checksum;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            checksum = BitOperations.Crc32C(checksum, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        }

        foreach (var octet in bytes)
        {
            checksum = BitOperations.Crc32C(checksum, octet);
        }

        return ~checksum;
    }
}
