using Raft.Actors.Node.Consensus;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Tests.Actors.Node;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;

namespace Raft.Tests.Actors.Storage.Segments;

/// <summary>
/// Damages a journal whose events 1 to 6 are entries 1 to 6, and whose event 7 completes a snapshot of entry 4.
/// </summary>
public sealed class CoveredDamageTests : IDisposable
{
    private const string Id = "raft/g/n1";
    private const int LastEvent = 7;

    private static readonly RaftMessageSerializer Serializer = new(null!, new PayloadCodec([]));

    private static readonly SnapshotCompleted Completed = new([NodeComponentFixture.Snapshot(1, 4)], false, 2, default)
    {
        Journal = new JournalIdentity(1),
        Group = new GroupIdentity(7),
        LastLogIndex = 6,
    };

    private readonly TemporaryDirectory _directory = new();

    [Theory]
    [InlineData(1)]
    [InlineData(200)]
    [InlineData(1 << 20)]
    [Trait("Category", LongTest.Category)]
    public void Flipped_bit_is_skipped_before_the_first_needed_entry_and_never_loses_one(int segmentSize)
    {
        var firstNeeded = Write(segmentSize);
        var files = Directory.GetFiles(_directory.Path).Order(StringComparer.Ordinal).ToList();
        foreach (var file in files)
        {
            var bytes = File.ReadAllBytes(file);
            bytes = bytes[..Math.Min(bytes.Length, 1024)];
            for (var offset = 0; offset <= bytes.AsSpan().LastIndexOfAnyExcept((byte)0); offset++)
            {
                bytes[offset] ^= 4;
                File.WriteAllBytes(file, bytes);
                var isCovered = file == firstNeeded.Path
                    ? offset < firstNeeded.End
                    : files.IndexOf(file) < files.IndexOf(firstNeeded.Path);

                var events = TryRead();

                Assert.True(events is [.., 5, 6, LastEvent] || (events is null && !isCovered), $"{file} at {offset}");
                bytes[offset] ^= 4;
            }

            File.WriteAllBytes(file, bytes);
        }
    }

    [Fact]
    public void Journal_without_a_covered_segment_continues_and_compaction_removes_the_rest()
    {
        Write(segmentSize: 1);
        File.Delete(_directory[Segment.NameOf(3)]);

        using (var log = SegmentedLog.Open(LocalFileSystem.Instance, _directory.Path, Id, 1, LastEvent))
        {
            Append(log, EntryAt(7));
            log.DeleteTo(4);
        }

        using var reopened = SegmentedLog.OpenReadOnly(LocalFileSystem.Instance, _directory.Path, Id, LastEvent);
        Assert.False(reopened.HasSkippedDamage);
        Assert.Equal([5, 6, 7, 8], TryRead()!);
    }

    [Fact]
    public void Skipped_segment_is_removed_by_the_next_deletion_after_a_failed_one()
    {
        Write(segmentSize: 1);
        File.Delete(_directory[Segment.NameOf(2)]);
        using var log = SegmentedLog.Open(LocalFileSystem.Instance, _directory.Path, Id, 1, LastEvent);
        var skipped = _directory[Segment.NameOf(1)];

        // A directory under the file's name fails the deletion.
        File.Move(skipped, _directory["aside"]);
        Directory.CreateDirectory(skipped);
        Assert.Throws<UnauthorizedAccessException>(() => log.DeleteTo(3));
        Directory.Delete(skipped);
        File.Move(_directory["aside"], skipped);
        log.DeleteTo(4);

        Assert.False(File.Exists(skipped));
    }

    [Fact]
    public void Node_recovers_every_entry_of_a_journal_that_starts_right_after_its_snapshot()
    {
        var node = new NodeComponentFixture(isEmpty: true);
        var recovery = new JournalRecovery(node.State, node.Output, node.Retained, node.Compactor);

        recovery.Replay(5, EntryAt(5));
        recovery.Replay(6, EntryAt(6));
        recovery.Replay(LastEvent, Completed);
        recovery.Validate();

        Assert.Equal((5, 6), (node.State.Log.FirstIndex, node.State.Log.LastIndex));
    }

    [Fact]
    public void Quarantine_keeps_three_journals_with_their_snapshots_and_refuses_a_fourth()
    {
        for (var round = 0; round < 3; round++)
        {
            Write(segmentSize: 200);
            ConfirmedMark.Create(LocalFileSystem.Instance, _directory.Path, Id, LastEvent).Dispose();
            StateFiles.Write(_directory["snapshots"], new Dictionary<string, byte[]> { ["1.chunk"] = [(byte)round] });
            var files = StateFiles.Read(_directory.Path).Where(static file => !file.Key.Contains("quarantine")).ToDictionary();

            Assert.Equal(files, StateFiles.Read(JournalQuarantine.Move(LocalFileSystem.Instance, _directory.Path)));
            Assert.Empty(Directory.GetFiles(_directory.Path));
        }

        Assert.Throws<IOException>(() => JournalQuarantine.Move(LocalFileSystem.Instance, _directory.Path));
    }

    [Fact]
    public void Offline_reader_refuses_a_partly_quarantined_journal_until_its_files_are_copied_back()
    {
        Write(segmentSize: 1);
        var partial = _directory["quarantine", "journal-1.partial"];
        StateFiles.Write(Path.Combine(partial, "snapshots"), new Dictionary<string, byte[]> { ["1.chunk"] = [1] });
        File.Move(_directory[Segment.NameOf(1)], Path.Combine(partial, Segment.NameOf(1)));
        using var journal = new SegmentFiles(_directory.Path, Id, segmentSize: 1);

        var error = Assert.Throws<InvalidDataException>(() => journal.Read().Count());

        Assert.Contains($"partly moved to {partial}", error.Message, StringComparison.Ordinal);
        StateFiles.Write(_directory.Path, StateFiles.Read(partial));
        Assert.Equal(LastEvent, journal.Read().Count());
    }

    [Fact]
    public void Quarantine_keeps_both_copies_of_files_that_were_copied_back_from_an_interrupted_one()
    {
        Write(segmentSize: 1);
        var snapshot = new Dictionary<string, byte[]> { [Path.Combine("snapshots", "1.chunk")] = [1] };
        StateFiles.Write(_directory.Path, snapshot);
        var files = StateFiles.Read(_directory.Path);
        StateFiles.Write(_directory["quarantine", "journal-1.partial"], snapshot);

        var target = JournalQuarantine.Move(LocalFileSystem.Instance, _directory.Path);
        JournalQuarantine.CompleteInterruptedMove(LocalFileSystem.Instance, _directory.Path);

        Assert.Equal(files, StateFiles.Read(target));
        Assert.Equal(snapshot, StateFiles.Read(_directory["quarantine", "journal-1"]));
    }

    [UnixFact(SkipReason.SymbolicLinks)]
    public void Quarantine_moves_nothing_through_a_link()
    {
        Write(segmentSize: 1);
        Directory.CreateDirectory(_directory["snapshots"]);
        var elsewhere = Directory.CreateDirectory(_directory["elsewhere"]);
        Directory.CreateSymbolicLink(_directory["quarantine"], elsewhere.FullName);

        Assert.Throws<IOException>(() => JournalQuarantine.Move(LocalFileSystem.Instance, _directory.Path));

        Assert.Empty(elsewhere.GetFileSystemInfos());
        Assert.Equal(LastEvent, TryRead()!.Length);
    }

    public void Dispose() => _directory.Dispose();

    private static EntriesAppended EntryAt(long index) =>
        new([new LogEntry(index, 2, EntryKind.Noop, EncodedPayload.None, default, 0)]);

    private static void Append(SegmentedLog log, IJournalEvent written)
    {
        var body = EventCodec.Body(Serializer.Identifier, Serializer.Manifest(written), "w", Serializer.ToBinary(written));
        log.Append(log.LastSequenceNr + 1, [body]);
    }

    /// <summary>Writes the journal, and returns where the snapshot's own entry ends.</summary>
    private SegmentExtent Write(int segmentSize)
    {
        using var log = SegmentedLog.Open(LocalFileSystem.Instance, _directory.Path, Id, segmentSize, 0);
        for (var index = 1; index <= 4; index++)
        {
            Append(log, EntryAt(index));
        }

        var end = log.Extents()[^1];
        Append(log, EntryAt(5));
        Append(log, EntryAt(6));
        Append(log, Completed);
        return end;
    }

    private long[]? TryRead()
    {
        try
        {
            using var log = SegmentedLog.OpenReadOnly(LocalFileSystem.Instance, _directory.Path, Id, LastEvent);
            return [.. log.Read(1, long.MaxValue).Select(static record => record.SequenceNr)];
        }
        catch (InvalidDataException error) when (JournalDamage.IsCauseOf(error))
        {
            return null;
        }
    }
}
