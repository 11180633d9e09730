namespace Raft.Tests.Processes;

[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class FastFailoverTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Killed_leader_is_replaced_without_an_election_timeout()
    {
        using var group = new HostGroup(output, size: 3);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        await group.ConvergedAsync((await leader.Client.PutAsync("key", "value")).Index);
        var followers = group.Hosts.Where(host => host != leader).ToArray();

        leader.Kill();

        await group.LeaderAsync(followers);
        Assert.Contains(followers, static host =>
            host.Output.Contains("failed to reconnect to leader", StringComparison.Ordinal));
    }
}
