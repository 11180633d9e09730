using System.Buffers.Binary;
using System.Numerics;

namespace Raft.Actors.Protocol.Serialization;

/// <summary>
/// CRC-32C (Castagnoli), as used by iSCSI, ext4 and LevelDB. Modern CPUs compute it in hardware at about 10 GB/s, which is
/// negligible compared with the write that follows.
/// </summary>
internal static class Crc32C
{
    // Polynomials are stored with the coefficient of x^0 in the highest bit.
    private const uint One = 1u << 31;
    private const uint Polynomial = 0x82F63B78;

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

    /// <summary>Returns the checksum of two concatenated inputs, given only their checksums and the second's length.</summary>
    public static uint Concatenate(uint first, uint second, long secondLength)
    {
        // Appending n bytes multiplies the first checksum, as a polynomial, by x^(8n). That power is built by squaring.
        for (var power = One >> 8; secondLength > 0; secondLength >>= 1, power = Multiply(power, power))
        {
            first = (secondLength & 1) == 0 ? first : Multiply(first, power);
        }

        return first ^ second;
    }

    private static uint Multiply(uint left, uint right)
    {
        var product = 0u;
        for (var term = One; term != 0; term >>= 1)
        {
            product ^= (left & term) == 0 ? 0 : right;
            right = (right >> 1) ^ ((right & 1) * Polynomial);
        }

        return product;
    }
}
