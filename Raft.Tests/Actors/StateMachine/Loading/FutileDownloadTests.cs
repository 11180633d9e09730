using System.Collections.Concurrent;
using Raft.Tests.Actors.Node.Consensus.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Loading;

/// <summary>Tests a follower that fails to load the leader's snapshot for a reason that another copy cannot cure.</summary>
public sealed class FutileDownloadTests(ITestOutputHelper output) : SnapshotTest(output)
{
    private Action<string, bool> _onCall = static (_, _) => { };

    [Theory]
    [InlineData("add")]
    [InlineData("complete")]
    public async Task Follower_without_enough_memory_says_so_and_downloads_once_but_still_votes(string call)
    {
        _onCall = (current, _) => ThrowIf(current == call, new InsufficientMemoryException());
        var (leader, small) = await CatchUp();
        await AwaitReason(small, "too little memory .* Give it more memory");

        await StopAsync(small);
        small = StartServer(small.Settings);
        await StopAsync(Servers.Single(server => server != leader && server != small));
        await ElapseTime(TimeSpan.FromSeconds(15));
        await Apply(await Leader(), "last");

        await AwaitReason(small, "too little memory");
        Assert.Equal(1, Downloads(small));
    }

    [Fact]
    public async Task Follower_loads_its_own_copy_once_memory_is_free_again()
    {
        _onCall = static (call, _) => ThrowIf(call == "complete", new InsufficientMemoryException());
        var (leader, small) = await CatchUp();
        await AwaitReason(small, "too little memory");

        _onCall = static (_, _) => { };
        await ElapseTime(TimeSpan.FromSeconds(10));

        await ApplyAndAwaitState(["first", .. Commands(10), "last"], leader, "last");
        Assert.Equal(1, Downloads(small));
        Assert.Equal((await StatusOf(leader)).Snapshot, (await StatusOf(small)).Snapshot);
    }

    [Fact]
    public async Task Follower_with_room_for_one_state_drops_the_old_one()
    {
        _onCall = static (call, hasState) => ThrowIf(call == "add" && hasState, new InsufficientMemoryException());
        var (leader, small) = await CatchUp();

        await ApplyAndAwaitState(["first", .. Commands(10), "last"], leader, "last");

        Assert.Equal(1, Downloads(small));
    }

    [Fact]
    public async Task Follower_whose_build_rejects_the_snapshot_pauses_between_downloads()
    {
        _onCall = static (call, _) => ThrowIf(call == "complete", new InvalidDataException("an unknown format"));
        var (leader, follower) = await CatchUp();
        await AwaitReason(follower, "an unknown format.* Run a build that can load it");
        var before = Downloads(follower);

        await ElapseTime(10 * follower.Settings.RestartMaxBackoff);

        Assert.InRange(Downloads(follower) - before, 1, 10);
        _onCall = static (_, _) => { };
        await ApplyAndAwaitState(["first", .. Commands(10), "last"], leader, "last");
    }

    [Fact]
    public void Command_that_runs_out_of_memory_is_not_blamed() => Assert.StartsWith(
        "Give this server more memory",
        new Raft.Actors.StateMachine.Replica.Messages.StateMachineFault(1, 1, 1, new InsufficientMemoryException()).Remedy);

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new BreakableMachine(applied) { OnCall = call => _onCall(call, !applied.IsEmpty) };

    private static void ThrowIf(bool fails, Exception failure)
    {
        if (fails)
        {
            throw failure;
        }
    }

    // Each download has a number of its own, and these followers take no snapshots.
    private static long Downloads(TestServer server) => server.Snapshots.Numbers.Max();

    private Task AwaitReason(TestServer server, string pattern) => Eventually(async () =>
        Assert.Matches(pattern, Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus())).NotServing));

    private async Task<(TestServer Leader, TestServer Follower)> CatchUp()
    {
        StartGroup(3);
        var leader = await Leader();
        await ApplyAndAwaitState(["first"], leader, "first");
        var follower = Servers.First(server => server != leader);
        Network.Isolate(follower.Id);
        await ApplyMany(leader, 10);
        await TakeSnapshot(leader);
        Network.Heal();
        return (leader, follower);
    }
}
