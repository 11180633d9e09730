using System.Collections.Concurrent;
using Raft.Actors.Node;
using Raft.Actors.Node.State;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Telemetry;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Node;

/// <summary>Tests which commands a group admits, and what it compacts, when its disks are down to their reserve.</summary>
public sealed class DiskReserveTests(ITestOutputHelper output) : GroupTest(output)
{
    private const long Reserve = 16_000;
    private const long Low = Reserve - 1;
    private const long Plenty = 1 << 30;

    private readonly ConcurrentDictionary<ServerId, long> _free = [];
    private bool _hasRule = true;

    [Fact]
    public async Task Full_disks_refuse_writes_but_not_removals_reads_sessions_or_membership_changes()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");

        await SetFreeAsync(Low, [.. Servers]);

        var refusal = Assert.IsType<DiskFull>(await WriteAsync(leader));
        Assert.Equal((Low, true, Outcome.NotDone), (refusal.FreeBytes, refusal.IsPermanent, refusal.Outcome));
        await Apply(leader, "remove");
        await Ask<ReadResult>(leader, new Read(Bytes("all")));
        await Ask<SessionRegistered>(leader, new RegisterSession());
        Assert.IsNotAssignableFrom<RaftFailure>(await Ask<object>(leader, new DemoteVoter(FollowersOf(leader)[0].Id)));
        await SetFreeAsync(Plenty, [.. Servers]);
        await Apply(leader, "after");
        await AwaitAllApplied("before", "remove", "after");
    }

    [Fact]
    public async Task Leader_with_room_refuses_writes_when_both_followers_are_low()
    {
        StartGroup(3);
        var leader = await Leader();

        await SetFreeAsync(Low, FollowersOf(leader));

        Assert.NotEqual(leader.Id, Assert.IsType<DiskFull>(await WriteAsync(leader)).Server);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_low_disk_refuses_nothing_until_the_majority_needs_its_server(bool isOnLeader)
    {
        StartGroup(3);
        var leader = await Leader();
        var followers = FollowersOf(leader);
        var low = isOnLeader ? leader : followers[0];

        await SetFreeAsync(Low, low);
        Assert.IsType<Applied>(await WriteAsync(leader));
        await StopAsync(followers[1]);

        await Eventually(async () => Assert.Equal(low.Id, Assert.IsType<DiskFull>(await WriteAsync(leader)).Server));
    }

    [Fact]
    public async Task State_machine_without_a_rule_has_all_commands_refused()
    {
        _hasRule = false;
        StartGroup(1);
        var leader = await Leader();

        await SetFreeAsync(Low, leader);

        await Ask<DiskFull>(leader, new Apply(Bytes("remove")));
    }

    [Fact]
    public async Task Rule_that_throws_fails_only_its_command()
    {
        StartGroup(1);
        var leader = await Leader();
        await SetFreeAsync(Low, leader);

        var failure = await Ask<InvalidRequest>(leader, new Apply(Bytes("throw")));

        Assert.Contains("the test's rule throws", failure.Message, StringComparison.Ordinal);
        await Apply(leader, "remove");
    }

    [Theory]
    [InlineData(Low, true)]
    [InlineData(1000, false)]
    public async Task Low_disk_compacts_the_log_early_if_the_snapshot_fits(long free, bool compacts)
    {
        StartGroup(1);
        var leader = await Leader();
        for (var i = 0; i < 20; i++)
        {
            await Apply(leader, new string('x', 200));
        }

        await SetFreeAsync(free, leader);

        Assert.Equal(compacts, (await StatusOf(leader)).FirstLogIndex > 10);
    }

    [Fact]
    public void Reserve_includes_the_room_that_the_next_snapshot_has_not_taken_yet()
    {
        var free = 1000L;
        var disk = new DiskReserve(100, () => (free, 10_000), new ServerMetrics("reserve", Id(1)));

        disk.Measure(default, snapshotBytes: 500, isStoringSnapshot: false);
        Assert.Equal(new DiskSpace(1000, 600), disk.Space);
        free -= 450;
        disk.Measure(default, snapshotBytes: 500, isStoringSnapshot: true);

        Assert.Equal(new DiskSpace(550, 150), disk.Space);
    }

    [Theory]
    [InlineData(100, 120, 560)]
    [InlineData(0, 120, 0)]
    public void Reserve_is_at_most_half_of_the_disk_and_zero_disables_it(long configured, long total, long expected)
    {
        var disk = new DiskReserve(configured, () => (50, total), new ServerMetrics("reserve", Id(1)));

        disk.Measure(default, snapshotBytes: 500, isStoringSnapshot: false);

        Assert.Equal(expected, disk.Space!.ReserveBytes);
    }

    protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Admission = new AdmissionSettings { DiskReserve = Reserve },
        Snapshots = new SnapshotSettings { Plugin = $"test-snapshots.n{number}" },
    };

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        _hasRule ? new RemovingMachine(new RecordingStateMachine(applied)) : new RecordingStateMachine(applied);

    private protected override RaftEnvironment Customize(RaftEnvironment environment) => environment with
    {
        MeasureDisk = () => (_free.GetValueOrDefault(environment.Settings.ServerId, Plenty), 2 * Plenty),
    };

    private TestServer[] FollowersOf(TestServer leader) => [.. Servers.Where(server => server != leader)];

    private Task<object> WriteAsync(TestServer leader) => Ask<object>(leader, new Apply(Bytes("write")));

    /// <summary>Changes the free space, and lets the virtual time of several heartbeats pass.</summary>
    private Task SetFreeAsync(long bytes, params TestServer[] servers)
    {
        Array.ForEach(servers, server => _free[server.Id] = bytes);
        return ElapseTime(TimeSpan.FromSeconds(1));
    }

    private sealed class RemovingMachine(IStateMachine inner) : IStateMachine, IDiskReserveRule
    {
        public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
            Text(command) == "throw" ? throw new InvalidOperationException("the test's rule throws") : Text(command) == "remove";

        public object? Apply(in Command command) => inner.Apply(in command);

        public object? Query(object query) => inner.Query(query);

        public IStateMachineSnapshot TakeSnapshot() => inner.TakeSnapshot();

        public IStateMachineRestore BeginRestore() => inner.BeginRestore();
    }
}
