using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// Distinguishes a torn write, which was never acknowledged, from corruption. A disk writes whole sectors, so a torn write is
/// missing at least one. An invalid record with no missing sector was corrupted later, and may have been acknowledged.
/// </summary>
/// <remarks>
/// That holds only if no written sector looks unwritten. A write with such a sector, for example of a value with a run of
/// zeros, is therefore atomic: its first sector is written last, and its records say so (<see cref="RecordFlags"/>).
/// </remarks>
/// <param name="file">The whole content of the segment, with its records unmasked.</param>
/// <param name="header">The segment's header.</param>
/// <param name="end">The offset after the last intact record.</param>
internal readonly ref struct TornWrite(ReadOnlySpan<byte> file, SegmentHeader header, int end)
{
    /// <summary>The disk's atomic write unit, in bytes.</summary>
    public const int SectorBytes = Crc32C.SectorBytes;

    private readonly ReadOnlySpan<byte> _file = file;
    private readonly UnwrittenSectors _unwritten = new(ReusedFile.ReadFingerprints(file, header));

    private ReadOnlySpan<byte> Tail => _file[end..];

    /// <summary>Returns the number of bytes from an offset to the end of its sector.</summary>
    public static int RestOfSector(long offset) => SectorBytes - (int)(offset % SectorBytes);

    /// <summary>Returns whether recovery could take damage to a write for a tear, because a sector of it looks missing.</summary>
    /// <param name="stored">The write as it goes to the file.</param>
    /// <param name="offset">Where it begins.</param>
    /// <param name="unwritten">The segment's unwritten sectors.</param>
    public static bool HasAmbiguousSector(ReadOnlySpan<byte> stored, long offset, UnwrittenSectors unwritten) =>
        RestOfSector(offset) is var rest && rest < stored.Length
        && unwritten.HasNearMatch((offset + rest) / SectorBytes, stored[rest..]);

    /// <summary>Returns whether the first bytes of a record could pass for the free space at the end of a sector.</summary>
    /// <param name="record">The unmasked record.</param>
    /// <param name="offset">Where it begins.</param>
    public static bool HasAmbiguousStart(ReadOnlySpan<byte> record, long offset) =>
        RestOfSector(offset) is < RecordHeader.Size and var rest && UnwrittenSectors.IsNearlyZero(record[..rest]);

    /// <summary>Returns how far written sectors reach beyond the last intact record, in bytes.</summary>
    public int MeasureRemains()
    {
        for (var sector = (_file.Length - 1) / SectorBytes; sector >= end / SectorBytes; sector--)
        {
            var stop = Math.Min((sector + 1) * SectorBytes, _file.Length);

            // Zeros follow each write up to the end of its sector. A reused file may get a whole sector of them.
            if (!IsUnwritten(sector) && (sector > end / SectorBytes || _file[end..stop].ContainsAnyExcept((byte)0)))
            {
                return stop - end;
            }
        }

        return 0;
    }

    /// <summary>Returns whether the bytes after the last intact record could be a torn write.</summary>
    /// <param name="last">The sequence number of the last intact event.</param>
    /// <param name="remains">The result of <see cref="MeasureRemains"/>.</param>
    public bool IsPossible(long last, int remains)
    {
        var start = Tail[..Math.Min(RestOfSector(end), Tail.Length)];
        if (!start.ContainsAnyExcept((byte)0) || HasMissingSector(RecordHeader.Size))
        {
            return true;
        }

        return RecordHeader.TryRead(Tail, out var record)
            && record.Flags == RecordFlags.None
            && (record.Kind == SegmentRecordKind.Event ? record.SequenceNr == last + 1 : record.SequenceNr <= last)
            && !IsIntactExceptForLength(Tail[..Math.Min(remains + SectorBytes, Tail.Length)])
            && HasMissingSector(RecordHeader.Size + (long)record.Length);
    }

    private bool HasMissingSector(long length)
    {
        if (end + length > _file.Length)
        {
            return true;
        }

        for (var sector = end / SectorBytes; (long)sector * SectorBytes < end + length; sector++)
        {
            if (IsUnwritten(sector))
            {
                return true;
            }
        }

        return false;
    }

    private bool IsUnwritten(int sector)
    {
        var offset = sector * SectorBytes;
        Span<byte> stored = stackalloc byte[Math.Min(SectorBytes, _file.Length - offset)];
        _file.Slice(offset, stored.Length).CopyTo(stored);
        header.ToggleMask(stored, offset);
        return _unwritten.Matches(sector, stored);
    }

    // The checksum excludes the length field. If it matches for some length, the record was written completely and only its
    // length is corrupt.
    private bool IsIntactExceptForLength(ReadOnlySpan<byte> tail)
    {
        var expected = BinaryPrimitives.ReadUInt32LittleEndian(tail[4..]);
        var checksum = RecordHeader.Checksum(tail[..RecordHeader.Size], header.Ordinal);
        for (var length = RecordHeader.Size; checksum != expected; length++)
        {
            if (length == tail.Length)
            {
                return false;
            }

            checksum = Crc32C.Continue(checksum, tail.Slice(length, 1));
        }

        return true;
    }
}
