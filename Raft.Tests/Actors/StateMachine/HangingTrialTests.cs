using Raft.Actors.Node;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Restore;
using Raft.Tests.Actors.Node.Consensus.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine;

/// <summary>Tests a snapshot's trial that does not return. That takes a real thread, and so real time.</summary>
public sealed class HangingTrialTests(ITestOutputHelper output) : SnapshotTest(output, TestTime.Real)
{
    private readonly TaskCompletionSource _release = new();
    private int _trials;

    [Fact]
    public async Task Restore_that_hangs_keeps_the_log_and_one_thread_and_counts_if_it_ends_late()
    {
        StartGroup(1);
        var server = await Leader();
        await ApplyMany(server, 10);

        for (var attempt = 0; attempt < 2; attempt++)
        {
            Assert.Contains("has not returned", (await Ask<SnapshotNotTaken>(server, new TakeSnapshot())).Reason);
        }

        Assert.Equal(1, (await StatusOf(server)).FirstLogIndex);
        _release.SetResult();
        await Eventually(async () => Assert.Null((await StatusOf(server)).SnapshotProblem));
        await TakeSnapshot(server);
        Assert.Equal(1, _trials);
    }

    private protected override RaftEnvironment Customize(RaftEnvironment environment) => environment with
    {
        HasThreads = true,
        RunHandlers = static (work, watch, _) => HandlerThread.TryRun(work, watch, TimeSpan.FromMilliseconds(100)),
        RestoreResources = RestoreResources.Unlimited with { CreateTrialMachine = CreateTrialMachine },
    };

    private BreakableMachine CreateTrialMachine()
    {
        Interlocked.Increment(ref _trials);
        return new BreakableMachine([]) { OnCall = _ => Assert.True(_release.Task.Wait(WaitTimeout)) };
    }
}
