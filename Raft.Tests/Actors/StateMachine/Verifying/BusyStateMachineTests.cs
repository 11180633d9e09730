using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Verifying;

[Trait("Category", LongTest.Category)]
public sealed class BusyStateMachineTests(ITestOutputHelper output) : IntegrityTest(output, TestTime.Real)
{
    [Fact]
    public async Task Backlog_of_slow_commands_is_reported_with_its_duration_and_without_the_advice_to_restart()
    {
        Integrity = Integrity with { CheckInterval = TimeSpan.FromHours(1) };
        StartGroup(1);
        var first = await Leader();
        for (var command = 0; command < 200; command++)
        {
            await Apply(first, "pay");
        }

        // A restart commits them all at once.
        using var isFast = new ManualResetEventSlim(initialState: false, spinCount: 0);
        BuildOf(first.Id).BeforeApply = () => isFast.Wait(TimeSpan.FromMilliseconds(200));
        await Deploy(fee: 0, isGraceful: false, first.Id);
        var server = Servers.Single();
        await AwaitStatus(server, static status => status.CommitIndex > 200);

        var busy = await AwaitStatus(
            server, static status => status.NotServing?.StartsWith("its state machine", StringComparison.Ordinal) == true);
        isFast.Set();

        Assert.Matches(@"is busy with [1-9]\d* more entries, for about [1-9]\d* s\. Wait", busy.NotServing);
        await AwaitStatus(server, static status => status.NotServing is null && status.LastApplied == status.CommitIndex);
    }
}
