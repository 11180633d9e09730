using System.Buffers.Binary;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Storage.Log;

namespace Raft.Backups.Archiving;

/// <summary>The content of a <see cref="StoredSegment"/>.</summary>
/// <param name="PreviousTerm">The term of the entry before the first, which links the segment to its predecessor.</param>
/// <param name="Entries">At least one entry.</param>
/// <param name="Skips">The skips that were committed when it was written. A skip follows its target, perhaps by hours.</param>
internal sealed record ArchiveSegment(long PreviousTerm, ImmutableArray<LogEntry> Entries, ImmutableArray<SkippedEntry> Skips);

/// <summary>The format of a segment: its length, a version, its key, its content and a CRC-32C.</summary>
internal static class SegmentFormat
{
    private const byte Version = 1;
    private const int MinimumSkipSize = 3;

    // One entry may exceed a segment's usual size, but no entry can be replicated that is nearly this large.
    private const int MaxBytes = 512 * 1024 * 1024;

    public static async Task WriteAsync(Stream output, string key, ArchiveSegment segment, CancellationToken cancellationToken)
    {
        var content = Encode(key, segment);
        var length = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, content.Memory.Length);
        await output.WriteAsync(length, cancellationToken).ConfigureAwait(false);
        await output.WriteAsync(content.Memory, cancellationToken).ConfigureAwait(false);

        // After a failure the stream may still be reading the bytes, so they are left to the garbage collector.
        content.Return();
    }

    /// <summary>Reads a segment, and returns it with the key under which it was written.</summary>
    /// <exception cref="InvalidDataException">It is damaged, or has another format.</exception>
    public static async Task<(string Key, ArchiveSegment Segment)> ReadAsync(Stream input, CancellationToken cancellationToken)
    {
        var prefix = await ReadAsync(input, sizeof(int), cancellationToken).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadInt32LittleEndian(prefix);
        if (length is <= 0 or > MaxBytes)
        {
            throw new InvalidDataException($"it is no segment of a log: it claims to have {length} bytes");
        }

        var content = await ReadAsync(input, length, cancellationToken).ConfigureAwait(false);
        if (await input.ReadAsync(prefix, cancellationToken).ConfigureAwait(false) > 0)
        {
            throw new InvalidDataException("it has further bytes after its end");
        }

        try
        {
            return Decode(content);
        }
        catch (MalformedMessageException malformed)
        {
            throw new InvalidDataException(malformed.Message, malformed);
        }
    }

    private static async Task<byte[]> ReadAsync(Stream input, int count, CancellationToken cancellationToken)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(count);
        var read = await input.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
        return read == count ? bytes : throw new InvalidDataException("it is truncated");
    }

    private static PooledBytes Encode(string key, ArchiveSegment segment)
    {
        var writer = new WireWriter(EntryFormat.SizeHint(segment.Entries) + 1024);
        writer.Byte(Version);
        writer.Text(key);
        writer.Index(segment.PreviousTerm);
        writer.Index(segment.Skips.Length);
        foreach (var skip in segment.Skips)
        {
            writer.Index(skip.At);
            writer.Index(skip.Index);
            writer.Index(skip.Term);
        }

        EntryFormat.Write(ref writer, segment.Entries);
        writer.Checksum();
        return writer.ToPooled();
    }

    private static (string Key, ArchiveSegment Segment) Decode(byte[] content)
    {
        var reader = new WireReader(content);
        JournalFormat.CheckVersion(reader.Byte(), Version, "a segment of the log archive");
        var body = reader.CheckedBody();
        var key = body.Text();
        var previousTerm = body.Index();
        var skips = new SkippedEntry[body.Count(MinimumSkipSize)];
        for (var i = 0; i < skips.Length; i++)
        {
            skips[i] = new SkippedEntry(body.Index(), body.Index(), body.Index());
        }

        var segment = new ArchiveSegment(previousTerm, EntryFormat.Read(ref body), [.. skips]);
        body.End();
        return (key, segment);
    }
}
