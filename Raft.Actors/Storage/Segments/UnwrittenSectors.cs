using System.Collections.Frozen;
using System.Numerics;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// Knows what each sector of a segment holds until a record is written to it: the old content in a <see cref="ReusedFile"/>, and
/// zeros everywhere else. Recovery and the writer must agree on that, so both ask here.
/// </summary>
/// <param name="fingerprints">The checksum of each old sector; empty for a new file.</param>
internal sealed class UnwrittenSectors(uint[] fingerprints)
{
    private const int SectorBytes = TornWrite.SectorBytes;
    private const int BatchSectors = 32;

    // A CRC is linear, so one flipped bit changes it by an amount that depends only on the bit's position.
    private static readonly FrozenSet<uint> SingleBitChanges = ListSingleBitChanges().ToFrozenSet();

    /// <summary>Returns whether a sector, as it is stored, has never been written.</summary>
    public bool Matches(long sector, ReadOnlySpan<byte> stored) =>
        sector < fingerprints.Length ? Crc32C.Of(stored) == fingerprints[sector] : !stored.ContainsAnyExcept((byte)0);

    /// <summary>Returns whether one of consecutive sectors <see cref="Matches"/>, or would after one flipped bit.</summary>
    /// <param name="sector">The number of the first sector.</param>
    /// <param name="stored">The sectors. The last may be partial only if it is not in the old content.</param>
    public bool HasNearMatch(long sector, ReadOnlySpan<byte> stored)
    {
        Span<uint> buffer = stackalloc uint[BatchSectors];
        while (sector < fingerprints.Length && !stored.IsEmpty)
        {
            var count = (int)Math.Min(Math.Min(BatchSectors, fingerprints.Length - sector), stored.Length / SectorBytes);
            ArgumentOutOfRangeException.ThrowIfZero(count, nameof(stored));
            Crc32C.OfSectors(stored, buffer[..count]);
            foreach (var checksum in buffer[..count])
            {
                if ((checksum ^ fingerprints[sector++]) is var change && (change == 0 || SingleBitChanges.Contains(change)))
                {
                    return true;
                }
            }

            stored = stored[(count * SectorBytes)..];
        }

        for (var at = 0; at < stored.Length; at += SectorBytes)
        {
            if (IsNearlyZero(stored[at..Math.Min(at + SectorBytes, stored.Length)]))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns whether at most one bit is set.</summary>
    public static bool IsNearlyZero(ReadOnlySpan<byte> bytes) => bytes.IndexOfAnyExcept((byte)0) is var first
        && (first < 0 || (BitOperations.IsPow2((uint)bytes[first]) && !bytes[(first + 1)..].ContainsAnyExcept((byte)0)));

    private static IEnumerable<uint> ListSingleBitChanges()
    {
        var sector = new byte[SectorBytes];
        var ofZeros = Crc32C.Of(sector);
        for (var bit = 0; bit < 8 * SectorBytes; bit++)
        {
            sector[bit / 8] = (byte)(1 << (bit % 8));
            yield return Crc32C.Of(sector) ^ ofZeros;
            sector[bit / 8] = 0;
        }
    }
}
