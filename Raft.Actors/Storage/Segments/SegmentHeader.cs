using System.Buffers.Binary;
using System.Text;
using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.Storage.Segments;

/// <summary>The header at the start of each segment file.</summary>
/// <param name="PersistenceId">The persistence id that owns the events.</param>
/// <param name="FirstSequenceNr">
/// The sequence number of the segment's first event. It supersedes events of earlier segments from this number on.
/// </param>
/// <param name="DeletedTo">The sequence number up to which events were deleted when the segment was created.</param>
internal sealed record SegmentHeader(string PersistenceId, long FirstSequenceNr, long DeletedTo)
{
    private const int FixedLength = 32;

    private static ReadOnlySpan<byte> Magic => "RAFTSEG1"u8;

    /// <summary>Returns the header length in bytes for a persistence id.</summary>
    public static int LengthFor(string persistenceId) => FixedLength + Encoding.UTF8.GetByteCount(persistenceId);

    public byte[] Encode()
    {
        var id = Encoding.UTF8.GetBytes(PersistenceId);
        var bytes = new byte[FixedLength + id.Length];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), id.Length);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), FirstSequenceNr);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), DeletedTo);
        id.CopyTo(bytes.AsSpan(FixedLength));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.Of(bytes.AsSpan(12)));
        return bytes;
    }

    /// <summary>Decodes a header, or returns null if it is invalid or incomplete.</summary>
    public static SegmentHeader? TryDecode(ReadOnlySpan<byte> bytes, out int length)
    {
        length = 0;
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

        length = FixedLength + idLength;
        return new SegmentHeader(
            Encoding.UTF8.GetString(bytes.Slice(FixedLength, idLength)),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]));
    }
}
