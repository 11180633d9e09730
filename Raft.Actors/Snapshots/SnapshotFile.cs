using System.Buffers.Binary;
using Raft.Actors.Serialization;

namespace Raft.Actors.Snapshots;

/// <summary>The header of a snapshot file.</summary>
/// <param name="Group">The name of the group from which the snapshot was taken.</param>
/// <param name="Content">The snapshot's index, term and configuration, and the length and checksum of its content.</param>
public sealed record SnapshotFileHead(string Group, SnapshotDescriptor Content);

/// <summary>
/// Reads and writes the snapshot file format, which is used for backups and for importing state into another group.
/// </summary>
/// <remarks>
/// A file consists of the 8-byte magic <c>RAFTSNAP</c>, the header length (4 bytes, little-endian), the header, and the
/// content. The header contains a format version, the group's name, the <see cref="SnapshotDescriptor"/>, and a CRC-32C of
/// these fields. All members are thread-safe.
/// </remarks>
public static class SnapshotFile
{
    private const byte Version = 1;
    private const int MaxHeaderBytes = 1024 * 1024;

    private static ReadOnlySpan<byte> Magic => "RAFTSNAP"u8;

    /// <summary>Serializes the part of a snapshot file that precedes the content.</summary>
    /// <param name="head">The header to serialize.</param>
    /// <returns>The magic, the header length and the header.</returns>
    public static byte[] Head(SnapshotFileHead head)
    {
        var writer = new WireWriter(256);
        writer.Byte(Version);
        writer.Text(head.Group);
        SnapshotFormat.Write(ref writer, head.Content);
        writer.Checksum();
        var body = writer.ToArray();
        var bytes = new byte[Magic.Length + sizeof(int) + body.Length];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(Magic.Length), body.Length);
        body.CopyTo(bytes, Magic.Length + sizeof(int));
        return bytes;
    }

    /// <summary>Reads the header of a snapshot file, and leaves the stream positioned at the content.</summary>
    /// <param name="file">The stream, positioned at the start of the file.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The file's header.</returns>
    /// <exception cref="InvalidDataException">
    /// The stream is not a snapshot file, has an unsupported version, or has a damaged header.
    /// </exception>
    public static async Task<SnapshotFileHead> ReadHeadAsync(Stream file, CancellationToken cancellationToken = default)
    {
        var start = await ReadAsync(file, "RAFTSNAP".Length + sizeof(int), cancellationToken).ConfigureAwait(false);
        var length = ReadHeaderLength(start);
        var body = await ReadAsync(file, length, cancellationToken).ConfigureAwait(false);
        try
        {
            var reader = new WireReader(body);
            var version = reader.Byte();
            if (version != Version)
            {
                throw new InvalidDataException(
                    $"the snapshot file has format version {version}; this version of RaftAkka reads version {Version}");
            }

            var head = reader.CheckedBody();
            var group = head.Text();
            var content = SnapshotFormat.ReadDescriptor(ref head);
            head.End();
            return new SnapshotFileHead(group, content);
        }
        catch (MalformedMessageException exception)
        {
            throw new InvalidDataException($"the header of the snapshot file is damaged: {exception.Message}", exception);
        }
    }

    /// <summary>
    /// Reads a snapshot file to its end, and verifies the content's length and checksum against the header.
    /// </summary>
    /// <param name="file">The stream, positioned at the start of the file.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The file's header.</returns>
    /// <exception cref="InvalidDataException">
    /// The header is invalid, or the content does not match it. The message gives the reason.
    /// </exception>
    public static async Task<SnapshotFileHead> VerifyAsync(Stream file, CancellationToken cancellationToken = default)
    {
        var head = await ReadHeadAsync(file, cancellationToken).ConfigureAwait(false);
        var buffer = new byte[64 * 1024];
        var (bytes, checksum) = (0L, 0u);
        while (await file.ReadAsync(buffer, cancellationToken).ConfigureAwait(false) is > 0 and var read)
        {
            bytes += read;
            checksum = Crc32C.Continue(checksum, buffer.AsSpan(0, read));
        }

        if (bytes != head.Content.Bytes)
        {
            var problem = bytes < head.Content.Bytes ? "truncated" : "followed by extra data";
            throw new InvalidDataException(
                $"the snapshot file has {bytes} bytes of content, expected {head.Content.Bytes}: it is {problem}");
        }

        return checksum == head.Content.Checksum
            ? head
            : throw new InvalidDataException(
                $"the content of the snapshot file is damaged: its checksum is {checksum:X8}, expected "
                + $"{head.Content.Checksum:X8}");
    }

    /// <summary>Validates the magic and returns the header length that follows it.</summary>
    private static int ReadHeaderLength(byte[] start)
    {
        if (!start.AsSpan(0, Magic.Length).SequenceEqual(Magic))
        {
            throw new InvalidDataException(
                $"this is not a snapshot file: it starts with {Convert.ToHexString(start.AsSpan(0, Magic.Length))}");
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(start.AsSpan(Magic.Length));
        return length is > 0 and <= MaxHeaderBytes
            ? length
            : throw new InvalidDataException(
                $"the header of the snapshot file is damaged: its length of {length} bytes is invalid");
    }

    private static async Task<byte[]> ReadAsync(Stream file, int count, CancellationToken cancellationToken)
    {
        var bytes = new byte[count];
        return await file.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false)
            == count
            ? bytes
            : throw new InvalidDataException("this is not a snapshot file, or it is truncated: it ends within the header");
    }
}
