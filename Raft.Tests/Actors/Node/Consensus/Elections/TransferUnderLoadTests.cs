using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

/// <summary>Tests leadership transfers while writers on other threads keep sending commands.</summary>
public sealed class TransferUnderLoadTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    [Fact]
    public async Task Every_admitted_command_has_a_known_outcome_across_leadership_transfers()
    {
        StartGroup(3);
        var load = StartLoad();
        await Leader();
        for (var time = 0; time < 3; time++)
        {
            // Wait for progress first: a transfer takes a millisecond, so all three could finish while the writers are
            // paused.
            var before = load.Acknowledged;
            await Eventually(() =>
            {
                Assert.True(load.Acknowledged >= before + 10);
                return Task.CompletedTask;
            });
            await Eventually(async () =>
                Assert.IsType<LeadershipTransferred>(await Ask<object>(await Leader(), new TransferLeadership())));
        }

        var requests = await load.StopAsync();
        Assert.Contains(requests, static request => request.Outcome == RaftOutcome.Done);
        Assert.DoesNotContain(requests, static request => request.Outcome == RaftOutcome.Unknown);
        await AssertResponsesMatchState(requests);
    }
}
