using Raft.Tests.Infrastructure;

namespace Raft.Tests.Groups;

/// <summary>Tests leadership transfers while writers on other threads keep sending commands.</summary>
public sealed class TransferUnderLoadTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    [Fact]
    public async Task Every_command_that_was_taken_is_answered_across_transfers()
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

        var inquiries = await load.StopAsync();
        Assert.Contains(inquiries, static inquiry => inquiry.Outcome == Outcome.Done);
        Assert.DoesNotContain(inquiries, static inquiry => inquiry.Outcome == Outcome.Unknown);
        await EveryAnswerIsTrue(inquiries);
    }
}
