using System.Buffers.Binary;
using Raft.Actors.Node.Services.Archive;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Log;

namespace Raft.Backups.Archiving;

/// <summary>The content of a <see cref="StoredSegment"/>.</summary>
/// <param name="Previous">The entry before the first, which links it to its predecessor; the default after a gap.</param>
/// <param name="Entries">At least one entry.</param>
/// <param name="Skips">The skips that were committed when it was written. A skip follows its target, perhaps by hours.</param>
internal sealed record ArchiveSegment(LogPosition Previous, ImmutableArray<LogEntry> Entries, ImmutableArray<SkippedEntry> Skips)
{
    /// <summary>Returns the next segment of a log, which has as many of the entries as share a term and an hour.</summary>
    public static ArchiveSegment Cut(LogPosition previous, AppliedEntries log)
    {
        var first = log.Entries[0];
        var hour = first.Timestamp / TimeSpan.MillisecondsPerHour;
        var entries = log.Entries
            .TakeWhile(entry => entry.Term == first.Term && entry.Timestamp / TimeSpan.MillisecondsPerHour == hour)
            .ToArray();

        // A new leader appends entries before it has heard its followers' clocks. Its first offset holds for those too.
        var offset = log.Entries.FirstOrDefault(entry => entry.Term == first.Term && entry.ClockOffset is not null)?.ClockOffset
            ?? (first.Term == log.Term ? log.ClockOffset : null);
        for (var i = 0; i < entries.Length && entries[i].ClockOffset is null; i++)
        {
            entries[i] = entries[i] with { ClockOffset = offset };
        }

        return new(previous, [.. entries], log.Skips.RemoveAll(skip => skip.At < first.Index));
    }
}

/// <summary>
/// The format of a segment: a header block with its key, and then blocks of entries. A block is its length, a version, its
/// content and a CRC-32C.
/// </summary>
/// <remarks>
/// A segment has megabytes. Blocks keep its buffers small, because the shared pool would hold on to a buffer of each size for
/// each thread that the archiver has run on.
/// </remarks>
internal static class SegmentFormat
{
    private const int MinimumSkipSize = 3;
    private const int BlockBytes = 60 * 1024;

    // One entry may exceed a block's usual size, but no entry can be replicated that is nearly this large.
    private const int MaxBlockBytes = 512 * 1024 * 1024;

    public static async Task WriteAsync(Stream output, string key, ArchiveSegment segment, CancellationToken cancellationToken)
    {
        await WriteBlockAsync(output, EncodeHeader(key, segment), cancellationToken).ConfigureAwait(false);
        for (var start = 0; start < segment.Entries.Length;)
        {
            var entries = TakeBlock(segment.Entries, start);
            await WriteBlockAsync(output, EncodeEntries(entries), cancellationToken).ConfigureAwait(false);
            start += entries.Length;
        }
    }

    /// <exception cref="InvalidDataException">The object was renamed, or copied from another folder.</exception>
    public static void RequireKey(string written, string expected)
    {
        if (written != expected)
        {
            throw new InvalidDataException($"it does not belong here, because it was written as {written}");
        }
    }

    /// <exception cref="InvalidDataException">It is damaged, has another format, or was written under another key.</exception>
    public static async Task<ArchiveSegment> ReadAsync(Stream input, string key, CancellationToken cancellationToken)
    {
        try
        {
            var header = DecodeHeader(await ReadBlockAsync(input, cancellationToken).ConfigureAwait(false));
            RequireKey(header.Key, key);
            var entries = ImmutableArray.CreateBuilder<LogEntry>();
            while (entries.Count < header.EntryCount)
            {
                var block = DecodeEntries(await ReadBlockAsync(input, cancellationToken).ConfigureAwait(false));
                if (block.IsEmpty || (entries.Count > 0 && block[0].Index != entries[^1].Index + 1))
                {
                    throw new InvalidDataException("its entries are not consecutive");
                }

                entries.AddRange(block);
            }

            var hasMore = await input.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false) > 0;
            if (hasMore || entries.Count > header.EntryCount)
            {
                throw new InvalidDataException("it has further bytes after its end");
            }

            return new ArchiveSegment(header.Previous, entries.DrainToImmutable(), header.Skips);
        }
        catch (MalformedMessageException malformed)
        {
            throw new InvalidDataException(malformed.Message, malformed);
        }
    }

    private static ImmutableArray<LogEntry> TakeBlock(ImmutableArray<LogEntry> entries, int start)
    {
        var end = start + 1;
        long bytes = entries[start].Size;
        while (end < entries.Length && bytes + entries[end].Size <= BlockBytes)
        {
            bytes += entries[end].Size;
            end++;
        }

        return entries[start..end];
    }

    private static async Task WriteBlockAsync(Stream output, PooledBytes block, CancellationToken cancellationToken)
    {
        var length = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, block.Memory.Length);
        await output.WriteAsync(length, cancellationToken).ConfigureAwait(false);
        await output.WriteAsync(block.Memory, cancellationToken).ConfigureAwait(false);

        // After a failure the stream may still be reading the bytes, so they are left to the garbage collector.
        block.Return();
    }

    private static async Task<byte[]> ReadBlockAsync(Stream input, CancellationToken cancellationToken)
    {
        var prefix = await ReadAsync(input, sizeof(int), cancellationToken).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadInt32LittleEndian(prefix);
        if (length is <= 0 or > MaxBlockBytes)
        {
            throw new InvalidDataException($"it is no segment of a log: a block claims to have {length} bytes");
        }

        return await ReadAsync(input, length, cancellationToken).ConfigureAwait(false);
    }

    private static async Task<byte[]> ReadAsync(Stream input, int count, CancellationToken cancellationToken)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(count);
        var read = await input.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
        return read == count ? bytes : throw new InvalidDataException("it is truncated");
    }

    private static PooledBytes EncodeHeader(string key, ArchiveSegment segment)
    {
        var writer = new WireWriter(sizeHint: 1024);
        writer.Byte(StoredFormats.ArchiveSegment.Written);
        writer.Text(key);
        writer.Index(segment.Previous.Index);
        writer.Index(segment.Previous.Term);
        writer.Signed(segment.Previous.Timestamp);
        writer.Index(segment.Entries.Length);
        writer.Index(segment.Skips.Length);
        foreach (var skip in segment.Skips)
        {
            writer.Index(skip.At);
            writer.Index(skip.Index);
            writer.Index(skip.Term);
        }

        writer.Checksum();
        return writer.ToPooled();
    }

    private static Header DecodeHeader(byte[] block)
    {
        var body = OpenBlock(block);
        var key = body.Text();
        var previous = new LogPosition(body.Index(), body.Index(), body.Signed());
        var entryCount = body.Index();
        var skips = new SkippedEntry[body.Count(MinimumSkipSize)];
        for (var i = 0; i < skips.Length; i++)
        {
            skips[i] = new SkippedEntry(body.Index(), body.Index(), body.Index());
        }

        body.End();
        return new Header(key, previous, entryCount, [.. skips]);
    }

    private static PooledBytes EncodeEntries(ImmutableArray<LogEntry> entries)
    {
        var writer = new WireWriter(EntryFormat.SizeHint(entries));
        writer.Byte(StoredFormats.ArchiveSegment.Written);
        EntryFormat.Write(ref writer, entries);
        writer.Checksum();
        return writer.ToPooled();
    }

    private static ImmutableArray<LogEntry> DecodeEntries(byte[] block)
    {
        var body = OpenBlock(block);
        var entries = EntryFormat.Read(ref body);
        body.End();
        return entries;
    }

    private static WireReader OpenBlock(byte[] block)
    {
        var reader = new WireReader(block);
        StoredFormats.ArchiveSegment.Check(reader.Byte());
        return reader.CheckedBody();
    }

    private sealed record Header(string Key, LogPosition Previous, long EntryCount, ImmutableArray<SkippedEntry> Skips);
}
