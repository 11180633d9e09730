using System.Collections.Concurrent;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Snapshots;

/// <summary>Tests that snapshots are taken when they save time, and that a state is built while it arrives.</summary>
public sealed class SnapshotTimingTests(ITestOutputHelper output) : GroupTest(output)
{
    private const int BlockBytes = 100;

    private static readonly byte[] Upload =
        [.. SnapshotFrames.Write([], [], Enumerable.Repeat<ReadOnlyMemory<byte>>(new byte[BlockBytes], 100))
            .SelectMany(static frame => frame.ToArray())];

    private readonly ConcurrentDictionary<ServerId, WatchedMachine> _machines = [];
    private SnapshotSettings _snapshots = new() { TrailingEntries = 0, TrailingBytes = 0, ChunkBytes = 64 };
    private TimeSpan _timePerCommand;

    [Theory]
    [InlineData(2000, true)]
    [InlineData(0, false)]
    public async Task Slow_commands_trigger_a_snapshot_unless_that_is_disabled(int thresholdMilliseconds, bool isTaken)
    {
        _snapshots = _snapshots with { ThresholdApplyTime = TimeSpan.FromMilliseconds(thresholdMilliseconds) };
        _timePerCommand = TimeSpan.FromMilliseconds(500);
        StartGroup(1);
        var leader = await Leader();

        await ApplyAndSettle(leader, 3);
        Assert.Equal(0, (await StatusOf(leader)).Snapshot.Index);
        await ApplyAndSettle(leader, 1);

        var status = await StatusOf(leader);
        Assert.Equal(isTaken ? status.LastApplied : 0, status.Snapshot.Index);
    }

    [Fact]
    public async Task State_that_is_slow_to_store_waits_for_as_much_replay_time()
    {
        _timePerCommand = TimeSpan.FromSeconds(1);
        _snapshots = _snapshots with { ChunkBytes = 1 << 20 };
        StartGroup(1);
        var leader = await Leader();
        var store = new TaskCompletionSource();
        leader.Snapshots.OnSave = _ => store.Task.EndInline();
        await ApplyAndSettle(leader, 2);
        await ElapseTime(TimeSpan.FromSeconds(4.5));
        store.CompleteIn(Sys);
        await Eventually(async () => Assert.NotEqual(0, (await StatusOf(leader)).Snapshot.Index));
        var first = (await StatusOf(leader)).Snapshot.Index;
        await ElapseTime(TimeSpan.FromSeconds(19));

        await ApplyAndSettle(leader, 4);
        Assert.Equal(first, (await StatusOf(leader)).Snapshot.Index);
        await ApplyAndSettle(leader, 2);
        Assert.NotEqual(first, (await StatusOf(leader)).Snapshot.Index);
    }

    [Theory]
    [InlineData(300, true)]
    [InlineData(100, false)]
    public async Task Graceful_stop_takes_a_snapshot_if_that_shortens_the_next_start(int milliseconds, bool isTaken)
    {
        // With checks, a state that has no hash always gets a last snapshot.
        _timePerCommand = TimeSpan.FromMilliseconds(milliseconds);
        StartServer(SettingsOf(1, 1) with { Integrity = new() { CheckInterval = TimeSpan.Zero } });
        var applied = await Apply(await Leader(), "slow");

        await Ask<ShutdownComplete>(this[1], new Shutdown());
        await AwaitServerTerminated(this[1]);

        StartServer(SettingsOf(1, 1));
        Assert.Equal(isTaken ? applied.Index : 0, (await StatusOf(await Leader())).Snapshot.Index);
    }

    [Fact]
    public async Task Graceful_stop_ends_although_its_snapshot_hangs()
    {
        _timePerCommand = TimeSpan.FromSeconds(1);
        StartGroup(1);
        await Apply(await Leader(), "slow");
        this[1].Snapshots.OnSave = static _ => new TaskCompletionSource().Task;

        await ExpectLogLines<Akka.Event.Warning>(
            1, "waiting for its last snapshot", () => Ask<ShutdownComplete>(this[1], new Shutdown()));
    }

    [Fact]
    public async Task Upload_beyond_the_log_limit_is_built_as_it_arrives_and_is_followed_by_one_snapshot()
    {
        _snapshots = _snapshots with { ThresholdBytes = 1000, MaxLogBytes = 2000 };
        StartGroup(3);
        var leader = await Leader();

        var id = await UploadAsync(leader, Upload.Length);
        await ApplyAndSettle(leader, 1);

        Assert.All(Servers, static server => Assert.Equal(0, server.Snapshots.Saves));
        Assert.All(_machines.Values, static machine => Assert.Equal((1, 100), (machine.OpenRestores, machine.Blocks)));
        var restored = await Ask<SnapshotRestored>(leader, new CompleteRestore(id));
        await Eventually(async () => Assert.Equal(restored.Index, (await StatusOf(leader)).Snapshot.Index));
        Assert.All(_machines.Values, static machine => Assert.Equal((0, 100), (machine.OpenRestores, machine.Blocks)));
    }

    [Fact]
    public async Task Commands_during_an_upload_are_compacted_before_the_log_is_full()
    {
        _snapshots = _snapshots with { ThresholdBytes = 1000, MaxLogBytes = 2000, ChunkBytes = 1 << 20 };
        StartGroup(1);
        var leader = await Leader();
        await UploadAsync(leader, 1000);

        await ApplyAndSettle(leader, 200);

        Assert.NotEqual(0, (await StatusOf(leader)).Snapshot.Index);
    }

    [Fact]
    public async Task Stalled_upload_releases_the_state_that_was_built_from_it()
    {
        StartGroup(1);
        var leader = await Leader();
        await UploadAsync(leader, 1000);
        Assert.Equal(1, _machines[leader.Id].OpenRestores);

        for (var step = 0; step < 8; step++)
        {
            await ElapseTime(TimeSpan.FromSeconds(15));
        }

        await ApplyAndSettle(leader, 1);

        Assert.Equal(0, _machines[leader.Id].OpenRestores);
    }

    [Fact]
    public async Task Status_after_a_load_shows_the_upload_that_the_snapshot_holds()
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        var id = await UploadAsync(leader, 1000);
        await ElapseTime(TimeSpan.FromSeconds(5));
        var taken = await Ask<SnapshotTaken>(leader, new TakeSnapshot());

        Network.Heal();

        await Eventually(async () => Assert.Equal(taken.Index, (await StatusOf(behind)).LastApplied));
        Assert.Equal(new RestoreStatus(id, 1000, Upload.Length), (await StatusOf(behind)).Restore);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Follower_loads_a_snapshot_while_it_arrives_and_releases_it_if_the_transfer_ends(bool isCompleted)
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        await ApplyAndSettle(leader, 200);
        var taken = await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        Network.Heal();
        Network.Drop(message => message is InstallSnapshot install && install.Offset > taken.Size * 3 / 4);

        var machine = _machines[behind.Id];
        await Eventually(async () =>
        {
            var problem = (await StatusOf(leader)).Followers.Single(follower => follower.ServerId == behind.Id).Problem;
            Assert.Matches(@"receiving the leader's state \(0 MiB, 7\d %", problem);
            Assert.InRange(machine.Blocks, 50, 199);
        });
        Assert.Empty(behind.Applied);
        if (isCompleted)
        {
            Network.Heal();
            await Eventually(async () => Assert.Equal(taken.Index, (await StatusOf(behind)).LastApplied));
            Assert.Equal(200, machine.Blocks);
        }
        else
        {
            Network.Isolate(behind.Id);
            await ElapseTime(2 * behind.Settings.Replication.SnapshotIdleTimeout);
        }

        Assert.Equal(0, machine.OpenRestores);
    }

    private protected override RaftSettings SettingsOf(int number, int size)
    {
        var settings = base.SettingsOf(number, size);
        return settings with
        {
            Snapshots = _snapshots with { Plugin = $"test-snapshots.n{number}" },
            Replication = settings.Replication with { MaxBytesPerMessage = 40 },
        };
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        _machines[server] = new WatchedMachine(new RecordingStateMachine(applied));

    private protected override RaftEnvironment Customize(RaftEnvironment environment) =>
        environment with { ApplyClock = () => _machines[environment.Settings.ServerId].Commands * _timePerCommand };

    private async Task ApplyAndSettle(TestServer leader, int commands)
    {
        for (var number = 0; number < commands; number++)
        {
            await Apply(leader, $"command {number}");
        }

        await ElapseTime(TimeSpan.FromMilliseconds(200));
    }

    private async Task<long> UploadAsync(TestServer leader, int bytes)
    {
        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(Upload.Length, Crc32C.Of(Upload)));
        foreach (var (position, chunk) in Upload.Take(bytes).Chunk(250).Index())
        {
            await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, position * 250, chunk));
        }

        return begun.RestoreId;
    }

    private sealed class WatchedMachine(IStateMachine inner) : IStateMachine
    {
        public int Commands { get; private set; }

        public int OpenRestores { get; private set; }

        /// <summary>The number of blocks that all restores together have received.</summary>
        public int Blocks { get; private set; }

        public object? Apply(in Command command)
        {
            Commands++;
            return inner.Apply(command);
        }

        public object? Query(object query) => inner.Query(query);

        public IStateMachineSnapshot TakeSnapshot() => inner.TakeSnapshot();

        public IStateMachineRestore BeginRestore()
        {
            OpenRestores++;
            return new Restore(this, inner.BeginRestore());
        }

        private sealed class Restore(WatchedMachine machine, IStateMachineRestore restore) : IStateMachineRestore
        {
            public void Add(ReadOnlyMemory<byte> block)
            {
                machine.Blocks++;
                restore.Add(block);
            }

            public void Check() => restore.Check();

            public void Complete() => restore.Complete();

            public void Dispose()
            {
                machine.OpenRestores--;
                restore.Dispose();
            }
        }
    }
}
