using System.Collections.Concurrent;
using Akka.Event;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Startup;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Snapshots;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Services.Disk;

/// <summary>Tests which commands a group admits, and what it compacts, when its disks are down to their reserve.</summary>
public sealed class DiskReserveTests(ITestOutputHelper output) : GroupTest(output)
{
    private const long Reserve = 16_000;
    private const long Low = Reserve - 1;
    private const long HalfUsed = Reserve / 2;
    private const long BelowEstimate = 5000;
    private const long Plenty = 1 << 30;

    private readonly ConcurrentDictionary<ServerId, long> _free = [];
    private readonly EarlySnapshotLimiter _limiter = new();
    private bool _hasRule = true;
    private bool _storesKeys;
    private bool _usesDatabase;
    private bool _isLimited;
    private int _snapshotEntries = 10_000;

    [Fact]
    public async Task Full_disks_refuse_writes_but_not_removals_reads_sessions_or_membership_changes()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");

        await SetFreeAsync(Low, [.. Servers]);

        var refusal = Assert.IsType<DiskFull>(await WriteAsync(leader));
        Assert.Equal((Low, true, RaftOutcome.NotDone), (refusal.FreeBytes, refusal.IsPermanent, refusal.Outcome));
        await Apply(leader, "remove");
        await Ask<ReadResult>(leader, new Read(Bytes("all")));
        await Ask<SessionRegistered>(leader, new RegisterSession());
        Assert.IsNotAssignableFrom<RaftFailure>(await Ask<object>(leader, new DemoteVoter(FollowersOf(leader)[0].Id)));
        await SetFreeAsync(Plenty, [.. Servers]);
        await Apply(leader, "after");
        await AwaitAllApplied("before", "remove", "after");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(20, true)]
    public async Task Only_growth_of_the_state_takes_room_for_the_next_snapshot(int keys, bool isRefused)
    {
        _storesKeys = true;
        StartGroup(1);
        var leader = await Leader();
        await SetFreeAsync(Reserve + 6000, leader);

        var responses = new List<object>();
        for (var write = 0; write < 20; write++)
        {
            var put = KeyValueCommand.Put(new[] { (byte)('a' + (write % keys)) }, new byte[1000]);
            responses.Add(await Ask<object>(leader, new Apply(KeyValueCommandCodec.Encode(put))));
            await ElapseTime(TimeSpan.FromMilliseconds(100));
        }

        Assert.Equal(isRefused, responses.Exists(static response => response is DiskFull));
        Assert.Equal(isRefused, (await StatusOf(leader)).Snapshot.Index > 0);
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
    public async Task Follower_that_uses_up_its_reserve_gets_no_writes_and_says_why()
    {
        StartGroup(3);
        var leader = await Leader();
        var low = FollowersOf(leader)[0];
        await SetFreeAsync(HalfUsed, low);
        var last = (await StatusOf(low)).LastLogIndex;

        await Apply(leader, "write");

        await Eventually(async () =>
            Assert.Contains("until its disk has room", (await StatusOf(low)).Lagging, StringComparison.Ordinal));
        Assert.Equal(last, (await StatusOf(low)).LastLogIndex);
        await SetFreeAsync(Plenty, low);
        await AwaitAllApplied("write");
    }

    [Fact]
    public async Task Removals_reach_every_server_when_all_use_up_their_reserve()
    {
        StartGroup(3);
        await Leader();
        await SetFreeAsync(HalfUsed, [.. Servers]);

        // The leader may yield before it has heard that the other disks are as full as its own.
        await Apply(await Leader(), "remove");

        await AwaitAllApplied("remove");
    }

    [Fact]
    public async Task Paused_follower_serves_the_majority_when_the_other_follower_stops()
    {
        StartGroup(3);
        var leader = await Leader();
        var followers = FollowersOf(leader);
        await SetFreeAsync(HalfUsed, followers[0]);
        await Apply(leader, new string('x', 3000));

        await StopAsync(followers[1]);

        await Apply(leader, "remove");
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
    [InlineData(Low, 20, true)]
    [InlineData(BelowEstimate, 40, true)]
    [InlineData(1000, 20, false)]
    public async Task Low_disk_compacts_the_log_early_unless_almost_nothing_is_free(long free, int commands, bool compacts)
    {
        var leader = await StartWithLogAsync(commands);

        await SetFreeAsync(free, leader);

        Assert.Equal(compacts, await IsCompactedAsync(leader));
    }

    [Fact]
    public async Task Snapshot_that_is_due_is_not_begun_on_an_almost_full_disk()
    {
        _snapshotEntries = 50;
        var leader = await StartWithLogAsync();
        var first = await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        await SetFreeAsync(1000, leader);

        for (var removal = 0; removal < 60; removal++)
        {
            await Apply(leader, "remove");
        }

        await ElapseTime(TimeSpan.FromSeconds(5));
        Assert.Equal(first.Index, (await StatusOf(leader)).Snapshot.Index);
        await SetFreeAsync(Plenty, leader);
        await Eventually(async () => Assert.NotEqual(first.Index, (await StatusOf(leader)).Snapshot.Index));
    }

    [Theory]
    [InlineData(BelowEstimate)]
    [InlineData(Low)]
    public async Task Snapshot_that_reaches_the_margin_is_abandoned_and_tried_again_after_a_removal(long free)
    {
        var leader = await StartWithLogAsync();
        leader.Snapshots.OnSave = _ =>
        {
            _free[leader.Id] = 100;
            return new TaskCompletionSource().Task;
        };

        await ExpectLogLines<Warning>(1, "abandoned a snapshot", () => SetFreeAsync(free, leader));
        leader.Snapshots.OnSave = null;
        _free[leader.Id] = free;
        await ElapseTime(TimeSpan.FromSeconds(15));
        Assert.False(await IsCompactedAsync(leader));
        await Apply(leader, "remove");

        await Eventually(async () => Assert.True(await IsCompactedAsync(leader)));
    }

    [Fact]
    public async Task Early_snapshot_waits_for_that_of_another_group_and_then_ends_its_own_turn()
    {
        _isLimited = true;
        var leader = await StartWithLogAsync();
        var turn = _limiter.TryAcquire(Sys.Scheduler.HighResMonotonicClock);

        await SetFreeAsync(Low, leader);
        Assert.False(await IsCompactedAsync(leader));
        _limiter.Release(turn!.Value);

        await Eventually(async () => Assert.True(await IsCompactedAsync(leader)));
        Assert.NotNull(_limiter.TryAcquire(Sys.Scheduler.HighResMonotonicClock));
    }

    [Fact]
    public void Turn_that_is_never_released_expires()
    {
        var first = _limiter.TryAcquire(default);

        Assert.NotNull(_limiter.TryAcquire(EarlySnapshotLimiter.MaxTurn));
        _limiter.Release(first!.Value);
        Assert.Null(_limiter.TryAcquire(EarlySnapshotLimiter.MaxTurn));
    }

    [Fact]
    public async Task State_in_memory_with_a_database_has_no_reserve()
    {
        _usesDatabase = true;
        StartGroup(1);
        var leader = await Leader();

        await SetFreeAsync(Low, leader);

        Assert.IsType<Applied>(await WriteAsync(leader));
    }

    [Theory]
    [InlineData(StorageProvider.Files, false)]
    [InlineData(StorageProvider.Sqlite, true)]
    internal void Storage_reports_whether_it_uses_a_database(StorageProvider provider, bool expected)
    {
        using var directory = new TemporaryDirectory();
        var settings = new RaftStorageSettings { Provider = provider, Directory = directory.Path };

        using var storage = RaftStorage.Open(settings, Id(1), "reserve");

        Assert.Equal(expected, RaftStorage.UsesDatabase(storage.Config, "reserve"));
    }

    [Fact]
    public async Task Disk_check_with_postgres_covers_a_local_state_that_has_a_reserve()
    {
        using var system = ActorSystem.Create(
            "reserve", "raft.server-id = n1, raft.storage { provider = postgres, connection-string = none, directory = \".\" }");
        var health = new ServerHealth(system, "raft");
        var metrics = new ServerMetrics("raft", Id(1));
        var server = new StartedServer(system, SettingsOf(1, 1) with { Group = "raft" }, ActorRefs.Nobody, static () => null);
        RaftExtension.Get(system).Register(server with { Metrics = metrics });
        Assert.Null(health.GetDiskSpace());

        metrics.Disk = new DiskSpace(0, long.MaxValue / 4);

        var problem = await health.FindProblemAsync(HealthCheckKind.Disk, WaitTimeout, CancellationToken.None);
        Assert.Contains("less than its reserve", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Sampler_returns_the_last_measurement_while_the_volume_hangs()
    {
        var (calls, hanging, resumed) = (0, new TaskCompletionSource(), new TaskCompletionSource());
        var sampler = new DiskSampler(() =>
        {
            var call = Interlocked.Increment(ref calls);
            if (call == 2)
            {
                hanging.SetResult();
                SpinWait.SpinUntil(() => resumed.Task.IsCompleted, WaitTimeout);
            }

            return (call, 100);
        });

        Assert.Equal((1, 100), sampler.Read());
        Assert.True(SpinWait.SpinUntil(() => hanging.Task.IsCompleted, WaitTimeout));
        Assert.Equal((1, 100), sampler.Read());
        Assert.Equal(2, Volatile.Read(ref calls));
        resumed.SetResult();

        Assert.True(SpinWait.SpinUntil(() => sampler.Read()?.Free > 2, WaitTimeout));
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

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Admission = new AdmissionSettings { DiskReserve = Reserve },
        Snapshots = new SnapshotSettings
        {
            Plugin = $"test-snapshots.n{number}",
            ThresholdEntries = _snapshotEntries,
            Interval = TimeSpan.FromSeconds(1),
        },
    };

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied)
    {
        IStateMachine machine = _storesKeys ? new KeyValueStateMachine() : new RecordingStateMachine(applied);
        return _hasRule && !_storesKeys ? new RemovingMachine(machine) : machine;
    }

    private protected override RaftEnvironment Customize(RaftEnvironment environment) => environment with
    {
        MeasureDisk = () => (_free.GetValueOrDefault(environment.Settings.ServerId, Plenty), 2 * Plenty),
        UsesDatabase = _usesDatabase,
        EarlySnapshots = _isLimited ? _limiter : null,
    };

    /// <summary>Starts a single server. By default, its next snapshot is estimated at more than half of the reserve.</summary>
    private async Task<TestServer> StartWithLogAsync(int commands = 40)
    {
        StartGroup(1);
        var leader = await Leader();
        for (var i = 0; i < commands; i++)
        {
            await Apply(leader, new string('x', 200));
        }

        return leader;
    }

    private async Task<bool> IsCompactedAsync(TestServer server) => (await StatusOf(server)).FirstLogIndex > 10;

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
