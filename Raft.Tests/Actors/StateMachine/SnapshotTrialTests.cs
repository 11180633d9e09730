using System.Collections.Concurrent;
using Akka.Event;
using Raft.Actors.Node;
using Raft.Actors.Storage.Restore;
using Raft.Tests.Actors.Node.Consensus.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine;

/// <summary>Tests that a snapshot replaces the log only if the build that wrote it can load it.</summary>
public sealed class SnapshotTrialTests(ITestOutputHelper output) : SnapshotTest(output)
{
    private readonly ConcurrentDictionary<ServerId, BreakableMachine> _running = [];
    private readonly ConcurrentDictionary<ServerId, int> _trials = [];
    private Action<string> _onCall = static _ => { };
    private Func<long, bool> _hasRoom = static _ => true;
    private bool _isSingleton;
    private int _padding;

    [Theory]
    [InlineData("create", "cannot load")]
    [InlineData("begin", "cannot load")]
    [InlineData("add", "cannot load")]
    [InlineData("complete", "cannot load")]
    [InlineData("take", "cannot write")]
    [InlineData("blocks", "cannot write")]
    public async Task Broken_snapshot_keeps_the_log_for_the_build_that_fixes_it(string call, string problem)
    {
        var server = await StartWithCommands();
        Break(call);

        await AssertLogIsKept(server, $"{problem} .*{call} is broken.*Deploy a build");

        await StopAsync(server);
        Break("nothing");
        StartServer(SettingsOf(1, 1));
        await ApplyAndAwaitState([.. Commands(10), "last"], await Leader(), "last");
        await AssertLogIsCompacted(this[1]);
    }

    [Fact]
    public async Task Server_that_has_loaded_the_leaders_snapshot_still_tries_its_own()
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        await ApplyMany(leader, 10);
        var installed = await TakeSnapshot(leader);
        Network.Heal();
        await ApplyAndAwaitState([.. Commands(10), "last"], leader, "last");
        Break("add");

        Assert.IsType<SnapshotNotTaken>(await Ask<object>(behind, new TakeSnapshot()));

        Assert.Equal(installed.Index, (await StatusOf(behind)).Snapshot.Index);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(5, 1)]
    public async Task Large_state_is_tried_once_and_a_small_one_every_time(int mebibytes, int trials)
    {
        SnapshotOptions = SnapshotOptions with { ChunkBytes = 512 * 1024 };
        _padding = mebibytes;
        var server = await StartWithCommands();

        await TakeSnapshot(server);
        await Apply(server, "more");
        await TakeSnapshot(server);

        Assert.Equal(trials, _trials[server.Id]);
        await AssertState(server, [.. Commands(10), "more"]);
    }

    [Theory]
    [InlineData(false, "no room for a second copy")]
    [InlineData(true, "returns the running instance")]
    public async Task Trial_that_cannot_run_is_skipped_with_a_warning(bool isSingleton, string reason)
    {
        var server = await StartWithCommands();
        _isSingleton = isSingleton;
        _hasRoom = _ => isSingleton;
        Break("begin");

        await ExpectLogLines<Warning>(1, reason, () => AssertLogIsCompacted(server));
    }

    [Fact]
    public async Task Skipped_trial_does_not_release_the_log_after_a_failed_one()
    {
        var server = await StartWithCommands();
        Break("add");
        await AssertLogIsKept(server, "add is broken");

        _hasRoom = static _ => false;

        await AssertLogIsKept(server, "add is broken");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restore_that_runs_out_of_memory_is_skipped_only_if_the_heap_explains_it(bool isHeapSmall)
    {
        var server = await StartWithCommands();
        _hasRoom = bytes => !isHeapSmall || bytes == 0;
        _onCall = static call => _ = call == "complete" ? throw new InsufficientMemoryException("a wrong length") : call;

        await (isHeapSmall ? AssertLogIsCompacted(server) : AssertLogIsKept(server, "a wrong length"));
    }

    [Fact]
    public async Task State_machine_that_persists_itself_gets_no_second_instance()
    {
        SnapshotOptions = SnapshotOptions with { RestoreOnStart = false };
        var server = await StartWithCommands();

        await AssertLogIsCompacted(server);

        Assert.Empty(_trials);
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        _running[server] = new BreakableMachine(applied) { OnCall = call => _onCall(call), PaddingMebibytes = _padding };

    private protected override RaftEnvironment Customize(RaftEnvironment environment) => environment with
    {
        RestoreResources = new RestoreResources(null, bytes => _hasRoom(bytes) ? null : "the heap is full")
        {
            CreateTrialMachine = () => CreateTrialMachine(environment.Settings.ServerId),
        },
    };

    private BreakableMachine CreateTrialMachine(ServerId server)
    {
        _trials.AddOrUpdate(server, 1, static (_, count) => count + 1);
        _onCall("create");
        return _isSingleton ? _running[server] : new BreakableMachine([]) { OnCall = call => _onCall(call) };
    }

    private void Break(string broken) =>
        _onCall = call => _ = call == broken ? throw new InvalidDataException($"{call} is broken") : call;

    private async Task<TestServer> StartWithCommands()
    {
        StartGroup(1);
        await ApplyMany(await Leader(), 10);
        return this[1];
    }

    private async Task AssertLogIsKept(TestServer server, string problem)
    {
        Assert.IsType<SnapshotNotTaken>(await Ask<object>(server, new TakeSnapshot()));
        var status = await StatusOf(server);
        Assert.Equal((1, SnapshotStatus.None), (status.FirstLogIndex, status.Snapshot));
        Assert.Matches(problem, status.SnapshotProblem);
    }

    private async Task AssertLogIsCompacted(TestServer server)
    {
        await TakeSnapshot(server);
        var status = await StatusOf(server);
        Assert.InRange(status.FirstLogIndex, 2, status.LastLogIndex);
        Assert.Null(status.SnapshotProblem);
    }
}
