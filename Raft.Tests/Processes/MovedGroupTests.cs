namespace Raft.Tests.Processes;

/// <summary>
/// Tests a group whose servers all restart at new addresses, as when an orchestrator assigns other ports or the network
/// changes.
/// </summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class MovedGroupTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Servers_that_all_moved_find_each_other_at_the_addresses_in_their_settings()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        Assert.Equal(KnownOutcome.Done, (await group.Hosts[0].Client.PutAsync("key", "kept")).Outcome);
        await Task.WhenAll(group.Hosts.Select(static host => host.TerminateAsync()));

        // The log still holds the old addresses, on which no server listens any more.
        var ports = HostGroup.FreePorts(3);
        var servers = string.Join(", ", group.Hosts.Select(
            (host, index) => $$"""{ id = {{host.Id}}, address = "akka.tcp://raft@127.0.0.1:{{ports[index]}}" }"""));
        for (var i = 0; i < ports.Length; i++)
        {
            var host = group.Hosts[i];
            host.Reconfigure(HostGroup.Configuration(i + 1, $"[{servers}]", host.Options.Http.ToString().TrimEnd('/')));
            host.Start();
        }

        await group.LeaderAsync();
        Assert.Equal("kept", (await group.Hosts[1].Client.GetAsync("key")).Text);
        await group.EventuallyAsync(async () =>
        {
            var members = await group.Hosts[0].Client.AdministerAsync(HttpMethod.Get, "/members");
            Assert.All(ports, port => Assert.Contains($":{port}", members.Text, StringComparison.Ordinal));
        });
    }
}
