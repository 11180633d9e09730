using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>Tests that a new build cannot change the outcome of acknowledged commands by replaying them.</summary>
public sealed class ReplayCheckTests(ITestOutputHelper output) : IntegrityTest(output)
{
    private TimeSpan _commitTimeout = TimeSpan.FromMilliseconds(10);

    private ServerId[] All => [.. Servers.Select(static server => server.Id)];

    [Theory]
    [InlineData(1, 1, true)]
    [InlineData(1, 1, false)]
    [InlineData(3, 1, true)]
    [InlineData(3, 1, false)]
    [InlineData(3, 2, false)]
    [InlineData(3, 3, true)]
    [InlineData(3, 3, false)]
    public async Task Changed_build_serves_nothing_until_it_is_rolled_back(int size, int deployed, bool isGraceful)
    {
        StartGroup(size);
        await Pay(awaitsCheck: !isGraceful);

        await Deploy(fee: 3, isGraceful, All[..deployed]);

        await ElapseTime(TimeSpan.FromSeconds(10));
        foreach (var server in Servers[..deployed])
        {
            var status = await AwaitMismatch(server);
            Assert.Contains("Replay differs", HealthRules.FindReadinessProblem(status), StringComparison.Ordinal);
            Assert.IsAssignableFrom<RaftFailure>(await ReadStale(server));
            Assert.IsType<SnapshotNotTaken>(await Ask<object>(server, new TakeSnapshot()));
        }

        await Deploy(fee: 0, isGraceful, All[..deployed]);
        await AwaitBalance(100);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Changed_build_whose_first_hash_throws_is_still_refused(bool throwsInBlocks)
    {
        StartGroup(1);
        await Pay(awaitsCheck: true);

        BuildOf(Id(1)).FailHashes(1, throwsInBlocks);
        await Deploy(fee: 3, isGraceful: false, All);

        await AwaitMismatch(this[1]);
        await Deploy(fee: 0, isGraceful: true, All);
        await AwaitBalance(100);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_whose_hash_keeps_throwing_serves_nothing_until_a_retry_succeeds(bool throwsInBlocks)
    {
        StartGroup(1);
        await Pay(awaitsCheck: true);

        BuildOf(Id(1)).FailHashes(int.MaxValue, throwsInBlocks);
        await Deploy(fee: 0, isGraceful: false, All);

        var status = await AwaitStatus(this[1], static one => one.Integrity.Problem?.Contains("could not be checked") == true);
        Assert.IsAssignableFrom<RaftFailure>(await ReadStale(this[1]));
        Assert.IsType<SkipRefused>(await Ask<object>(this[1], new SkipEntry(status.Failure!.Index, status.Failure.Term)));
        BuildOf(Id(1)).FailHashes(0, throwsInBlocks);
        await ElapseTime(24 * this[1].Settings.RestartMaxBackoff);
        await AwaitBalance(100);
    }

    [Theory]
    [InlineData("till/2", true, "replay of the log differs")]
    [InlineData("till/2", false, "no graceful stop has saved a copy")]
    [InlineData(BalanceMachine.BinaryFormat, true, "replay of the log differs")]
    [InlineData(BalanceMachine.BinaryFormat, false, "no graceful stop has saved a copy")]
    [InlineData(null, false, "no graceful stop has saved a copy")]
    public async Task Changed_build_with_another_format_is_refused(string? format, bool isGraceful, string reason)
    {
        StartGroup(1);
        await Pay(awaitsCheck: !isGraceful);

        await DeployFormat(Id(1), format, fee: 3, isGraceful);

        await AwaitStatus(this[1], status => status.Integrity.Problem?.Contains(reason) == true);
        Assert.IsAssignableFrom<RaftFailure>(await ReadStale(this[1]));
        await DeployFormat(Id(1), "till/1", fee: 0, isGraceful: true);
        await AwaitBalance(100);
    }

    [Theory]
    [InlineData("till/2", 0, false)]
    [InlineData(BalanceMachine.BinaryFormat, 0, true)]
    [InlineData(null, 3, true)]
    public async Task Build_with_another_format_serves_the_acknowledged_state(string? format, int fee, bool isGraceful)
    {
        StartGroup(1);
        await Pay(awaitsCheck: true);

        await DeployFormat(Id(1), format, fee, isGraceful);

        await AwaitBalance(100);
    }

    [Fact]
    public async Task Build_with_another_format_needs_no_copy_if_it_replays_no_command()
    {
        StartGroup(1);
        await Pay(awaitsCheck: true);
        var snapshot = await Ask<SnapshotTaken>(this[1], new TakeSnapshot());
        await Ask<object>(this[1], new VerifyReplicas());
        await AwaitStatus(this[1], status => status.Integrity.LastCheck?.Index > snapshot.Index);
        await Ask<object>(this[1], new VerifyReplicas());
        await ElapseTime(TimeSpan.FromSeconds(2));

        await DeployFormat(Id(1), BalanceMachine.BinaryFormat, fee: 3, isGraceful: false);

        await AwaitBalance(100);
    }

    [Fact]
    public async Task Damaged_copy_is_not_loaded()
    {
        StartGroup(1);
        await Pay(awaitsCheck: false);

        await DeployFormat(Id(1), BalanceMachine.BinaryFormat, fee: 3, isGraceful: true, whileStopped: () =>
        {
            var copy = Assert.Single(Directory.GetFiles(PathOf(Id(1)), "stop-*"));
            var bytes = File.ReadAllBytes(copy);
            "097"u8.CopyTo(bytes.AsSpan(bytes.AsSpan().IndexOf("balance 100"u8) + "balance ".Length));
            File.WriteAllBytes(copy, bytes);
            return Task.CompletedTask;
        });

        await AwaitStatus(this[1], static status => status.Integrity.Problem?.Contains("the file is damaged") == true);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task Follower_with_another_format_is_checked_although_it_has_missed_a_later_check(int fee)
    {
        var (leader, follower, _) = await StartThree();
        await Pay(awaitsCheck: true);
        var index = 0L;

        // The first start only receives the others' check, which then overrules the follower's own hash.
        await DeployFormat(follower.Id, "till/1", fee: 0, isGraceful: true, whileStopped: async () =>
        {
            index = (await Apply(leader, "pay")).Index;
            await AwaitStatus(leader, status => status.Integrity.LastCheck?.Index > index);
            BuildOf(follower.Id).FailHashes(int.MaxValue, throwsInBlocks: false);
        });
        await AwaitStatus(this[NumberOf(follower.Id)], status => status.LastLogIndex > index + 1);
        await DeployFormat(follower.Id, BalanceMachine.BinaryFormat, fee, isGraceful: false, whileStopped: () =>
        {
            BuildOf(follower.Id).FailHashes(0, throwsInBlocks: false);
            return Task.CompletedTask;
        });

        await (fee == 0 ? AwaitBalance(200) : AwaitMismatch(this[NumberOf(follower.Id)]));
    }

    [Fact]
    public async Task Rolling_deploy_of_another_format_passes_while_commands_are_applied()
    {
        var (leader, follower, other) = await StartThree();
        await Pay(awaitsCheck: true);
        var balance = 100;

        foreach (var server in new[] { follower.Id, other.Id, leader.Id })
        {
            await DeployFormat(server, BalanceMachine.BinaryFormat, fee: 0, isGraceful: true, whileStopped: async () =>
            {
                await Apply(await LeaderAmong([.. Servers.Where(one => one.Id != server)]), "pay");
                await ElapseTime(TimeSpan.FromSeconds(10));
            });
            await AwaitBalance(balance += 100);
        }

        await AwaitConsistent(400);
    }

    [Fact]
    public async Task Mismatch_cannot_be_skipped_like_a_poison_command()
    {
        StartGroup(1);
        await Pay(awaitsCheck: false);
        await Deploy(fee: 3, isGraceful: true, All);
        var failure = (await AwaitMismatch(this[1])).Failure!;

        Assert.IsType<SkipRefused>(await Ask<object>(this[1], new SkipEntry(failure.Index, failure.Term)));
    }

    [Fact]
    public async Task Replay_hashes_the_state_once_however_many_checks_the_log_has()
    {
        StartGroup(1);
        for (var i = 0; i < 4; i++)
        {
            await Pay(awaitsCheck: true);
        }

        Integrity = Integrity with { CheckInterval = TimeSpan.FromHours(1) };
        BuildOf(Id(1)).Snapshots = 0;
        await Deploy(fee: 0, isGraceful: false, All);

        await AwaitBalance(400);
        Assert.Equal(1, BuildOf(Id(1)).Snapshots);
    }

    [Fact]
    public async Task Intended_change_is_accepted_with_the_check_off_and_stays_accepted()
    {
        StartGroup(3);
        await Pay(awaitsCheck: true);

        Integrity = Integrity with { CheckReplay = false };
        await Deploy(fee: 3, isGraceful: true, All);
        await AwaitBalance(97);

        Integrity = Integrity with { CheckReplay = true };
        await Deploy(fee: 3, isGraceful: true, All);
        await AwaitConsistent(97);
    }

    [Fact]
    public async Task Stop_whose_last_snapshot_fails_records_a_hash_instead()
    {
        // No consistency check runs, so the server does not know yet that its state can be hashed.
        Integrity = Integrity with { CheckInterval = TimeSpan.FromHours(1), CheckDelay = TimeSpan.FromHours(1) };
        StartGroup(1);
        await Pay(awaitsCheck: false);
        var machine = MachineOf(Servers[0]);
        machine.Suspend();
        BuildOf(Servers[0].Id).FailHashes(1, throwsInBlocks: true);
        Servers[0].Supervisor.Tell(new TakeSnapshot(), ActorRefs.NoSender);
        await StatusOf(Servers[0]);

        var stopped = Send(Servers[0], string.Empty, new Shutdown());
        await Ask<ShuttingDown>(Servers[0], new ApplyBarrier());
        machine.Resume();
        Assert.IsType<ShutdownComplete>(await ResponseTo(stopped));
        await Deploy(fee: 3, isGraceful: false, All);

        await AwaitMismatch(Servers[0]);
    }

    [Fact]
    public async Task State_without_a_hash_is_saved_at_a_graceful_stop()
    {
        BuildOf(Id(1)).Format = null;
        StartGroup(1);
        await Pay(awaitsCheck: false);

        await Deploy(fee: 3, isGraceful: true, All);

        await AwaitBalance(100);
    }

    [Fact]
    public async Task Later_check_of_the_others_overrules_the_hash_that_a_faulty_build_stored()
    {
        var (_, follower, _) = await StartThree();
        await Pay(awaitsCheck: true);
        BuildOf(follower.Id).Fee = 3;
        await Pay(awaitsCheck: false);

        await Deploy(fee: 0, isGraceful: true, follower.Id);

        await AwaitMismatch(this[NumberOf(follower.Id)]);
        await ElapseTime(TimeSpan.FromSeconds(5));
        await Deploy(fee: 0, isGraceful: true, follower.Id);
        await AwaitConsistent(200);
    }

    [Fact]
    public async Task Later_check_of_the_others_does_not_overrule_what_a_leader_acknowledged()
    {
        var (leader, follower, other) = await StartThree();
        await Pay(awaitsCheck: true);
        await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        BuildOf(follower.Id).Fee = 3;
        BuildOf(other.Id).Fee = 3;
        var index = (await Apply(leader, "pay")).Index;
        await Deploy(fee: 3, isGraceful: true, leader.Id);
        await AwaitMismatch(this[NumberOf(leader.Id)]);
        await Apply(await LeaderAmong(follower, other), "pay");
        await AwaitStatus(follower, status => status.Integrity.LastCheck?.Index > index);
        await ElapseTime(TimeSpan.FromSeconds(5));

        await Deploy(fee: 3, isGraceful: true, leader.Id);

        await AwaitMismatch(this[NumberOf(leader.Id)]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public async Task Stop_of_all_servers_right_after_a_write_covers_that_write_on_each(int followersDelayMilliseconds)
    {
        // The followers stop before or during the transfer's election, and before the commit index is due.
        _commitTimeout = TimeSpan.FromMilliseconds(300);
        var (leader, _, _) = await StartThree();
        await ElapseTime(TimeSpan.FromSeconds(2));
        Network.Drop(static message => message is VoteResponse);
        await Apply(leader, "pay");
        leader.Supervisor.Tell(new Shutdown(), ActorRefs.NoSender);
        await ElapseTime(TimeSpan.FromMilliseconds(followersDelayMilliseconds));
        Servers.Remove(leader).ToList().ForEach(static server => server.Supervisor.Tell(new Shutdown(), ActorRefs.NoSender));
        await ElapseTime(TimeSpan.FromSeconds(5));
        Network.Drop(static _ => false);

        await Deploy(fee: 3, isGraceful: false, All);

        foreach (var server in Servers)
        {
            await AwaitMismatch(server);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Stop_with_a_backlog_records_what_was_applied(bool finishesBacklog)
    {
        Integrity = Integrity with { CheckInterval = TimeSpan.FromHours(1) };
        var (leader, follower, _) = await StartThree();
        await Pay(awaitsCheck: false);
        var machine = MachineOf(follower);
        machine.Suspend();
        await Apply(leader, "pay");
        await ElapseTime(follower.Settings.MaxLag + TimeSpan.FromSeconds(1));

        var stop = Send(follower, string.Empty, new Shutdown());
        await ElapseTime(follower.Settings.Journal.StallTimeout * (finishesBacklog ? 0.25 : 0.75));
        BuildOf(follower.Id).BeforeApply = finishesBacklog ? null : machine.Suspend;
        machine.Resume();
        await ResponseTo(stop);
        await Deploy(fee: 3, isGraceful: false, follower.Id);

        await AwaitMismatch(this[NumberOf(follower.Id)]);
    }

    [Fact]
    public async Task Fix_of_a_poison_command_cannot_change_earlier_commands()
    {
        Integrity = Integrity with { CheckInterval = TimeSpan.FromHours(1) };
        BuildOf(Id(1)).ThrowsAt = 100;
        StartGroup(1);
        await Pay(awaitsCheck: false);
        Send(this[1], "poison");
        await AwaitStatus(this[1], static status => status.Failure is not null);

        BuildOf(Id(1)).ThrowsAt = null;
        await Deploy(fee: 3, isGraceful: true, All);

        await AwaitMismatch(this[1]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Deploy_during_a_dispute_leaves_the_right_replica_as_a_source(bool isGraceful)
    {
        var (right, follower, other) = await StartThree();
        await Diverge(follower, other);
        await AwaitStatus(right, static status => status.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority);
        await ElapseTime(TimeSpan.FromSeconds(1));

        await Deploy(fee: 3, isGraceful, All);
        await ElapseTime(TimeSpan.FromSeconds(5));
        await Ask<object>(await Leader(), new VerifyReplicas { Source = right.Id });

        await AwaitBalance(100);
    }

    private protected override RaftSettings SettingsOf(int number, int size) =>
        base.SettingsOf(number, size) with { CommitTimeout = _commitTimeout };

    private async Task Pay(bool awaitsCheck)
    {
        var index = (await Apply(await Leader(), "pay")).Index;
        foreach (var server in Servers)
        {
            await AwaitStatus(server, status => (awaitsCheck ? status.Integrity.LastCheck?.Index : status.LastApplied) >= index);
        }
    }

    private async Task DeployFormat(ServerId id, string? format, long fee, bool isGraceful, Func<Task>? whileStopped = null)
    {
        var settings = SettingsOf(NumberOf(id), Servers.Length);
        if (isGraceful)
        {
            await Ask<ShutdownComplete>(this[NumberOf(id)], new Shutdown());
        }

        await StopAsync(this[NumberOf(id)]);
        await (whileStopped?.Invoke() ?? Task.CompletedTask);
        BuildOf(id).Format = format;
        BuildOf(id).Fee = fee;
        StartServer(settings);
    }

    private Task<RaftStatus> AwaitMismatch(TestServer server) =>
        AwaitStatus(server, static status => status.Integrity.Problem?.Contains("replay of the log differs") == true);

    private async Task AwaitBalance(long balance)
    {
        foreach (var server in Servers)
        {
            await AwaitStatus(server, static status => HealthRules.FindReadinessProblem(status) is null);
            await Eventually(async () => Assert.Equal(balance, Assert.IsType<ReadResult>(await ReadStale(server)).Result));
        }
    }
}
