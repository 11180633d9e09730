using Raft.Persistence.Messages;
using Raft.Persistence.Store.Sqlite;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Persistence.Store.Replica;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// Tests the aspects of the entity store that <see cref="EntityModelTests"/> cannot observe: resource limits, files, and
/// readers that run concurrently with the writer.
/// </summary>
public sealed class EntityStoreTests
{
    private static readonly ReadHistory AllOfA = new("a", 1, long.MaxValue, long.MaxValue, 1 << 20);

    [Fact]
    public void Reads_scan_a_bounded_part_of_a_long_history()
    {
        using var replica = new Replica(new StoreLimits(Cleaning: 0, CleaningFactor: 0));
        replica.Apply(Append("a", 0, 12_000));

        var stretch = replica.Store.Rows.Stretch(replica.Store.Rows.HeadOf("a")!, 200);
        replica.Apply(new DeleteEvents("a", 11_990));

        Assert.Equal((201, 256), (stretch[0].Data.Number, stretch[^1].Data.Number));
        Assert.Equal(10_000, replica.Ask<EventPage>(new ReadEvents("t", 0, long.MaxValue, 1000)).Reached);
        Assert.Equal(new StartFound(2000, 5), replica.Ask<StartFound>(new FindStart("t", 15, long.MaxValue)));
    }

    [Fact]
    public void Trial_of_a_restore_never_copies_its_write_ahead_log()
    {
        using var replica = new Replica(new StoreLimits { WriteAheadLog = 1024 });
        var emptyBytes = new FileInfo(replica.File).Length;

        ((ITrialState)replica.Log).MarkAsTrial();
        replica.Apply(Append("a", 0, 100, bytes: 4096));
        replica.Commit();
        replica.Log.Dispose();

        Assert.Equal(emptyBytes, new FileInfo(replica.File).Length);
    }

    [Theory]
    [InlineData(2000, long.MaxValue)]
    [InlineData(long.MaxValue, 5000)]
    public void Cached_entity_heads_and_events_replayed_at_startup_are_bounded(long heads, long backlog)
    {
        using var replica = new Replica(new StoreLimits(heads, backlog));
        for (var entity = 0; entity < 100; entity++)
        {
            replica.Apply(Append($"{entity}", 0, 1));
            replica.Apply(Append($"{entity}", 1, 1));
            replica.Commit();
        }

        Assert.InRange(replica.Count("entity WHERE highest = 1"), 0, 11);
        Assert.InRange(replica.Count("event, state WHERE position > heads_to"), 0, 22);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Releasing_space_shrinks_the_files_and_keeps_the_state_and_its_bookmark()
    {
        using var replica = new Replica();
        replica.Apply(Append("deleted", 0, 2000, bytes: 5000));
        replica.Apply(Append("a", 0, 100, bytes: 5000));
        replica.Apply(new DeleteEvents("deleted", 2000));
        var before = replica.Canonical();
        Assert.InRange(BytesOnDisk(), 10_000_000, long.MaxValue);

        // A reader, such as a backup, prevents the checkpoint, so each step would only add to the WAL.
        using (replica.Store.TakeView())
        {
            Assert.False(replica.Log.ReleaseSpace());
        }

        for (var steps = 0; replica.Log.ReleaseSpace(); steps++)
        {
            Assert.InRange(steps, 0, 100);
        }

        Assert.InRange(BytesOnDisk(), 0, 1_500_000);
        replica.Reopen();
        Assert.Equal((3, before), (replica.Applied, replica.Canonical()));
        Assert.Equal(100, replica.Ask<HistoryPage>(AllOfA).Events.Length);
        Assert.InRange(replica.Log.Scrub().Sum(), 500_000, long.MaxValue);

        long BytesOnDisk() => new DirectoryInfo(replica.Directory.Path).EnumerateFiles().Sum(static file => file.Length);
    }

    /// <summary>Each new table takes the place of a page, and with this many the schema itself has pages to move.</summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Store_with_many_retired_tables_can_be_copied_and_cleaned()
    {
        using Replica replica = new(new StoreLimits(Cleaning: 0, CleaningFactor: 0)), other = new();
        other.Apply(Append("a", 0, 3, bytes: 5000));
        for (var generation = 0; generation < 20; generation++)
        {
            replica.Restore(other.Blocks(), 1);
        }

        replica.Commit();
        using (var source = new Database(replica.File, isReadOnly: true))
        {
            source["VACUUM INTO ?"].With(replica.Directory["copy.db"]).Run();
        }

        for (var steps = 0; replica.Log.ReleaseSpace(); steps++)
        {
            Assert.InRange(steps, 0, 100);
        }

        Assert.Equal((0, other.Canonical()), (replica.Count("retired"), replica.Canonical()));
    }

    [Fact]
    public void Only_deletions_may_use_the_disk_reserve()
    {
        using var replica = new Replica();
        EntityCommand[] commands =
        [
            new DeleteEvents("a", 1),
            new DeleteSnapshotRange("a", Guid.Empty, 0, SnapshotRange.All),
            Append("a", 0, 1),
        ];

        Assert.Equal(
            [true, true, false], commands.Select(command => replica.Log.MayUseDiskReserve(EntityCodec.Encode(command), default)));
    }

    [Fact]
    public void Delayed_background_query_sees_intervening_deletions_and_restores()
    {
        using Replica replica = new(), other = new();
        replica.Apply(Append("a", 0, 1));
        replica.Apply(Append("a", 1, 4));
        other.Apply(Append("b", 0, 2));
        var (first, second) = (replica.BeginQuery(AllOfA), replica.BeginQuery(AllOfA));

        replica.Apply(new DeleteEvents("a", 3));
        replica.Commit();
        Assert.True(first() is HistoryPage { Highest: 5, DeletedTo: 3, Events.Length: 2 });
        replica.Restore(other.Blocks(), 1);
        replica.Commit();
        Assert.True(second() is HistoryPage { Highest: 0, Events: [] });
    }

    [Fact]
    public void Snapshot_view_is_isolated_from_later_writes_and_the_WAL_shrinks_after_disposal()
    {
        const int Limit = 256 << 10;
        using var replica = new Replica(new StoreLimits(WriteAheadLog: Limit));
        replica.Apply(Append("a", 0, 1));
        replica.Apply(Append("a", 1, 1));
        var before = replica.Blocks();
        using (var view = replica.Log.TakeSnapshot())
        {
            while (LengthOfLog() < 8 * Limit)
            {
                Write(30_000);
            }

            replica.Log.Sync();
            Assert.Equal(before, view.Blocks().Select(static block => block.ToArray()));
        }

        Assert.True(SpinWait.SpinUntil(() => Write(1) <= Limit, TimeSpan.FromMinutes(1)));

        long LengthOfLog() => new FileInfo(replica.File + "-wal").Length;

        long Write(int bytes)
        {
            replica.Apply(Append("a", replica.Applied, 1, bytes));
            replica.Commit();
            return LengthOfLog();
        }
    }

    [Fact]
    public void Incremental_transfer_contains_only_changes_and_is_rejected_by_an_older_state()
    {
        using Replica leader = new(), follower = new(), empty = new();
        leader.Apply(Append("a", 0, 10, 1000));
        leader.Apply(new SaveSnapshotPart("a", default, 0, new SnapshotHeader(10, 0, 0, "m", 1), 0, new byte[1000]));
        follower.Restore(leader.Blocks(), 2);
        leader.Apply(Append("a", 10, 1));
        leader.Apply(new DeleteEvents("a", 1));

        var difference = leader.Blocks(follower.Log.Mark());

        Assert.InRange(Assert.Single(difference).Length, 1, 100);
        Assert.Throws<InvalidDataException>(() => empty.Restore(difference, 4));
    }

    [Fact]
    public void Transfer_with_a_missing_block_fails_and_keeps_the_old_state()
    {
        using Replica leader = new(), follower = new();
        leader.Apply(Append("a", 0, 5, 40_000));
        follower.Apply(Append("b", 0, 1));
        follower.Apply(Append("b", 1, 1));
        var (blocks, before) = (leader.Blocks(), follower.Blocks());

        Assert.Equal(3, blocks.Count);
        Assert.All(blocks, lost =>
        {
            Assert.Throws<InvalidDataException>(() => follower.Restore(blocks.Except([lost]), 1));
            Assert.Equal(before, follower.Blocks());
        });
    }

    [Theory]
    [InlineData("user_version = 4", "has format 4")]
    [InlineData("user_version = 6", "has format 6")]
    [InlineData("application_id = 0", "is not a Raft.Persistence database")]
    public void Database_from_another_version_or_application_is_rejected(string pragma, string message)
    {
        using var replica = new Replica();
        using (var database = new Database(replica.File, isReadOnly: false))
        {
            database.Execute($"PRAGMA {pragma}");
        }

        Assert.Contains(message, Assert.Throws<InvalidDataException>(replica.Reopen).Message, StringComparison.Ordinal);
    }
}
