using System.Text;
using CsCheck;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Segments;

/// <summary>
/// Tests the segment files: acknowledged events survive a crash, and corruption is not mistaken for the end of the log.
/// </summary>
public sealed class SegmentedLogTests : IDisposable
{
    private const string PersistenceId = "raft/kv/n1";

    private readonly TemporaryDirectory _temporary = new();

    private string Files => _temporary["log"];

    public SegmentedLogTests() => Directory.CreateDirectory(Files);

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void Events_are_read_in_order_across_segments()
    {
        var events = Enumerable.Range(1, 500).Select(static number => new string('x', number)).ToArray();
        using (var log = Open(segmentSize: 4096))
        {
            foreach (var batch in events.Chunk(7))
            {
                Append(log, batch);
            }

            Assert.True(log.Segments > 10);
            Assert.Equal(events[99..120], Read(log, 100, 120));
        }

        using var again = Open(segmentSize: 4096);
        Assert.Equal(500, again.LastSequenceNr);
        Assert.Equal(events, Read(again));
        Assert.Equal(events[399..], Read(again, 400));
    }

    [Fact]
    public void Deletion_is_durable_removes_segments_and_preserves_the_sequence_number()
    {
        var events = Enumerable.Range(1, 100).Select(static number => $"event {number} {new string('x', 100)}").ToArray();
        using (var log = Open(segmentSize: 1024))
        {
            Array.ForEach(events, text => Append(log, text));
            var before = log.Segments;
            log.DeleteTo(50);
            Assert.InRange(log.Segments, 2, (before / 2) + 2);
            Assert.Equal(events[50..], Read(log));
        }

        using (var again = Open(segmentSize: 1024))
        {
            Assert.Equal(events[50..], Read(again));
            again.DeleteTo(long.MaxValue);
        }

        using var last = Open(segmentSize: 1024);
        Assert.Empty(Read(last));
        Assert.Equal(100, last.LastSequenceNr);
        Append(last, "goes on");
        Assert.Equal(["goes on"], Read(last));
        Assert.Equal(101, last.LastSequenceNr);
    }

    /// <summary>
    /// A crash during a write can persist any subset of its sectors. All events acknowledged earlier survive, and the log
    /// accepts new writes.
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Torn_write_is_truncated_and_earlier_events_survive()
    {
        int confirmed;
        using (var log = Open())
        {
            Append(log, "one", "two");
            confirmed = (int)UsedBytes();
            Append(log, "three", $"four, which came with three {Words(3000)}");
        }

        var original = File.ReadAllBytes(SingleSegmentPath());
        var used = (int)UsedBytes();
        Gen.Select(Gen.Int[confirmed, used - 1], Gen.Int[1, (1 << ((used / TornWrite.SectorBytes) + 1)) - 1], Gen.Bool).TryEach(
            (at, missing, isShort) =>
            {
                // Either the file is truncated at a random offset, or some of its sectors never reached the disk.
                var torn = isShort ? original[..at] : [.. original];
                if (!isShort)
                {
                    for (var sector = 0; sector * TornWrite.SectorBytes < used; sector++)
                    {
                        if ((missing & (1 << sector)) != 0)
                        {
                            var from = Math.Max(sector * TornWrite.SectorBytes, confirmed);
                            torn.AsSpan(from, Math.Max(0, ((sector + 1) * TornWrite.SectorBytes) - from)).Clear();
                        }
                    }
                }

                FileContent.Replace(SingleSegmentPath(), torn);
                using (var log = Open())
                {
                    Assert.InRange(log.LastSequenceNr, 2, 3);
                    Assert.Equal(["one", "two"], Read(log, 1, 2));
                    Append(log, "next");
                }

                using var again = Open();
                Assert.Equal("next", Read(again)[^1]);
            },
            inputs: 300);
    }

    /// <summary>The last write is protected like any other: a flipped bit in it is corruption, not a torn write.</summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Every_flipped_bit_is_detected_unless_it_is_in_unused_space()
    {
        using (var log = Open())
        {
            Append(log, "one", "two");
            log.DeleteTo(1);
            Append(log, "three");
        }

        var original = File.ReadAllBytes(SingleSegmentPath())[..((int)UsedBytes() + TornWrite.SectorBytes)];
        for (var bit = 0; bit < 8 * original.Length; bit++)
        {
            byte[] damaged = [.. original];
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            FileContent.Replace(SingleSegmentPath(), damaged);
            try
            {
                using var log = Open();
                Assert.Equal(["two", "three"], Read(log));
                Assert.True(bit / 8 >= UsedBytes(), $"bit {bit}");
            }
            catch (InvalidDataException)
            {
                Assert.Equal(damaged, File.ReadAllBytes(SingleSegmentPath()));
                Assert.Throws<InvalidDataException>(() => OpenReadOnly().Dispose());
            }
        }
    }

    /// <summary>
    /// Trailing zeros and a truncated file both look like a torn write. Only the separately stored sequence number of the
    /// last acknowledged event reveals that acknowledged events are missing.
    /// </summary>
    [Fact]
    public void Log_with_missing_acknowledged_events_is_rejected_and_not_truncated()
    {
        using (var log = Open())
        {
            Array.ForEach(Enumerable.Range(1, 40).ToArray(), number => Append(log, $"event {number}"));
        }

        var original = File.ReadAllBytes(SingleSegmentPath());
        var used = (int)UsedBytes();
        byte[] zeroed = [.. original];
        zeroed.AsSpan((used - TornWrite.SectorBytes) / TornWrite.SectorBytes * TornWrite.SectorBytes, 2 * TornWrite.SectorBytes)
            .Clear();
        foreach (var damaged in (byte[][])[
            zeroed, original[..(used - 1)], original[..SegmentHeader.LengthFor(PersistenceId)], original[..10], []])
        {
            FileContent.Replace(SingleSegmentPath(), damaged);
            var refusal = Assert.Throws<InvalidDataException>(() => Open(confirmed: 40).Dispose());
            Assert.Contains("acknowledged event 40", refusal.Message, StringComparison.Ordinal);
            Assert.Equal(damaged, File.ReadAllBytes(SingleSegmentPath()));
        }

        // The stored sequence number is only a lower bound, so events above it may be truncated.
        FileContent.Replace(SingleSegmentPath(), zeroed);
        using var shorter = Open(confirmed: 10);
        Assert.InRange(shorter.LastSequenceNr, 10, 39);
    }

    [Fact]
    public void Log_with_a_missing_first_segment_is_rejected()
    {
        using (var log = Open(segmentSize: 128))
        {
            Array.ForEach(Enumerable.Range(1, 5).ToArray(), number => Append(log, $"event {number} {new string('x', 100)}"));
        }

        File.Delete(Path.Combine(Files, Segment.NameOf(1)));
        Assert.Contains(
            "is missing events 1 to 1",
            Assert.Throws<InvalidDataException>(() => Open().Dispose()).Message,
            StringComparison.Ordinal);
    }

    /// <summary>The log must neither write to nor delete the target of a symbolic link.</summary>
    [UnixFact(SkipReason.SymbolicLinks)]
    public void Symbolic_link_at_the_next_segment_path_is_not_followed()
    {
        using var log = Open(segmentSize: 128);
        Append(log, new string('x', 200));
        var target = _temporary["target"];
        File.WriteAllText(target, "mine");
        File.CreateSymbolicLink(Path.Combine(Files, Segment.NameOf(2)), target);
        Assert.ThrowsAny<IOException>(() => Append(log, "two"));
        Assert.Equal("mine", File.ReadAllText(target));
    }

    /// <summary>Even a very small file may hold an acknowledged event, so it must not be discarded.</summary>
    [Fact]
    public void Segment_with_a_corrupt_header_is_rejected_and_left_unchanged()
    {
        using (var log = Open())
        {
            Append(log, "confirmed");
        }

        var original = File.ReadAllBytes(SingleSegmentPath())[..(int)UsedBytes()];
        for (var bit = 0; bit < 8 * SegmentHeader.LengthFor(PersistenceId); bit++)
        {
            byte[] damaged = [.. original];
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            FileContent.Replace(SingleSegmentPath(), damaged);
            Assert.Throws<InvalidDataException>(() => Open().Dispose());
            Assert.Throws<InvalidDataException>(() => OpenReadOnly().Dispose());
            Assert.Equal(damaged, File.ReadAllBytes(SingleSegmentPath()));
        }
    }

    [Fact]
    public void Read_only_open_modifies_no_file()
    {
        using (var log = Open())
        {
            Append(log, "one");
            Append(log, "torn");
        }

        var file = SingleSegmentPath();
        var torn = File.ReadAllBytes(file)[..((int)UsedBytes() - 1)];
        FileContent.Replace(file, torn);
        var unfinished = Path.Combine(Files, Segment.NameOf(2));
        FileContent.Replace(unfinished, new byte[SegmentHeader.LengthFor(PersistenceId)]);
        using (var log = OpenReadOnly())
        {
            Assert.Equal(["one"], Read(log));
        }

        Assert.Equal(torn, File.ReadAllBytes(file));
        Assert.True(File.Exists(unfinished));

        // Opening the log for writing deletes the unfinished segment and truncates the torn write.
        Open().Dispose();
        Assert.False(File.Exists(unfinished));
        Assert.True(new FileInfo(file).Length < torn.Length);
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Corruption_before_an_acknowledged_write_is_rejected_and_not_truncated()
    {
        int first, second;
        using (var log = Open())
        {
            first = (int)UsedBytes();
            Append(log, "one");
            Append(log, "two");
            second = (int)UsedBytes();
            Append(log, "three");
        }

        var original = File.ReadAllBytes(SingleSegmentPath());
        Gen.Select(Gen.Int[first, second - 1], Gen.Byte[1, 255]).TryEach(
            (at, change) =>
            {
                byte[] damaged = [.. original];
                damaged[at] ^= change;
                FileContent.Replace(SingleSegmentPath(), damaged);
                var error = Assert.Throws<InvalidDataException>(() => Open());
                Assert.Contains("damaged", error.Message, StringComparison.Ordinal);
                Assert.Equal(damaged, File.ReadAllBytes(SingleSegmentPath()));
            },
            inputs: 300);
    }

    /// <summary>A deletion record ends with zeros. If they begin a sector, the record resembles a torn write.</summary>
    [Fact]
    public void Corrupt_deletion_record_does_not_truncate_the_write_after_it()
    {
        const int DeletionStart = TornWrite.SectorBytes - RecordHeader.Size + 4;
        using (var log = Open())
        {
            Append(log, new string('x', DeletionStart - SegmentHeader.LengthFor(PersistenceId) - RecordHeader.Size));
            log.DeleteTo(1);
            Append(log, "acknowledged");
        }

        var damaged = File.ReadAllBytes(SingleSegmentPath());
        damaged[DeletionStart + 4] ^= 1;
        FileContent.Replace(SingleSegmentPath(), damaged);

        Assert.Throws<InvalidDataException>(() => Open().Dispose());
    }

    [Fact]
    public void Log_with_a_missing_middle_segment_is_rejected()
    {
        using (var log = Open(segmentSize: 128))
        {
            Array.ForEach(Enumerable.Range(1, 20).ToArray(), number => Append(log, $"event {number} {new string('x', 100)}"));
        }

        File.Delete(Directory.GetFiles(Files).Order(StringComparer.Ordinal).ElementAt(5));
        Assert.Contains("is missing", Assert.Throws<InvalidDataException>(() => Open()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Partially_created_segment_is_ignored()
    {
        using (var log = Open())
        {
            Append(log, "one");
        }

        FileContent.Replace(Path.Combine(Files, Segment.NameOf(2)), "RAFT"u8.ToArray());
        using var again = Open();
        Assert.Equal(["one"], Read(again));
        Append(again, "two");
    }

    /// <summary>
    /// Anything that a failed write left in its segment is ignored once the next write has started a new segment.
    /// </summary>
    [Fact]
    public void Later_segment_supersedes_the_overlapping_tail_of_an_earlier_one()
    {
        using (var log = Open())
        {
            Append(log, "one", "two, which the disk said it had not taken");
        }

        using (var segment = Segment.Create(LocalFileSystem.Instance, Files, new SegmentHeader(PersistenceId, 2, 2, 0)))
        {
            Assert.Equal(1, segment.LastSequenceNr);
        }

        using var again = Open();
        Assert.Equal(1, again.LastSequenceNr);
        Append(again, "another two");
        Assert.Equal(["one", "another two"], Read(again));
    }

    [Fact]
    public void Append_with_an_unexpected_sequence_number_throws()
    {
        using var log = Open();
        Append(log, "one");
        Assert.Throws<InvalidOperationException>(() => log.Append(1, [Body("one again")]));
        Assert.Throws<InvalidOperationException>(() => log.Append(3, [Body("too far")]));
    }

    [Fact]
    public void Segments_of_another_server_are_rejected()
    {
        using (var log = Open())
        {
            Append(log, "one");
        }

        Assert.Throws<InvalidDataException>(() => SegmentedLog.Open(LocalFileSystem.Instance, Files, "raft/kv/n2", 4096, 0));
    }

    private static EventBody Body(string text)
    {
        ReadOnlyMemory<byte> bytes = Encoding.UTF8.GetBytes(text);
        return new EventBody(bytes[..(bytes.Length / 3)], bytes[(bytes.Length / 3)..]);
    }

    private static void Append(SegmentedLog log, params string[] events) =>
        log.Append(log.LastSequenceNr + 1, Array.ConvertAll(events, Body));

    private static string Words(int length) => string.Join(' ', Enumerable.Range(0, length))[..length];

    private static string[] Read(SegmentedLog log, long from = 1, long to = long.MaxValue) =>
        [.. log.Read(from, to).Select(static record => Encoding.UTF8.GetString(record.Body.Span))];

    private SegmentedLog Open(long segmentSize = 1024 * 1024, long confirmed = 0) =>
        SegmentedLog.Open(LocalFileSystem.Instance, Files, PersistenceId, segmentSize, confirmed);

    private SegmentedLog OpenReadOnly() => SegmentedLog.OpenReadOnly(LocalFileSystem.Instance, Files, PersistenceId, 0);

    private string SingleSegmentPath() => Assert.Single(Directory.GetFiles(Files));

    // The file is preallocated for later writes, so it is longer than its content.
    private long UsedBytes() =>
        Array.FindLastIndex(File.Exists(Path.Combine(Files, Segment.NameOf(1))) ? ReadShared() : [], static octet => octet != 0)
            + 1;

    private byte[] ReadShared()
    {
        using var stream = new FileStream(
            SingleSegmentPath(), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return bytes;
    }
}
