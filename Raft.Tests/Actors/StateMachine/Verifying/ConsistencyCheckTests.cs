using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Tests.Actors.StateMachine.Verifying;

public sealed class ConsistencyCheckTests(ITestOutputHelper output) : IntegrityTest(output)
{
    [Fact]
    public async Task Outvoted_leader_transfers_leadership_and_installs_the_state_of_the_majority()
    {
        var (leader, _, _) = await StartThree();

        await Diverge(leader);

        await AwaitStatus(leader, static status => status.Integrity.Repairs == 1);
        await AwaitConsistent(100);
        Assert.NotEqual(leader, await Leader());
    }

    [Fact]
    public async Task Outvoted_leader_that_cannot_transfer_leadership_sends_no_snapshot()
    {
        TrailingEntries = 0;
        StartGroup(5);
        var leader = await Leader();
        var lagging = Servers.Remove(leader)[0];
        await StopAsync(lagging);
        await Apply(leader, "pay");
        Assert.IsType<SnapshotTaken>(await Ask<object>(leader, new TakeSnapshot()));
        Network.Drop(static message => message is TimeoutNow);
        await Diverge(leader);
        await AwaitStatus(leader, static status => status.Integrity.IsIsolated);

        lagging = StartServer(lagging.Settings);
        await ElapseTime(TimeSpan.FromSeconds(5));

        Assert.Equal(leader.Id, (await StatusOf(lagging)).LeaderId);
        Assert.False(await StatusOf(lagging) is { Snapshot.Index: > 0 });
        Network.Heal();
        await AwaitConsistent(200);
    }

    [Fact]
    public async Task Diverged_replica_serves_no_read_watch_or_export_but_still_counts_toward_the_quorum()
    {
        Integrity = Integrity with { MaxRepairs = 1 };
        var (leader, follower, other) = await StartThree();
        await Diverge(follower);
        await AwaitStatus(follower, static status => status.Integrity.Repairs == 1);
        await AwaitConsistent(100);

        await Diverge(follower);

        await AwaitStatus(follower, static status => status.Integrity.IsIsolated);
        await ElapseTime(TimeSpan.FromSeconds(10));
        var status = await StatusOf(follower);
        Assert.Equal(1, status.Integrity.Repairs);
        Assert.Contains("stays out of service", status.NotServing, StringComparison.Ordinal);
        Assert.IsType<Unavailable>(await ReadStale(follower));
        Assert.IsType<Unavailable>(await Ask<object>(follower, new ReadChanges(1, default)));
        Assert.IsType<Unavailable>(await Ask<object>(follower, new OpenExport(1, status.Identity, new(0, 0), default)));
        Assert.IsType<LeadershipTransferFailed>(await Ask<object>(leader, new TransferLeadership(follower.Id)));
        await StopAsync(other);
        Assert.Equal(300L, (await Apply(leader, "pay")).Result);
    }

    [Fact]
    public async Task Outvoted_replica_that_restarts_without_a_leader_stays_out_of_service()
    {
        var (leader, follower, other) = await StartThree();
        leader.Snapshots.OnSave = static _ => throw new IOException("the disk is full");
        await Diverge(follower);
        await AwaitStatus(follower, static status => status.Integrity.IsIsolated);

        await Task.WhenAll(Servers.Select(StopAsync));
        follower = StartServer(follower.Settings);

        await AwaitStatus(follower, static status => status.Integrity.IsIsolated);
        leader.Snapshots.OnSave = null;
        StartServer(leader.Settings);
        StartServer(other.Settings);
        await AwaitConsistent(100);
    }

    [Fact]
    public async Task Persisted_outvoted_flag_is_ignored_if_it_belongs_to_another_journal()
    {
        var outvoted = new StateIsolated("it differed", 1_000_000) { Term = 1, Journal = new JournalIdentity(7) };
        new ReplicaFiles(PathOf(Id(1))).WriteMarks(ReplicaMarks.None with { Outvoted = outvoted });

        StartGroup(1);

        await Eventually(async () => Assert.IsType<Applied>(await Ask<object>(this[1], new Apply(Bytes("pay")))));
    }

    [Fact]
    public async Task Copy_of_a_diverged_leader_does_not_outvote_the_correct_replica_after_a_full_restart()
    {
        (Integrity, TrailingEntries) = (Integrity with { CheckDelay = TimeSpan.FromHours(1) }, 0);
        var (leader, copy, correct) = await StartThree();
        await StopAsync(copy);
        await Diverge(leader);
        await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        await AwaitStatus(StartServer(copy.Settings), static status => status is { Snapshot.Index: > 0, NotServing: null });
        await Task.WhenAll(Servers.Select(StopAsync));

        Integrity = Integrity with { CheckDelay = TimeSpan.FromSeconds(1) };
        StartGroup(3);

        correct = this[NumberOf(correct.Id)];
        await AwaitStatus(correct, static status => status.Integrity.LastCheck?.Replicas.All(HasHash) == true);
        Assert.Equal(CheckOutcome.NoMajority, (await StatusOf(correct)).Integrity.LastCheck!.Outcome);
        Assert.Equal(100L, Assert.IsType<ReadResult>(await ReadStale(correct)).Result);

        static bool HasHash(ReplicaCheck replica) => replica.Hash is not null;
    }

    [Fact]
    public async Task Transient_snapshot_failure_does_not_disable_consistency_checks()
    {
        var (leader, _, _) = await StartThree();
        BuildOf(leader.Id).FailingSnapshots = 1;

        await Apply(leader, "pay");

        await AwaitConsistent(100);
    }

    [Fact]
    public async Task Log_replay_after_a_restart_does_not_recompute_hashes_for_completed_checks()
    {
        var (leader, follower, _) = await StartThree();
        for (var round = 0; round < 10; round++)
        {
            var applied = await Apply(leader, "pay");
            await AwaitStatus(follower, status => status.Integrity.LastCheck?.Index > applied.Index);
        }

        var last = (await StatusOf(follower)).LastApplied;
        await StopAsync(follower);
        BuildOf(follower.Id).Snapshots = 0;

        await AwaitStatus(StartServer(follower.Settings), status => status.LastApplied >= last);

        // The replay check takes one, and the restarted replica's own check may have begun.
        Assert.InRange(BuildOf(follower.Id).Snapshots, 0, 2);
    }

    [Fact]
    public async Task Without_a_majority_nothing_is_repaired_until_the_operator_chooses_a_source()
    {
        var (leader, follower, other) = await StartThree();
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, new VerifyReplicas { Source = other.Id }));

        await Diverge(follower, other);

        await AwaitStatus(other, static status => status.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority);
        await ElapseTime(TimeSpan.FromSeconds(10));
        foreach (var (server, balance) in new[] { (leader, 100L), (follower, 99L), (other, 98L) })
        {
            Assert.Contains(
                "raftctl replica verify --source", (await StatusOf(server)).Integrity.Problem, StringComparison.Ordinal);
            Assert.Equal(balance, Assert.IsType<ReadResult>(await ReadStale(server)).Result);
        }

        await Ask<Applied>(leader, new VerifyReplicas { Source = other.Id });
        await AwaitConsistent(98);
    }

    [Fact]
    public async Task Repair_source_that_is_behind_the_compacted_log_does_not_outvote_other_replicas()
    {
        TrailingEntries = 0;
        var (leader, follower, source) = await StartThree();
        await Diverge(follower, source);
        await AwaitStatus(leader, static status => status.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority);

        // The source's hash arrives only after the leader has compacted the entries that the source lacks.
        var (isHashDelayed, isBehind) = (true, false);
        Network.Drop(message => message is HeartbeatResponse { Report: { IsHashing: false } report }
            ? isHashDelayed && message.Header.From == source.Id && report.Hash is not null
            : message is AppendEntries or InstallSnapshot && message.Header.To == source.Id && isBehind);
        var started = await Ask<Applied>(leader, new VerifyReplicas { Source = source.Id });
        await AwaitStatus(source, status => status.LastApplied >= started.Index);
        isBehind = true;
        await Apply(leader, "pay");
        await Apply(leader, "pay");
        await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        isHashDelayed = false;

        var concluded = await AwaitStatus(leader, status => status.Integrity.LastCheck?.Index >= started.Index);
        var replicas = concluded.Integrity.LastCheck!.Replicas;
        Assert.All(replicas, static replica => Assert.Equal(ReplicaOutcome.Differs, replica.Outcome));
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
        await AssertLogDoesNotGrow(leader);
    }

    [Fact]
    public async Task Group_without_new_commands_is_checked_again_only_after_a_restart_of_a_server()
    {
        Integrity = Integrity with { CheckInterval = TimeSpan.FromHours(1) };
        var (leader, follower, _) = await StartThree();
        await AssertLogDoesNotGrow(leader);
        await Apply(leader, "pay");
        await AwaitConsistent(100);
        await AssertLogDoesNotGrow(leader);

        // Simulate an upgrade to a state machine that produces a different state when it replays the log.
        await StopAsync(follower);
        BuildOf(follower.Id).Fee = 1;
        follower = StartServer(follower.Settings with { Integrity = Integrity with { CheckReplay = false } });

        await AwaitStatus(follower, static status => status.Integrity.Repairs == 1);
        await AwaitConsistent(100);
    }

    [Fact]
    public async Task Idle_group_is_not_checked_periodically()
    {
        var (leader, _, _) = await StartThree();
        await Apply(leader, "pay");
        await AwaitConsistent(100);

        await AssertLogDoesNotGrow(leader);
    }

    [Fact]
    public async Task State_without_a_canonical_snapshot_adds_no_entries_and_is_reported_as_unchecked()
    {
        Array.ForEach([1, 2, 3], number => BuildOf(Id(number)).Format = null);
        var (leader, _, _) = await StartThree();

        var applied = await Apply(leader, "pay");

        var status = await AwaitStatus(leader, static status => status.Integrity.NotChecked is not null);
        Assert.Equal(applied.Index, status.LastLogIndex);
        await AssertLogDoesNotGrow(leader);
    }

    protected override ChangeFeed ChangesOf(ServerId server) => new(1024);

    private async Task AssertLogDoesNotGrow(Infrastructure.TestServer leader)
    {
        var before = (await StatusOf(leader)).LastLogIndex;
        await ElapseTime(TimeSpan.FromSeconds(10));
        Assert.Equal(before, (await StatusOf(leader)).LastLogIndex);
    }
}
