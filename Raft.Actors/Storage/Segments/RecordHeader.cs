using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Segments;

/// <summary>The kind of a segment record. The numeric values are part of the file format.</summary>
internal enum SegmentRecordKind : byte
{
    /// <summary>A persisted event.</summary>
    Event = 1,

    /// <summary>A marker that deletes the events up to the record's sequence number.</summary>
    Deletion = 2,
}

/// <summary>
/// Marks the records of an atomic write, whose first sector was written after the others were durable. Such a write is either
/// absent or complete. The numeric values are part of the file format, and 0.3.0 ignores them.
/// </summary>
internal enum RecordFlags : byte
{
    None = 0,

    /// <summary>The last record of an atomic write. Two bits are set, so that one flip cannot clear them.</summary>
    AtomicEnd = 3,

    /// <summary>Any other record of an atomic write.</summary>
    AtomicPart = 7,
}

/// <summary>
/// The 24-byte, little-endian header of a segment record: the body length, a CRC-32C of the rest of the record, the kind, the
/// flags, the position within the write batch, and the sequence number.
/// </summary>
/// <param name="Kind">The kind of record.</param>
/// <param name="Length">The body's length in bytes.</param>
/// <param name="PositionInBatch">The number of records that precede this one in the same write.</param>
/// <param name="SequenceNr">The Akka.Persistence sequence number.</param>
internal readonly record struct RecordHeader(SegmentRecordKind Kind, int Length, int PositionInBatch, long SequenceNr)
{
    public const int Size = 24;

    private const int ChecksumFrom = 8;

    public RecordFlags Flags { get; init; }

    /// <summary>The size of the header and body, in bytes.</summary>
    public int TotalLength => Size + Length;

    /// <summary>Writes the header and checksum into a record buffer that already contains the body.</summary>
    /// <param name="record">The buffer for the header and body.</param>
    /// <param name="ordinal">The segment that gets the record.</param>
    public void WriteTo(Span<byte> record, long ordinal)
    {
        BinaryPrimitives.WriteInt32LittleEndian(record, Length);
        record[8] = (byte)Kind;
        record[9] = (byte)Flags;
        record[10..12].Clear();
        BinaryPrimitives.WriteInt32LittleEndian(record[12..], PositionInBatch);
        BinaryPrimitives.WriteInt64LittleEndian(record[16..], SequenceNr);
        BinaryPrimitives.WriteUInt32LittleEndian(record[4..], Checksum(record, ordinal));
    }

    /// <summary>Parses a header without verifying the checksum, which <see cref="IsIntact"/> does.</summary>
    /// <returns><see langword="false"/> if the bytes cannot be the start of a record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out RecordHeader header)
    {
        header = default;
        if (bytes.Length < Size)
        {
            return false;
        }

        header = new RecordHeader(
            (SegmentRecordKind)bytes[8],
            BinaryPrimitives.ReadInt32LittleEndian(bytes),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]))
        {
            Flags = (RecordFlags)bytes[9],
        };
        return header is
        {
            Kind: SegmentRecordKind.Event or SegmentRecordKind.Deletion, Length: >= 0, PositionInBatch: >= 0,
            SequenceNr: >= 0
        };
    }

    /// <summary>Returns whether a record's checksum is valid.</summary>
    /// <param name="record">The header and body.</param>
    /// <param name="ordinal">The segment that has the record.</param>
    public static bool IsIntact(ReadOnlySpan<byte> record, long ordinal) =>
        BinaryPrimitives.ReadUInt32LittleEndian(record[4..]) == Checksum(record, ordinal);

    /// <summary>
    /// Returns the checksum of a record, or of its beginning. It starts from the segment's ordinal, so the old records in a
    /// reused file never match. It excludes the length field, whose damage changes the range that is checksummed.
    /// </summary>
    public static uint Checksum(ReadOnlySpan<byte> record, long ordinal) =>
        Crc32C.Continue((uint)ordinal, record[ChecksumFrom..]);
}
