using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Replication;

public sealed class ReplicationTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    [Fact]
    public async Task Single_voter_elects_itself_and_commits()
    {
        StartGroup(1);
        var leader = await Leader();
        var applied = await Apply(leader, "a");
        Assert.Equal("applied a", Text(applied.Result));
        await AwaitAllApplied("a");
    }

    [Fact]
    public async Task Every_server_applies_commands_in_the_same_order()
    {
        StartGroup(3);
        var leader = await Leader();
        var commands = Enumerable.Range(0, 2000).Select(static number => $"c{number}").ToArray();
        var responses = await Task.WhenAll(commands.Select(command => Apply(leader, command)));
        Assert.Equal(
            responses.Select(static response => response.Index).Order(), responses.Select(static response => response.Index));
        await AwaitAllApplied(commands);
    }
}
