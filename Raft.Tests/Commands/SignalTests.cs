using Raft.Commands;

namespace Raft.Tests.Commands;

/// <summary>Tests which commands may go on after Ctrl-C.</summary>
public sealed class SignalTests
{
    [Theory]
    [InlineData("archive restore --latest --yes")]
    [InlineData("archive close --timeline name")]
    [InlineData("archive base")]
    [InlineData("backup create file")]
    [InlineData("backup restore file --yes")]
    [InlineData("lock run name -- true")]
    [InlineData("offline inspect")]
    public void Command_that_cannot_be_cancelled_has_no_grace_period(string line) => Assert.Null(GracePeriodOf(line));

    [Theory]
    [InlineData("status --watch")]
    [InlineData("kv watch prefix")]
    [InlineData("lock show name")]
    public void Command_that_can_be_cancelled_has_time_to_end(string line) => Assert.NotNull(GracePeriodOf(line));

    [Fact]
    public async Task Command_that_blocks_has_returned_its_task_so_that_the_grace_period_can_end_it()
    {
        using var hasReturned = new ManualResetEventSlim();
        var blocking = new System.CommandLine.Command("block");
        blocking.SetAction((_, token) => Task.FromResult(hasReturned.Wait(TimeSpan.FromSeconds(20), token) ? 0 : 1));

        var running = new CommandSet("test", new Dictionary<string, string>(), blocking)
            .RunAsync(["block"], TextWriter.Null, TextWriter.Null);
        hasReturned.Set();

        Assert.Equal(0, await running);
    }

    private static TimeSpan? GracePeriodOf(string line) =>
        CommandSet.GracePeriodOf(new CommandSet("test", new Dictionary<string, string>()).Parse(line.Split(' ')));
}
