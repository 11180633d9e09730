using System.Buffers.Binary;
using System.Text;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Storage.Segments;

/// <summary>The header at the start of each segment file.</summary>
/// <param name="PersistenceId">The persistence id that owns the events.</param>
/// <param name="Ordinal">The segment's position in the sequence of segment files, which is also in its name.</param>
/// <param name="FirstSequenceNr">
/// The sequence number of the segment's first event. It supersedes events of earlier segments from this number on.
/// </param>
/// <param name="DeletedTo">The sequence number up to which events were deleted when the segment was created.</param>
internal sealed record SegmentHeader(string PersistenceId, long Ordinal, long FirstSequenceNr, long DeletedTo)
{
    private const int FixedLength = 44;
    private const int NotReused = -1;

    private static readonly byte[] Magic = [.. "RAFTSEG"u8, (byte)('0' + StoredFormats.JournalSegment.Written)];

    /// <summary>The number of fingerprints that follow the header in a <see cref="ReusedFile"/>; null in a new file.</summary>
    public int? OldSectors { get; init; }

    public bool IsReused => OldSectors is not null;

    /// <summary>The offset of the first record.</summary>
    public int RecordsStart =>
        OldSectors is { } sectors ? ReusedFile.RecordsStart(LengthFor(PersistenceId), sectors) : LengthFor(PersistenceId);

    /// <summary>Returns the header length in bytes for a persistence id.</summary>
    public static int LengthFor(string persistenceId) => FixedLength + Encoding.UTF8.GetByteCount(persistenceId);

    public byte[] Encode()
    {
        var id = Encoding.UTF8.GetBytes(PersistenceId);
        var bytes = new byte[FixedLength + id.Length];
        Magic.CopyTo(bytes, 0);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), id.Length);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), FirstSequenceNr);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), DeletedTo);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(32), Ordinal);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(40), OldSectors ?? NotReused);
        id.CopyTo(bytes.AsSpan(FixedLength));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.Of(bytes.AsSpan(12)));
        return bytes;
    }

    /// <summary>Decodes a header, or returns null if it is invalid or incomplete.</summary>
    public static SegmentHeader? TryDecode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < FixedLength || !bytes.StartsWith(Magic))
        {
            return null;
        }

        var idLength = BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]);
        if (idLength < 0 || idLength > bytes.Length - FixedLength
            || Crc32C.Of(bytes[12..(FixedLength + idLength)]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]))
        {
            return null;
        }

        var oldSectors = BinaryPrimitives.ReadInt32LittleEndian(bytes[40..]);
        if (oldSectors is < NotReused or > int.MaxValue / TornWrite.SectorBytes)
        {
            return null;
        }

        return new SegmentHeader(
            Encoding.UTF8.GetString(bytes.Slice(FixedLength, idLength)),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]))
        {
            OldSectors = oldSectors == NotReused ? null : oldSectors,
        };
    }

    /// <summary>Masks or unmasks the bytes of records at an offset, if the file is reused.</summary>
    public void ToggleMask(Span<byte> bytes, long offset)
    {
        if (IsReused)
        {
            ReusedFile.ToggleMask(bytes, offset, Ordinal);
        }
    }
}
