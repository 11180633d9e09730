using Akka.Persistence;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Snapshots;
using Raft.Actors.Storage.Scrubbing;

namespace Raft.Tests.Node.Parts;

public sealed class StorageRepairTests
{
    private readonly Bench _bench = new();
    private readonly StorageRepair _repair;

    public StorageRepairTests()
    {
        _repair = RepairOf(_bench);
        _repair.Handle(NodeTick.Scrub);
    }

    [Theory]
    [InlineData("0s", false)]
    [InlineData("1h", true)]
    public void First_pass_is_scheduled_only_if_scrubbing_is_on(string interval, bool isScheduled)
    {
        var bench = new Bench($"integrity.scrub-interval = {interval}");

        RepairOf(bench).Start();

        Assert.Equal(isScheduled, bench.Outbox.IsTimerActive(NodeTick.Scrub));
    }

    [Fact]
    public void Unreadable_snapshot_that_is_no_longer_kept_is_no_finding()
    {
        var swept = _bench.TakeSnapshotAt(3);
        _bench.TakeSnapshotAt(4);
        _bench.TakeSnapshotAt(5);

        _repair.Handle(new SnapshotUnreadable(swept, "missing"));

        Assert.Equal((null, 0), (_repair.Damage, _repair.Findings));
    }

    [Fact]
    public void Damaged_snapshot_that_a_concurrent_snapshot_names_is_still_dropped()
    {
        var damaged = _bench.TakeSnapshotAt(3);
        _bench.ApplyUpTo(5);
        _bench.Snapshots.TakeIfPossible();
        _bench.Snapshots.Handle(new SnapshotStored(Bench.Snapshot(_bench.Kept.HighestNumber, 5)));
        _repair.Handle(new SnapshotUnreadable(damaged, "checksum"));
        _repair.RepairIfDue();
        _bench.Write();

        _repair.RepairIfDue();
        Assert.DoesNotContain(damaged, _bench.Kept.All);
        Assert.Equal(("the snapshot of entry 3 is damaged: checksum", 1), (_repair.Damage, _repair.Findings));
        CompleteSnapshot();

        Assert.Null(_repair.Damage);
        Assert.DoesNotContain(damaged, _bench.Kept.Named);
        Assert.Equal(damaged, _bench.Outbox.One<DeleteDamagedSnapshot>().Snapshot);
    }

    [Fact]
    public void Segment_with_entries_beyond_the_snapshot_is_deleted_only_after_they_are_applied()
    {
        _bench.ApplyUpTo(5);
        _bench.AppendUpTo(7);
        _repair.Handle(new SegmentDamaged("segment", LastSequenceNr: 2, "checksum"));
        _repair.RepairIfDue();
        CompleteSnapshot();
        Assert.Equal((0, null), (_bench.Outbox.DeletedTo, _bench.Snapshots.UnderWay));

        _bench.ApplyUpTo(7);
        _repair.RepairIfDue();
        CompleteSnapshot();
        Assert.InRange(_bench.Outbox.DeletedTo, 2, long.MaxValue);
        Assert.NotNull(_repair.Damage);

        _bench.Compaction.Deleted(new DeleteMessagesSuccess(_bench.Outbox.DeletedTo));
        _repair.RepairIfDue();
        Assert.Null(_repair.Damage);
    }

    [Fact]
    public void Failed_deletion_is_repeated_only_when_the_next_pass_reports_the_segment()
    {
        _bench.ApplyUpTo(5);
        var damaged = new SegmentDamaged("segment", LastSequenceNr: 2, "checksum");
        _repair.Handle(damaged);
        _repair.RepairIfDue();
        CompleteSnapshot();

        _bench.Compaction.NotDeleted(new DeleteMessagesFailure(new IOException("read-only"), _bench.Outbox.DeletedTo));
        _repair.RepairIfDue();
        Assert.False(_bench.Compaction.IsDeleting);

        _repair.Handle(damaged);
        _repair.RepairIfDue();
        CompleteSnapshot();
        Assert.Equal((true, 1), (_bench.Compaction.IsDeleting, _repair.Findings));
    }

    private static StorageRepair RepairOf(Bench bench) =>
        new(bench.State, bench.Outbox, bench.Machine, bench.Kept, bench.Snapshots, bench.Compaction);

    private void CompleteSnapshot()
    {
        _bench.Write();
        var snapshot = Bench.Snapshot(_bench.Snapshots.UnderWay!.Number, _bench.Machine.LastApplied);
        _bench.Snapshots.Handle(new SnapshotStored(snapshot));
        _bench.Write();
        _repair.RepairIfDue();
    }
}
