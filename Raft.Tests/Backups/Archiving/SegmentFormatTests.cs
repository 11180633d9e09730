using Raft.Actors.Storage.Log;
using Raft.Backups.Archiving;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests the format of the log archive's segments, with generated entries.</summary>
public sealed class SegmentFormatTests
{
    private const int LargeObjectBytes = 85_000;

    [Theory]
    [InlineData(1, 0)]
    [InlineData(5000, 1000)]
    [InlineData(40, 80_000)]
    public async Task Segment_of_any_size_is_read_back_and_needs_no_large_buffer(int count, int maxEntryBytes)
    {
        var written = Generate(count, maxEntryBytes);
        using var stream = new MeasuringStream();

        await SegmentFormat.WriteAsync(stream, "key", written, default);
        stream.Position = 0;
        var read = await SegmentFormat.ReadAsync(stream, "key", default);

        Assert.Equal(written.Previous, read.Previous);
        Assert.Equal<SkippedEntry>(written.Skips, read.Skips);
        Assert.Equal(written.Entries.Select(Describe), read.Entries.Select(Describe));
        Assert.InRange(stream.LargestWrite, 1, LargeObjectBytes);
    }

    [Fact]
    public async Task Segment_whose_blocks_are_missing_repeated_or_swapped_is_refused()
    {
        using var stream = new MemoryStream();
        await SegmentFormat.WriteAsync(stream, "key", Generate(12, 40_000), default);
        var blocks = new List<byte[]>();
        for (var rest = stream.ToArray(); rest.Length > 0; rest = rest[blocks[^1].Length..])
        {
            blocks.Add(rest[..(sizeof(int) + BitConverter.ToInt32(rest))]);
        }

        Assert.True(blocks.Count > 3);
        for (var i = 1; i < blocks.Count; i++)
        {
            await RequireRefusalAsync([.. blocks[..i], .. blocks[(i + 1)..]]);
            await RequireRefusalAsync([.. blocks[..(i + 1)], .. blocks[i..]]);
            await RequireRefusalAsync([.. blocks[..(i - 1)], blocks[i], blocks[i - 1], .. blocks[(i + 1)..]]);
        }

        static Task RequireRefusalAsync(byte[][] blocks) => Assert.ThrowsAsync<InvalidDataException>(
            () => SegmentFormat.ReadAsync(new MemoryStream([.. blocks.SelectMany(static block => block)]), "key", default));
    }

    private static ArchiveSegment Generate(int count, int maxEntryBytes)
    {
        var random = new Random(count);
        var previous = new LogPosition(99, 2, 5);
        return new ArchiveSegment(previous, [.. Enumerable.Range(100, count).Select(CreateEntry)], [new SkippedEntry(90, 80, 2)]);

        LogEntry CreateEntry(int index)
        {
            var bytes = new byte[random.Next(maxEntryBytes)];
            random.NextBytes(bytes);
            return new LogEntry(index, 3, EntryKind.Command, default, bytes, random.Next())
            {
                ClockOffset = index % 3 == 0 ? null : random.Next(-5, 5),
            };
        }
    }

    private static string Describe(LogEntry entry) =>
        $"{entry.Index} {entry.Term} {entry.Timestamp} {entry.ClockOffset} {Convert.ToBase64String(entry.Extensions.Span)}";

    private sealed class MeasuringStream : MemoryStream
    {
        public int LargestWrite { get; private set; }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            LargestWrite = Math.Max(LargestWrite, buffer.Length);
            return base.WriteAsync(buffer, cancellationToken);
        }
    }
}
