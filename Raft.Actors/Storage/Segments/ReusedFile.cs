using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// The layout of a segment that overwrites an old file. Recovery recognizes a torn write by a sector that was never written
/// (<see cref="TornWrite"/>). In a new file such a sector has zeros, but here it has old data. So a table after the header has
/// the fingerprint of each old sector, and a sector that still matches it is unwritten.
/// </summary>
/// <remarks>
/// A write with a sector that matches takes a second sync, which would be common if an application stored the same value over and
/// over. So the records are XORed with a mask that differs for each segment. This is no encryption.
/// </remarks>
internal static class ReusedFile
{
    private const int SectorBytes = TornWrite.SectorBytes;
    private const int FingerprintBytes = sizeof(uint);
    private const int ReadBytes = 64 * 1024;

    // An odd factor gives each ordinal its own mask. This one, 2^64 over the golden ratio, changes every byte.
    private const ulong MaskFactor = 0x9E3779B97F4A7C15;

    /// <summary>Returns the offset of the first record, which begins a sector.</summary>
    public static int RecordsStart(int headerBytes, int oldSectors) =>
        (headerBytes + (oldSectors * FingerprintBytes) + SectorBytes - 1) / SectorBytes * SectorBytes;

    /// <summary>Durably turns an old file into a segment without records.</summary>
    public static (SegmentHeader Header, UnwrittenSectors Unwritten) Format(IFile file, SegmentHeader header)
    {
        var sectors = (int)(file.Length / SectorBytes);
        if (file.Length % SectorBytes != 0)
        {
            file.Truncate((long)sectors * SectorBytes);
        }

        header = header with { OldSectors = sectors };
        var encoded = header.Encode();
        var start = new ArrayBufferWriter<byte>(header.RecordsStart + SectorBytes);
        start.Write(encoded);
        WriteFingerprints(file, sectors, start);
        start.Write(new byte[header.RecordsStart - start.WrittenCount]);

        var padding = new byte[SectorBytes];
        ToggleMask(padding, header.RecordsStart, header.Ordinal);
        start.Write(padding);
        file.Write(start.WrittenSpan, 0);
        file.Sync();
        return (header, new UnwrittenSectors(ReadFingerprints(start.WrittenSpan, header)));
    }

    /// <summary>
    /// Returns how many zeros follow a write that ends at an offset. They fill the sector in which the next write begins, which
    /// then shows the end of the records as a new file does.
    /// </summary>
    public static int PaddingAfter(long end) => TornWrite.RestOfSector(end);

    /// <summary>Masks bytes that belong at an offset of a segment, or unmasks them.</summary>
    public static void ToggleMask(Span<byte> bytes, long offset, long ordinal)
    {
        var mask = BitOperations.RotateRight((ulong)ordinal * MaskFactor, (int)(offset % sizeof(ulong)) * 8);
        Span<byte> pattern = stackalloc byte[Vector<byte>.Count];
        for (var i = 0; i < pattern.Length; i += sizeof(ulong))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(pattern[i..], mask);
        }

        var vector = new Vector<byte>(pattern);
        for (; bytes.Length >= Vector<byte>.Count; bytes = bytes[Vector<byte>.Count..])
        {
            (new Vector<byte>(bytes) ^ vector).CopyTo(bytes);
        }

        for (var i = 0; i < bytes.Length; i++)
        {
            bytes[i] ^= pattern[i];
        }
    }

    /// <summary>Reads the fingerprints from the beginning of a segment's file. A new file has none.</summary>
    /// <remarks>The table needs no checksum: a damaged fingerprint can only make a torn write look like damage.</remarks>
    public static uint[] ReadFingerprints(ReadOnlySpan<byte> file, SegmentHeader header)
    {
        var fingerprints = new uint[header.OldSectors ?? 0];
        var table = SegmentHeader.LengthFor(header.PersistenceId);
        for (var sector = 0; sector < fingerprints.Length; sector++)
        {
            fingerprints[sector] = BinaryPrimitives.ReadUInt32LittleEndian(file[(table + (sector * FingerprintBytes))..]);
        }

        return fingerprints;
    }

    private static void WriteFingerprints(IFile file, int sectors, ArrayBufferWriter<byte> table)
    {
        var buffer = new byte[ReadBytes];
        Span<uint> checksums = stackalloc uint[ReadBytes / SectorBytes];
        var length = (long)sectors * SectorBytes;
        for (var offset = 0L; offset < length; offset += ReadBytes)
        {
            var old = buffer.AsSpan(0, (int)Math.Min(ReadBytes, length - offset));
            if (file.Read(old, offset) != old.Length)
            {
                throw new EndOfStreamException($"a spare segment file ends before byte {length}");
            }

            var fingerprints = checksums[..(old.Length / SectorBytes)];
            Crc32C.OfSectors(old, fingerprints);
            foreach (var fingerprint in fingerprints)
            {
                BinaryPrimitives.WriteUInt32LittleEndian(table.GetSpan(FingerprintBytes), fingerprint);
                table.Advance(FingerprintBytes);
            }
        }
    }
}
