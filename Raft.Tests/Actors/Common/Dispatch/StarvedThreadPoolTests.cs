using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Common.Dispatch;

/// <summary>
/// Tests that application code that blocks the .NET thread pool causes no election when the node and the scheduler have
/// dedicated threads.
/// </summary>
[Collection(NonParallelTests.Name)]
[Trait("Category", LongTest.Category)]
public sealed class StarvedThreadPoolTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    [Fact]
    public async Task Thread_pool_starvation_causes_no_election()
    {
        StartGroup(3);
        var leader = await LeaderAmong([.. Servers]);
        await Apply(leader, "before");
        var before = await StatusOf(leader);

        using (var blocked = new BlockedPool())
        {
            blocked.BlockFor(TimeSpan.FromSeconds(4));
        }

        var after = await StatusOf(leader);
        Assert.Equal((before.LeaderId, before.Term), (after.LeaderId, after.Term));
        await Apply(leader, "after");
    }
}
