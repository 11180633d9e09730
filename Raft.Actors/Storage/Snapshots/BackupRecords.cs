using System.Buffers;
using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>The kinds of record in a backup. The numeric values are part of the format.</summary>
internal enum RecordKind : byte
{
    /// <summary>The first record: the backup's ID.</summary>
    Header = 1,

    /// <summary>Begins the next part. A part that the manifest does not list was interrupted, and is ignored.</summary>
    Part = 2,

    /// <summary>One block of the current part's state.</summary>
    Block = 3,

    /// <summary>A progress report, which also keeps an idle connection open.</summary>
    Progress = 4,

    /// <summary>The reason why the backup failed, for a client that has already received its beginning.</summary>
    Failure = 5,

    /// <summary>The last record: the manifest.</summary>
    Manifest = 6,
}

/// <summary>
/// The format of a backup: the magic, then records. Each has a kind (1 byte), a length (4 bytes, little-endian), a
/// payload, and the CRC-32C of all records up to there, which also detects records that are missing or out of order. ZIP and tar
/// do not fit: a backup is written and restored as a stream, and each block must be verified before it is restored.
/// </summary>
internal sealed class BackupRecords
{
    public const int PrefixBytes = 1 + sizeof(int);

    private static readonly byte[] MagicBytes = [.. "RAFTBKUP"u8, StoredFormats.Backup.Written];

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private uint _checksum;

    public BackupRecords() => _buffer.Write(Magic);

    /// <summary>The first bytes of a backup. The last one is the format version.</summary>
    public static ReadOnlySpan<byte> Magic => MagicBytes;

    /// <summary>The number of bytes that <see cref="Take"/> would return.</summary>
    public int BufferedBytes => _buffer.WrittenCount;

    /// <summary>Returns the blocks of a whole backup that has one part.</summary>
    /// <exception cref="InvalidDataException">The backup is damaged or incomplete.</exception>
    public static List<ReadOnlyMemory<byte>> ReadBlocks(ReadOnlyMemory<byte> backup)
    {
        var blocks = new List<ReadOnlyMemory<byte>>();
        var checksum = 0u;
        var rest = backup.Span.StartsWith(Magic) ? backup[Magic.Length..] : default;
        while (rest.Length >= PrefixBytes + sizeof(uint))
        {
            var payloadBytes = BinaryPrimitives.ReadUInt32LittleEndian(rest.Span[1..]);
            var end = PrefixBytes + (int)Math.Min(payloadBytes, rest.Length - PrefixBytes - sizeof(uint));
            checksum = Crc32C.Continue(checksum, rest.Span[..end]);
            if (checksum != BinaryPrimitives.ReadUInt32LittleEndian(rest.Span[end..]))
            {
                break;
            }

            switch ((RecordKind)rest.Span[0])
            {
                case RecordKind.Block:
                    blocks.Add(rest[PrefixBytes..end]);
                    break;
                case RecordKind.Manifest:
                    return blocks;
            }

            rest = rest[(end + sizeof(uint))..];
        }

        throw new InvalidDataException("the file is damaged");
    }

    public void Append(RecordKind kind, ReadOnlySpan<byte> payload)
    {
        var length = PrefixBytes + payload.Length;
        var record = _buffer.GetSpan(length + sizeof(uint));
        record[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(record[1..], payload.Length);
        payload.CopyTo(record[PrefixBytes..]);
        _checksum = Crc32C.Continue(_checksum, record[..length]);
        BinaryPrimitives.WriteUInt32LittleEndian(record[length..], _checksum);
        _buffer.Advance(length + sizeof(uint));
    }

    /// <summary>Returns the bytes since the last call. They are valid until the next record is appended.</summary>
    public ReadOnlyMemory<byte> Take()
    {
        var bytes = _buffer.WrittenMemory;
        _buffer.ResetWrittenCount();
        return bytes;
    }
}
