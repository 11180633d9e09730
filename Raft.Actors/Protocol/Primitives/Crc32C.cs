using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Raft.Actors.Protocol.Primitives;

/// <summary>
/// CRC-32C (Castagnoli), as used by iSCSI, ext4 and LevelDB. CPUs compute it in hardware; .NET has only the single step.
/// </summary>
internal static class Crc32C
{
    public const int SectorBytes = 512;

    // Polynomials are stored with the coefficient of x^0 in the highest bit.
    private const uint One = 1u << 31;
    private const uint Polynomial = 0x82F63B78;

    private const int StripeBytes = 4096;

    // Multiplying a checksum by this has the effect of appending a stripe of zeros.
    private static readonly uint StripeFactor = Concatenate(One, 0, StripeBytes);

    public static uint Of(ReadOnlySpan<byte> bytes) => Continue(0, bytes);

    /// <summary>Extends a checksum with more bytes. The checksum of empty input is 0.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static uint Continue(uint checksum, ReadOnlySpan<byte> bytes)
    {
        checksum = ~checksum;
        for (; bytes.Length >= 3 * StripeBytes; bytes = bytes[(3 * StripeBytes)..])
        {
            checksum = ContinueThreeStripes(checksum, bytes);
        }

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

    /// <summary>Fills a span with the checksums of consecutive sectors. Four at a time take hardly longer than one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void OfSectors(ReadOnlySpan<byte> bytes, Span<uint> checksums)
    {
        for (; checksums.Length >= 4; checksums = checksums[4..], bytes = bytes[(4 * SectorBytes)..])
        {
            var (first, second, third, fourth) = (~0u, ~0u, ~0u, ~0u);
            for (var offset = 0; offset < SectorBytes; offset += sizeof(ulong))
            {
                var words = bytes.Slice(offset, (3 * SectorBytes) + sizeof(ulong));
                first = BitOperations.Crc32C(first, BinaryPrimitives.ReadUInt64LittleEndian(words));
                second = BitOperations.Crc32C(second, BinaryPrimitives.ReadUInt64LittleEndian(words[SectorBytes..]));
                third = BitOperations.Crc32C(third, BinaryPrimitives.ReadUInt64LittleEndian(words[(2 * SectorBytes)..]));
                fourth = BitOperations.Crc32C(fourth, BinaryPrimitives.ReadUInt64LittleEndian(words[(3 * SectorBytes)..]));
            }

            (checksums[0], checksums[1], checksums[2], checksums[3]) = (~first, ~second, ~third, ~fourth);
        }

        for (var sector = 0; sector < checksums.Length; sector++)
        {
            checksums[sector] = Of(bytes.Slice(sector * SectorBytes, SectorBytes));
        }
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

    // Each step waits three cycles for the one before it, so three independent checksums take no longer than one.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static uint ContinueThreeStripes(uint first, ReadOnlySpan<byte> bytes)
    {
        var second = 0u;
        var third = 0u;
        for (var offset = 0; offset < StripeBytes; offset += sizeof(ulong))
        {
            var words = bytes.Slice(offset, (2 * StripeBytes) + sizeof(ulong));
            first = BitOperations.Crc32C(first, BinaryPrimitives.ReadUInt64LittleEndian(words));
            second = BitOperations.Crc32C(second, BinaryPrimitives.ReadUInt64LittleEndian(words[StripeBytes..]));
            third = BitOperations.Crc32C(third, BinaryPrimitives.ReadUInt64LittleEndian(words[(2 * StripeBytes)..]));
        }

        return Multiply(Multiply(first, StripeFactor) ^ second, StripeFactor) ^ third;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static uint Multiply(uint left, uint right)
    {
        var product = 0u;
        for (; left != 0; left <<= 1)
        {
            product ^= (left >> 31) * right;
            right = (right >> 1) ^ ((right & 1) * Polynomial);
        }

        return product;
    }
}
