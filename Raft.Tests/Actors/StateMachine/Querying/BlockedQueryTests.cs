using System.Collections.Concurrent;
using Raft.Hosting.Health;
using Raft.Tests.Actors.StateMachine.Verifying;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Querying;

public sealed class BlockedQueryTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private readonly TaskCompletionSource _release = new();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Blocked_query_fails_readiness_although_no_entry_waits()
    {
        StartGroup(1);
        var leader = await Leader();
        await Apply(leader, "pay");

        leader.Supervisor.Tell(new Read("balance"), ActorRefs.NoSender);
        try
        {
            await Eventually(async () => Assert.Contains("blocked", await ProblemAsync(), StringComparison.Ordinal));
        }
        finally
        {
            _release.SetResult();
        }

        await Eventually(async () => Assert.Null(await ProblemAsync()));

        async Task<string?> ProblemAsync() => HealthRules.FindReadinessProblem(await StatusOf(leader));
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new BlockingMachine(_release.Task);

    private sealed class BlockingMachine(Task release) : BalanceMachine(new BalanceMachineBuild())
    {
        public override object? Query(object query)
        {
            release.Wait();
            return base.Query(query);
        }
    }
}
