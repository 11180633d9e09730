using Akka.Persistence;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Repair;
using Raft.Actors.Storage.Scrubbing;

namespace Raft.Tests.Actors.Node.Services.Repair;

public sealed class StorageRepairTests
{
    private readonly NodeComponentFixture _fixture = new();
    private readonly StorageRepair _repair;

    public StorageRepairTests()
    {
        _repair = CreateRepair(_fixture);
        _repair.OnScrubDue();
    }

    [Theory]
    [InlineData("0s", false)]
    [InlineData("1h", true)]
    public void First_scrub_is_scheduled_only_if_scrubbing_is_enabled(string interval, bool isScheduled)
    {
        var fixture = new NodeComponentFixture($"integrity.scrub-interval = {interval}");

        CreateRepair(fixture).Start();

        Assert.Equal(isScheduled, fixture.Output.IsTimerActive(NodeTick.Scrub));
    }

    [Fact]
    public void Unreadable_snapshot_that_is_no_longer_retained_is_not_reported()
    {
        var deleted = _fixture.TakeSnapshotAt(3);
        _fixture.TakeSnapshotAt(4);
        _fixture.TakeSnapshotAt(5);

        _repair.OnSnapshotUnreadable(new SnapshotUnreadable(deleted, "missing"));

        Assert.Equal((null, 0), (_repair.Damage, _repair.Findings));
    }

    [Fact]
    public void Damaged_snapshot_is_dropped_even_if_a_concurrent_snapshot_references_it()
    {
        var damaged = _fixture.TakeSnapshotAt(3);
        _fixture.ApplyUpTo(5);
        _fixture.Snapshots.TakeIfPossible();
        _fixture.Snapshots.OnStored(NodeComponentFixture.Snapshot(_fixture.Retained.HighestNumber, 5));
        _repair.OnSnapshotUnreadable(new SnapshotUnreadable(damaged, "checksum"));
        _repair.RepairIfDue();
        _fixture.FlushJournal();

        _repair.RepairIfDue();
        Assert.DoesNotContain(damaged, _fixture.Retained.All);
        Assert.Equal(("the snapshot of entry 3 is damaged: checksum", 1), (_repair.Damage, _repair.Findings));
        CompleteSnapshot();

        Assert.Null(_repair.Damage);
        Assert.DoesNotContain(damaged, _fixture.Retained.Recorded);
        Assert.Equal(damaged, _fixture.Output.TakeSingle<DeleteDamagedSnapshot>().Snapshot);
    }

    [Fact]
    public void Damaged_segment_with_entries_beyond_the_snapshot_is_deleted_only_after_they_are_applied()
    {
        _fixture.ApplyUpTo(5);
        _fixture.AppendUpTo(7);
        _repair.OnSegmentDamaged(new SegmentDamaged("segment", LastSequenceNr: 2, "checksum"));
        _repair.RepairIfDue();
        CompleteSnapshot();
        Assert.Equal((0, null), (_fixture.Output.DeletedTo, _fixture.Snapshots.Pending));

        _fixture.ApplyUpTo(7);
        _repair.RepairIfDue();
        CompleteSnapshot();
        Assert.InRange(_fixture.Output.DeletedTo, 2, long.MaxValue);
        Assert.NotNull(_repair.Damage);

        _fixture.Compactor.OnDeleted(new DeleteMessagesSuccess(_fixture.Output.DeletedTo));
        _repair.RepairIfDue();
        Assert.Null(_repair.Damage);
    }

    // The later entries may be uncommitted until a follower that needs the unreadable ones has received the snapshot.
    [Fact]
    public void Damaged_entries_leave_the_log_before_their_segment_can_be_deleted()
    {
        _fixture.ApplyUpTo(5);
        _fixture.AppendUpTo(7);
        _repair.OnSegmentDamaged(new SegmentDamaged("segment", LastSequenceNr: 2, "checksum"));

        _repair.RepairIfDue();
        CompleteSnapshot();

        Assert.Equal((0, 5), (_fixture.Output.DeletedTo, _fixture.State.Log.BaseIndex));
    }

    [Fact]
    public void Failed_deletion_is_retried_only_when_the_next_scrub_reports_the_segment()
    {
        _fixture.ApplyUpTo(5);
        var damaged = new SegmentDamaged("segment", LastSequenceNr: 2, "checksum");
        _repair.OnSegmentDamaged(damaged);
        _repair.RepairIfDue();
        CompleteSnapshot();

        _fixture.Compactor.OnDeleteFailed(new DeleteMessagesFailure(new IOException("read-only"), _fixture.Output.DeletedTo));
        _repair.RepairIfDue();
        Assert.False(_fixture.Compactor.IsDeleting);

        _repair.OnSegmentDamaged(damaged);
        _repair.RepairIfDue();
        CompleteSnapshot();
        Assert.Equal((true, 1), (_fixture.Compactor.IsDeleting, _repair.Findings));
    }

    private static StorageRepair CreateRepair(NodeComponentFixture fixture) =>
        new(fixture.State, fixture.Output, fixture.Machine, fixture.Retained, fixture.Snapshots, fixture.Compactor);

    private void CompleteSnapshot()
    {
        _fixture.FlushJournal();
        var snapshot = NodeComponentFixture.Snapshot(_fixture.Snapshots.Pending!.Number, _fixture.Machine.LastApplied);
        _fixture.Snapshots.OnStored(snapshot);
        _fixture.FlushJournal();
        _repair.RepairIfDue();
    }
}
