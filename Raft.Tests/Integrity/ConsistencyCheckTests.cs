using Raft.Actors.Integrity;
using Raft.Actors.Snapshots;
using Raft.Actors.Watching;

namespace Raft.Tests.Integrity;

public sealed class ConsistencyCheckTests(ITestOutputHelper output) : IntegrityTest(output)
{
    [Fact]
    public async Task Outvoted_follower_is_repaired_and_its_old_state_is_kept_as_a_snapshot_file()
    {
        var (_, follower, _) = await StartThree();

        await Diverge(follower);

        await AwaitStatus(follower, static status => status.Integrity.Repairs == 1);
        await AwaitWhole(100);
        var path = PathOf(follower.Id, DirectoryQuarantine.Name, DirectoryQuarantine.SnapshotName);
        Assert.EndsWith("balance 99", File.ReadAllText(path), StringComparison.Ordinal);
        Assert.Equal("test", (await SnapshotFile.VerifyAsync(new MemoryStream(File.ReadAllBytes(path)))).Group);
    }

    [Fact]
    public async Task Outvoted_leader_transfers_leadership_and_takes_the_state_of_the_majority()
    {
        var (leader, _, _) = await StartThree();

        await Diverge(leader);

        await AwaitStatus(leader, static status => status.Integrity.Repairs == 1);
        await AwaitWhole(100);
        Assert.NotEqual(leader, await Leader());
    }

    [Fact]
    public async Task Isolated_replica_serves_no_read_watch_or_export_and_still_counts_for_the_majority()
    {
        Integrity = Integrity with { MaxRepairs = 1 };
        var (leader, follower, other) = await StartThree();
        await Diverge(follower);
        await AwaitStatus(follower, static status => status.Integrity.Repairs == 1);
        await AwaitWhole(100);

        await Diverge(follower);

        await AwaitStatus(follower, static status => status.Integrity.IsIsolated);
        await Pass(TimeSpan.FromSeconds(10));
        var status = await StatusOf(follower);
        Assert.Equal(1, status.Integrity.Repairs);
        Assert.Contains("stays out of service", status.NotServing, StringComparison.Ordinal);
        Assert.IsType<Unavailable>(await ReadStale(follower));
        Assert.IsType<Unavailable>(await Ask<object>(follower, new ReadChanges(1, default)));
        Assert.IsType<SnapshotNotFound>(await Ask<object>(follower, new ReadSnapshot(0, 0)));
        Assert.IsType<LeadershipTransferFailed>(await Ask<object>(leader, new TransferLeadership(follower.Id)));
        await StopAsync(other);
        Assert.Equal(300L, (await Apply(leader, "pay")).Result);
    }

    [Fact]
    public async Task Outvoted_replica_that_restarts_before_its_repair_is_isolated_again()
    {
        var (leader, follower, _) = await StartThree();
        leader.Snapshots.OnSave = static _ => throw new IOException("the disk is full");
        await Diverge(follower);
        await AwaitStatus(follower, static status => status.Integrity.IsIsolated);

        await StopAsync(follower);
        follower = StartServer(follower.Settings);

        await AwaitStatus(follower, static status => status.Integrity.IsIsolated);
        leader.Snapshots.OnSave = null;
        await AwaitWhole(100);
    }

    [Fact]
    public async Task Without_a_majority_nothing_is_repaired_until_the_operator_chooses_a_source()
    {
        var (leader, follower, other) = await StartThree();
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, new VerifyReplicas { Source = other.Id }));

        await Diverge(follower, other);

        await AwaitStatus(other, static status => status.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority);
        await Pass(TimeSpan.FromSeconds(10));
        foreach (var (server, balance) in new[] { (leader, 100L), (follower, 99L), (other, 98L) })
        {
            Assert.Contains("raftctl verify --source", (await StatusOf(server)).Integrity.Problem, StringComparison.Ordinal);
            Assert.Equal(balance, Assert.IsType<ReadResult>(await ReadStale(server)).Result);
        }

        await Ask<Applied>(leader, new VerifyReplicas { Source = other.Id });
        await AwaitWhole(98);
    }

    [Fact]
    public async Task Replicas_with_different_formats_are_not_compared()
    {
        var (leader, follower, _) = await StartThree();
        BuildOf(follower.Id).Format = "till/2";

        await Diverge(follower);

        var check = (await AwaitStatus(leader, static status => status.Integrity.LastCheck is not null)).Integrity.LastCheck!;
        Assert.Equal(CheckOutcome.Consistent, check.Outcome);
        Assert.Equal(ReplicaOutcome.NotCompared, check.Replicas.Single(replica => replica.ServerId == follower.Id).Outcome);
        await AssertLogStaysAsItIs(leader);
    }

    [Fact]
    public async Task Group_without_new_commands_is_checked_again_only_after_a_restart_of_a_server()
    {
        Integrity = Integrity with { CheckInterval = TimeSpan.FromHours(1) };
        var (leader, follower, _) = await StartThree();
        await AssertLogStaysAsItIs(leader);
        await Apply(leader, "pay");
        await AwaitWhole(100);
        await AssertLogStaysAsItIs(leader);

        // The new build replays the log with another result.
        await StopAsync(follower);
        BuildOf(follower.Id).Fee = 1;
        follower = StartServer(follower.Settings);

        await AwaitStatus(follower, static status => status.Integrity.Repairs == 1);
        await AwaitWhole(100);
    }

    [Fact]
    public async Task Idle_group_is_not_checked_periodically()
    {
        var (leader, _, _) = await StartThree();
        await Apply(leader, "pay");
        await AwaitWhole(100);

        await AssertLogStaysAsItIs(leader);
    }

    [Fact]
    public async Task State_without_a_canonical_snapshot_adds_no_entries_and_the_status_says_so()
    {
        Array.ForEach([1, 2, 3], number => BuildOf(Id(number)).Format = null);
        var (leader, _, _) = await StartThree();

        var applied = await Apply(leader, "pay");

        var status = await AwaitStatus(leader, static status => status.Integrity.NotChecked is not null);
        Assert.Equal(applied.Index, status.LastLogIndex);
        await AssertLogStaysAsItIs(leader);
    }

    protected override ChangeFeed ChangesOf(ServerId server) => new(1024);

    private async Task AssertLogStaysAsItIs(Infrastructure.TestServer leader)
    {
        var before = (await StatusOf(leader)).LastLogIndex;
        await Pass(TimeSpan.FromSeconds(10));
        Assert.Equal(before, (await StatusOf(leader)).LastLogIndex);
    }
}
