using System.Collections.Concurrent;
using Raft.Actors.StateMachine.Replica;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Verifying;

public sealed class DamagedStateTests(ITestOutputHelper output) : IntegrityTest(output)
{
    [Fact]
    public async Task Leader_that_finds_damage_in_a_read_transfers_leadership_and_is_repaired()
    {
        var leader = (await StartWithState()).Leader;
        BuildOf(leader.Id).IsDamaged = true;

        var failure = Assert.IsType<Unavailable>(await Ask<object>(leader, new Read(Bytes("?"))));

        Assert.Contains("page 7", failure.Reason, StringComparison.Ordinal);
        await AssertRepaired(leader);
    }

    [Fact]
    public async Task Scrubber_finds_damage_that_no_client_reads()
    {
        Integrity = Integrity with { ScrubInterval = TimeSpan.FromSeconds(3) };
        var follower = (await StartWithState()).Follower;

        BuildOf(follower.Id).IsDamaged = true;

        await AssertRepaired(follower);
    }

    [Fact]
    public async Task Scrub_that_throws_is_a_problem_until_one_succeeds()
    {
        Integrity = Integrity with { ScrubInterval = TimeSpan.FromSeconds(3) };
        var follower = (await StartWithState()).Follower;

        BuildOf(follower.Id).FailsScrubs = true;
        var status = await AwaitStatus(follower, static status => status.Integrity.Problem is not null);
        BuildOf(follower.Id).FailsScrubs = false;

        Assert.Contains("failed to scrub its state", status.Integrity.Problem, StringComparison.Ordinal);
        Assert.False(status.Integrity.IsIsolated);
        await AwaitStatus(follower, static status => status.Integrity is { Problem: null, Repairs: 0 });
    }

    [Fact]
    public async Task Server_that_cannot_open_its_damaged_state_stays_up_and_is_repaired()
    {
        var follower = (await StartWithState()).Follower;
        await StopAsync(follower);
        BuildOf(follower.Id).IsDamaged = true;

        await AssertRepaired(StartServer(follower.Settings));
    }

    [Fact]
    public async Task Repair_without_room_keeps_the_quarantine_and_resumes_when_space_is_freed()
    {
        var follower = (await StartWithState()).Follower;
        FreeBytes[follower.Id] = 2;
        BuildOf(follower.Id).IsDamaged = true;
        await ReadStale(follower);

        await AwaitStatus(follower, static status => status.Integrity.Problem?.Contains("bytes of disk space") == true);

        FreeBytes.Clear();
        await AssertRepaired(follower);
    }

    [Fact]
    public async Task Repair_deletes_the_quarantine_before_a_commit_that_would_take_the_reserve()
    {
        var follower = (await StartWithState()).Follower;
        FreeBytes[follower.Id] = follower.Settings.Admission.DiskReserve + 1;
        var hasCommittedBesideIt = false;

        // The empty state that precedes the leader's commits only its bookmark.
        var files = new ReplicaFiles(PathOf(follower.Id));
        BuildOf(follower.Id).BeforeCommit =
            () => hasCommittedBesideIt |= !files.IsCreatingState() && File.Exists(QuarantinedFile(follower));
        BuildOf(follower.Id).IsDamaged = true;
        await ReadStale(follower);

        await AwaitStatus(follower, static status => status.Integrity.Repairs == 1);

        await AwaitConsistent(100);
        Assert.False(hasCommittedBesideIt);
    }

    [Fact]
    public async Task Two_damaged_replicas_are_repaired_from_the_third()
    {
        var (leader, follower) = await StartWithState();

        foreach (var server in new[] { follower, leader })
        {
            BuildOf(server.Id).IsDamaged = true;
            Assert.IsType<Unavailable>(await ReadStale(server));
        }

        await AssertRepaired(leader);
        await AssertRepaired(follower);
    }

    [Fact]
    public async Task Damaged_replicas_keep_their_log_for_the_intact_one_that_is_down()
    {
        TrailingEntries = 0;
        var (leader, follower) = await StartWithState();
        var intact = Servers.Single(server => server != leader && server != follower);
        await Task.WhenAll(Servers.Select(StopAsync));
        Integrity = Integrity with { ScrubInterval = TimeSpan.FromMilliseconds(100) };
        foreach (var server in new[] { leader, follower })
        {
            (BuildOf(server.Id).IsDamaged, BuildOf(server.Id).OpensWhenDamaged) = (true, true);
            StartServer(server.Settings with { Integrity = Integrity });
        }

        await ElapseTime(TimeSpan.FromSeconds(10));
        leader = await Leader();
        Assert.Contains("page 7", (await StatusOf(leader)).Integrity.Problem, StringComparison.Ordinal);
        await Apply(leader, "pay");
        await Apply(leader, "pay");
        await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        StartServer(intact.Settings);

        await AwaitConsistent(300);
    }

    [Fact]
    public async Task Outvoted_on_disk_state_is_quarantined_and_replaced()
    {
        var (_, follower, _) = await StartThree();

        await Diverge(follower);

        await AssertRepaired(follower);
        Assert.Equal(99, BitConverter.ToInt64(File.ReadAllBytes(QuarantinedFile(follower))));
    }

    [Fact]
    public async Task Repair_attempts_on_a_bad_disk_stop_and_keep_the_original_state_in_quarantine()
    {
        var (leader, follower) = await StartWithState();
        BuildOf(follower.Id).IsDiskBad = true;

        await Apply(leader, "pay");

        await AwaitStatus(follower, static status => status.NotServing?.Contains("out of service") == true);
        Assert.Equal(100, BitConverter.ToInt64(File.ReadAllBytes(QuarantinedFile(follower))));
    }

    [Fact]
    public async Task Replica_whose_state_cannot_be_quarantined_stays_out_of_service_until_it_is_deleted()
    {
        var (_, follower) = await StartWithState();
        File.WriteAllText(PathOf(follower.Id, ReplicaFiles.Quarantine), "a file in the way");

        await Diverge(follower);

        await AwaitStatus(follower, static status => status.Integrity.IsIsolated);
        for (var step = 0; step < 100; step++)
        {
            await ElapseTime(TimeSpan.FromMilliseconds(100));
            Assert.True((await StatusOf(follower)).Integrity.IsIsolated);
        }

        await StopAsync(follower);
        File.Delete(PathOf(follower.Id, "state", DurableBalanceMachine.FileName));
        StartServer(follower.Settings);
        await AwaitConsistent(200);
    }

    [Fact]
    public async Task State_is_not_deleted_as_a_leftover_because_the_end_of_its_last_repair_was_not_stored()
    {
        var (leader, follower) = await StartWithState();
        var obstacle = PathOf(follower.Id, "marks.new");
        BuildOf(follower.Id).BeforeCommit = () =>
        {
            if (File.Exists(QuarantinedFile(follower)))
            {
                Directory.CreateDirectory(obstacle);
            }
        };
        BuildOf(follower.Id).IsDamaged = true;
        await ReadStale(follower);
        await AssertRepaired(follower);
        BuildOf(follower.Id).BeforeCommit = null;
        await Apply(leader, "pay");
        await AwaitConsistent(200);
        await Ask<SnapshotTaken>(follower, new TakeSnapshot());
        Assert.Equal(200, BitConverter.ToInt64(File.ReadAllBytes(PathOf(follower.Id, "state", DurableBalanceMachine.FileName))));

        BuildOf(follower.Id).IsDamaged = true;
        await ReadStale(follower);
        await ElapseTime(TimeSpan.FromSeconds(3));
        Directory.Delete(obstacle);

        await AwaitStatus(follower, static status => status.Integrity.Repairs == 2);
        Assert.Equal(200, BitConverter.ToInt64(File.ReadAllBytes(QuarantinedFile(follower))));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Without_an_intact_replica_no_state_is_quarantined_and_the_leader_keeps_applying(int servers)
    {
        StartGroup(servers);
        var leader = await Leader();
        await Apply(leader, "pay");
        await ElapseTime(TimeSpan.FromSeconds(1));
        Servers.ToList().ForEach(server => (BuildOf(server.Id).IsDamaged, BuildOf(server.Id).OpensWhenDamaged) = (true, true));

        // After a restart, every server detects its damage before a leader is elected.
        await Task.WhenAll(Servers.Select(StopAsync));
        Integrity = Integrity with { ScrubInterval = TimeSpan.FromMilliseconds(100) };
        Enumerable.Range(1, servers).Select(Id).ToList().ForEach(Network.Isolate);
        StartGroup(servers);
        await ElapseTime(TimeSpan.FromSeconds(1));
        Network.Heal();
        await ElapseTime(TimeSpan.FromSeconds(10));

        Assert.Equal(200L, (await Apply(await Leader(), "pay")).Result);
        foreach (var server in Servers)
        {
            Assert.Contains("page 7", (await StatusOf(server)).Integrity.Problem, StringComparison.Ordinal);
            Assert.False(File.Exists(QuarantinedFile(server)));
        }
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new DurableBalanceMachine(BuildOf(server));

    private string QuarantinedFile(TestServer server) =>
        PathOf(server.Id, ReplicaFiles.Quarantine, "state", DurableBalanceMachine.FileName);

    private async Task<(TestServer Leader, TestServer Follower)> StartWithState()
    {
        var (leader, follower, _) = await StartThree();
        await Apply(leader, "pay");
        await AwaitConsistent(100);
        return (leader, follower);
    }

    private async Task AssertRepaired(TestServer server)
    {
        await AwaitStatus(server, static status => status.Integrity.Repairs == 1);
        await AwaitConsistent(100);
        Assert.True(File.Exists(QuarantinedFile(server)));
    }
}
