using Raft.Actors.Storage.Snapshots;

namespace Raft.Tests.Actors.Storage.Snapshots;

public sealed class CompactionPlannerTests
{
    [Fact]
    public void No_event_is_deleted_before_a_snapshot_is_complete()
    {
        var planner = new CompactionPlanner(2);
        planner.Add(1, 0);
        planner.Add(2, 10);
        Assert.Null(planner.NextDeleteTo(100));
    }

    [Fact]
    public void Events_below_the_compaction_index_are_deleted_in_batches_except_the_latest_snapshot_event()
    {
        var planner = new CompactionPlanner(2);
        for (var sequenceNr = 1; sequenceNr <= 6; sequenceNr++)
        {
            planner.Add(sequenceNr, 10 * sequenceNr);
        }

        planner.AddCompleted(7, 60);
        Assert.Null(planner.NextDeleteTo(20));
        Assert.Equal(2, planner.NextDeleteTo(21));
        Assert.Equal(2, planner.NextDeleteTo(1000));
        planner.OnDeleted(2);
        Assert.Equal(4, planner.NextDeleteTo(1000));
        planner.OnDeleted(4);
        Assert.Equal(6, planner.NextDeleteTo(1000));
        planner.OnDeleted(6);
        Assert.Null(planner.NextDeleteTo(1000));

        planner.Add(8, 80);
        planner.AddCompleted(9, 80);
        Assert.Equal(7, planner.NextDeleteTo(1000));
        Assert.Equal(6, planner.DeletedSequenceNr);
    }

    [Fact]
    public void Events_of_an_overwritten_suffix_are_kept_until_its_highest_index_is_compacted()
    {
        var planner = new CompactionPlanner(1);
        planner.Add(1, 60);
        planner.Add(2, 52);
        planner.AddCompleted(3, 52);
        Assert.Null(planner.NextDeleteTo(58));
        Assert.Equal(1, planner.NextDeleteTo(61));
    }

    [Fact]
    public void Discarded_log_is_deleted_but_the_discard_event_stays_while_it_is_the_log_base()
    {
        var planner = new CompactionPlanner(1);
        planner.Add(1, 500);
        planner.AddCompleted(2, 100, discardsLog: true);
        Assert.Equal(1, planner.NextDeleteTo(100));
        planner.OnDeleted(1);
        planner.Add(3, 101);
        planner.AddCompleted(4, 101);
        Assert.Null(planner.NextDeleteTo(100));
        Assert.Equal(2, planner.NextDeleteTo(101));
    }

    [Fact]
    public void Delete_batches_grow_when_deletion_lags_so_the_journal_stays_bounded()
    {
        var planner = new CompactionPlanner(1);
        var written = 0L;
        for (var request = 0; request < 2000; request++)
        {
            // Five events are written while each delete request is in flight.
            for (var number = 0; number < 5; number++)
            {
                written++;
                planner.Add(written, written);
            }

            planner.AddCompleted(++written, written - 1);
            planner.OnDeleted(planner.NextDeleteTo(written)!.Value);
            Assert.InRange(written - planner.DeletedSequenceNr, 0, 150);
        }
    }

    [Fact]
    public void Planner_state_stays_bounded_and_correct_for_a_large_journal()
    {
        var planner = new CompactionPlanner(1);
        for (var sequenceNr = 1L; sequenceNr <= 100_000; sequenceNr++)
        {
            planner.Add(sequenceNr, sequenceNr);
        }

        planner.AddCompleted(100_001, 100_000);
        var deletions = 0;
        while (planner.NextDeleteTo(50_000) is { } sequenceNr)
        {
            Assert.InRange(sequenceNr, planner.DeletedSequenceNr + 1, 49_999);
            planner.OnDeleted(sequenceNr);
            deletions++;
        }

        Assert.InRange(planner.DeletedSequenceNr, 49_900, 49_999);
        Assert.InRange(deletions, 1, 4096);
    }
}
