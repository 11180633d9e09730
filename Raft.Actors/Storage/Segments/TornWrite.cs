using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// Distinguishes a torn write, which was never acknowledged, from corruption. A disk writes whole sectors, and unwritten
/// sectors read as zeros or lie beyond the end of the file, so a torn write is missing at least one sector. An invalid record
/// with no missing sector was corrupted later, and may have been acknowledged. In a <see cref="ReusedFile"/>, the caller zeroes
/// the unwritten sectors first.
/// </summary>
internal static class TornWrite
{
    /// <summary>The disk's atomic write unit, in bytes.</summary>
    public const int SectorBytes = 512;

    /// <summary>Returns whether the bytes after a segment's last intact record could be a torn write.</summary>
    /// <param name="file">The whole content of the segment.</param>
    /// <param name="end">The offset after the last intact record.</param>
    /// <param name="last">The sequence number of the last intact event.</param>
    /// <param name="ordinal">The segment's ordinal.</param>
    public static bool IsPossible(ReadOnlySpan<byte> file, int end, long last, long ordinal)
    {
        var tail = file[end..];
        var used = tail.LastIndexOfAnyExcept((byte)0) + 1;
        var firstSector = Math.Min(SectorBytes - (end % SectorBytes), tail.Length);
        if (used == 0 || IsZero(tail[..firstSector]))
        {
            return true;
        }

        if (tail.Length < RecordHeader.Size
            || (firstSector < RecordHeader.Size && IsZero(tail[firstSector..Math.Min(firstSector + SectorBytes, tail.Length)])))
        {
            return true;
        }

        return RecordHeader.TryRead(tail, out var header)
            && (header.Kind == SegmentRecordKind.Event ? header.SequenceNr == last + 1 : header.SequenceNr <= last)
            && !IsIntactExceptForLength(tail[..Math.Min(used + SectorBytes, tail.Length)], ordinal)
            && HasMissingSector(file, end, header.TotalLength);
    }

    private static bool HasMissingSector(ReadOnlySpan<byte> file, int end, long length)
    {
        if (end + length > file.Length)
        {
            return true;
        }

        for (var at = end; at < end + length;)
        {
            var next = (int)Math.Min((at / SectorBytes * (long)SectorBytes) + SectorBytes, end + length);
            if (IsZero(file[at..next]))
            {
                return true;
            }

            at = next;
        }

        return false;
    }

    // The checksum excludes the length field. If it matches for some length, the record was written completely and only its
    // length is corrupt.
    private static bool IsIntactExceptForLength(ReadOnlySpan<byte> tail, long ordinal)
    {
        var expected = BinaryPrimitives.ReadUInt32LittleEndian(tail[4..]);
        var checksum = RecordHeader.Checksum(tail[..RecordHeader.Size], ordinal);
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

    private static bool IsZero(ReadOnlySpan<byte> bytes) => !bytes.ContainsAnyExcept((byte)0);
}
