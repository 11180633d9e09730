using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Segments;

/// <summary>Tests that a segment in a reused file keeps the guarantees of one in a new file.</summary>
[Trait("Category", LongTest.Category)]
public sealed class ReusedSegmentTests : IDisposable
{
    private const string Id = "raft/kv/n1";
    private const int Sector = TornWrite.SectorBytes;
    private const int SegmentBytes = 64 * 1024;

    // Large enough that no zeros are preallocated after it.
    private const int OldBytes = 70_000;

    private readonly TemporaryDirectory _directory = new();

    private string Newest => Files(Segment.Pattern)[^1];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Torn_write_is_dropped_whichever_sectors_kept_their_old_data()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var (before, after, acknowledged, batch) = WriteLastBatch(random);
            var changed = Enumerable.Range(0, after.Length / Sector)
                .Where(at => !SectorOf(before, at).SequenceEqual(SectorOf(after, at)));
            foreach (var lost in changed.ToList().Where(_ => random.Next(3) == 0))
            {
                SectorOf(before, lost).CopyTo(SectorOf(after, lost));
            }

            FileContent.Replace(Newest, after);
            List<byte[]> recovered;
            using (var log = Open())
            {
                recovered = Read(log);
                Assert.InRange(recovered.Count, acknowledged.Length, acknowledged.Length + batch.Length);
                Assert.Equal(acknowledged.Concat(batch).Take(recovered.Count), recovered);
                Append(log, [[1]]);
            }

            using var again = Open();
            Assert.Equal([.. recovered, [1]], Read(again));
        }
    }

    [Fact]
    public void Record_whose_last_byte_equals_the_old_one_in_an_unwritten_sector_is_no_damage()
    {
        byte[] before, body;
        int sector;
        using (var log = OpenWithSpare(fill: 7))
        {
            Append(log, [[1]]);
            before = ReadNewest();
            var start = SegmentHeader.TryDecode(before)!.RecordsStart + BytesOf([[1]]) + RecordHeader.Size;
            sector = (start / Sector) + 3;
            body = Filled((sector * Sector) + 1 - start, 9);
            body[^1] = before[sector * Sector];
            ReusedFile.ToggleMask(body.AsSpan(^1), sector * Sector, ordinal: 3);
            Append(log, [body]);
        }

        var after = ReadNewest();
        SectorOf(before, sector).CopyTo(SectorOf(after, sector));
        FileContent.Replace(Newest, after);

        using var recovered = Open();
        Assert.Equal([[1], body], Read(recovered));
    }

    /// <summary>The old file has the same values as the new records, so that unmasked sectors would equal the old ones.</summary>
    [Fact]
    public void Flipped_bit_or_garbled_sector_in_the_last_write_is_damage()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var (_, after, acknowledged, batch) = WriteLastBatch(random);
            var start = SegmentHeader.TryDecode(after)!.RecordsStart + BytesOf(acknowledged);
            var offset = start + random.Next(seed % 4 == 0 ? RecordHeader.Size : BytesOf(batch));
            after[offset] ^= (byte)(1 << random.Next(8));
            if (seed % 4 == 1)
            {
                random.NextBytes(SectorOf(after, offset / Sector));
            }

            FileContent.Replace(Newest, after);

            Assert.True(Record.Exception(() => Open().Dispose()) is InvalidDataException, $"seed {seed}");
        }
    }

    /// <summary>Its remains are neither old data nor zeros, so a second torn write over them would look like damage.</summary>
    [Fact]
    public void Torn_write_is_not_followed_by_new_records()
    {
        var (before, after, acknowledged, _) = WriteLastBatch(new Random(1));
        var first = (SegmentHeader.TryDecode(after)!.RecordsStart + BytesOf(acknowledged)) / Sector;
        SectorOf(before, first).CopyTo(SectorOf(after, first));
        var torn = Newest;
        FileContent.Replace(torn, after);

        using var log = Open();
        Append(log, [[1]]);

        Assert.Equal([.. acknowledged, [1]], Read(log));
        Assert.Equal(after, ReadShared(torn));
    }

    [Fact]
    public void Lost_write_is_detected_by_a_later_one_or_by_the_confirmed_mark()
    {
        byte[] before, lost;
        long last;
        using (var log = OpenWithSpare(fill: 7))
        {
            Append(log, [Filled(3000, 7)]);
            before = ReadNewest();
            Append(log, [Filled(3000, 7)]);
            lost = ReadNewest();
            last = log.LastSequenceNr;
            Append(log, [Filled(3000, 7), Filled(3000, 7)]);
        }

        var later = ReadNewest();
        var inside = (SegmentHeader.TryDecode(lost)!.RecordsStart + 4500) / Sector;
        SectorOf(before, inside).CopyTo(SectorOf(later, inside));
        FileContent.Replace(Newest, later);
        Assert.Contains("later events", Assert.Throws<InvalidDataException>(() => Open()).Message);

        FileContent.Replace(Newest, before);
        Assert.Contains("acknowledged event", Assert.Throws<InvalidDataException>(() => Open(confirmed: last)).Message);
    }

    [Fact]
    public void Old_segment_under_a_new_name_is_damage()
    {
        byte[] old;
        using (var log = OpenWithSpare(fill: 7))
        {
            old = File.ReadAllBytes(Assert.Single(Files(SpareFiles.Pattern)));
            Append(log, [[1]]);
        }

        FileContent.Replace(Newest, old);

        Assert.True(JournalDamage.IsCauseOf(Assert.Throws<InvalidDataException>(() => Open())));
        Assert.Null(Segment.OpenIntactEnd(LocalFileSystem.Instance, Newest, 3, Id, isLast: true, isReadOnly: true));
    }

    [Fact]
    public void Records_after_a_damaged_header_are_found_and_the_old_ones_are_not()
    {
        using (var log = OpenWithSpare(fill: 7))
        {
            Append(log, [[1], [2]]);
        }

        var bytes = ReadNewest();
        bytes[20] ^= 1;
        FileContent.Replace(Newest, bytes);

        using var end = Segment.OpenIntactEnd(LocalFileSystem.Instance, Newest, 3, Id, isLast: true, isReadOnly: true)!;
        Assert.Equal([[1], [2]], end.Read(1).Select(static record => record.Body.ToArray()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Erasure_leaves_no_old_byte_in_a_spare_file_or_a_live_segment(bool isReused)
    {
        const byte Secret = 0x5A;
        using var log = OpenWithSpare(Secret);
        if (isReused)
        {
            Append(log, [[1]]);
        }

        Assert.True(HasSecret());
        log.Seal(path: null);
        Append(log, [[2]]);
        log.DeleteTo(log.LastSequenceNr - 1);

        Assert.False(HasSecret());

        bool HasSecret() => Files("*").Any(path => ReadShared(path).AsSpan().IndexOf(Filled(100, Secret)) >= 0);
    }

    [Fact]
    public void Spare_files_are_bounded_and_deleted_on_request_and_by_a_restart()
    {
        using (var log = Open())
        {
            Compact(log, 2 * SpareFiles.MaxCount);
            Assert.Equal(SpareFiles.MaxCount, Files(SpareFiles.Pattern).Length);
            Append(log, [Filled(OldBytes, 1)]);

            log.DeleteSpareFiles();
            log.DeleteTo(log.LastSequenceNr);

            Assert.Empty(Files(SpareFiles.Pattern));
            Compact(log, 3);
            Assert.NotEmpty(Files(SpareFiles.Pattern));
        }

        Open().Dispose();
        Assert.Empty(Files(SpareFiles.Pattern));

        static void Compact(SegmentedLog log, int segments)
        {
            Array.ForEach(new int[segments], _ => Append(log, [Filled(OldBytes, 1)]));
            log.DeleteTo(log.LastSequenceNr);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_live_segment_counts_as_a_lost_file(bool isSpareDeleted)
    {
        using var log = OpenWithSpare(fill: 7);
        if (isSpareDeleted)
        {
            File.Delete(Assert.Single(Files(SpareFiles.Pattern)));
        }

        Append(log, [[1]]);
        Assert.Equal(!isSpareDeleted, SegmentHeader.TryDecode(ReadNewest())!.IsReused);
        Assert.Null(FilesInUse.FindLoss(_directory.Path));

        File.Delete(Newest);
        Assert.Contains($"{Segment.NameOf(3)} was deleted", FilesInUse.FindLoss(_directory.Path));
    }

    [UnixFact(SkipReason.SymbolicLinks)]
    public void Symbolic_link_in_place_of_a_spare_file_is_not_followed()
    {
        using var log = OpenWithSpare(fill: 7);
        var spare = Assert.Single(Files(SpareFiles.Pattern));
        File.Delete(spare);
        File.WriteAllText(_directory["target"], "mine");
        File.CreateSymbolicLink(spare, _directory["target"]);

        Append(log, [[1]]);

        Assert.Equal("mine", File.ReadAllText(_directory["target"]));
    }

    private static byte[] Filled(int length, byte value) => [.. Enumerable.Repeat(value, length)];

    private static int BytesOf(byte[][] events) => events.Sum(static body => RecordHeader.Size + body.Length);

    private static Span<byte> SectorOf(byte[] file, int sector) => file.AsSpan(sector * Sector, Sector);

    private static void Append(SegmentedLog log, byte[][] events) =>
        log.Append(log.LastSequenceNr + 1, Array.ConvertAll(events, static body => new EventBody(default, body)));

    private static List<byte[]> Read(SegmentedLog log) =>
        [.. log.Read(3, long.MaxValue).Select(static record => record.Body.ToArray())];

    private static byte[] ReadShared(string path)
    {
        using var stream = LocalFileSystem.Instance.OpenSequential(path);
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return bytes;
    }

    /// <summary>Writes two batches into a reused file, and returns that file before and after the second.</summary>
    private (byte[] Before, byte[] After, byte[][] Acknowledged, byte[][] Batch) WriteLastBatch(Random random)
    {
        Array.ForEach(Files("*"), File.Delete);
        using var log = OpenWithSpare(fill: 7);
        var acknowledged = DrawBatch();
        Append(log, acknowledged);
        var before = ReadNewest();
        Assert.True(SegmentHeader.TryDecode(before)!.IsReused);

        // Some batches grow the file.
        byte[][] batch = random.Next(8) == 0 ? [Filled(OldBytes, 7)] : DrawBatch();
        Append(log, batch);
        var after = ReadNewest();
        Array.Resize(ref before, after.Length);
        return (before, after, acknowledged, batch);

        // Some records end exactly with a sector.
        byte[][] DrawBatch() =>
        [
            .. new int[random.Next(1, 4)]
                .Select(_ => Filled(random.Next(3) == 0 ? Sector - RecordHeader.Size : random.Next(1, 3000), 7)),
        ];
    }

    /// <summary>Returns a log whose next write begins segment 3, with event 3, in the file of segment 1.</summary>
    private SegmentedLog OpenWithSpare(byte fill)
    {
        var log = Open();
        Append(log, [Filled(OldBytes, fill)]);
        log.DeleteTo(1);
        Append(log, [Filled(OldBytes, 1)]);
        return log;
    }

    private SegmentedLog Open(long confirmed = 0) =>
        SegmentedLog.Open(LocalFileSystem.Instance, _directory.Path, Id, SegmentBytes, confirmed);

    private string[] Files(string pattern) => [.. Directory.GetFiles(_directory.Path, pattern).Order(StringComparer.Ordinal)];

    private byte[] ReadNewest() => ReadShared(Newest);
}
