using Xunit;
using Xunit.Abstractions;

namespace Raft.Tests.Processes;

/// <summary>A whole group that comes back elsewhere: an orchestrator has given out other ports, or a network has moved.</summary>
[Collection(ProcessGroup.StartingLane)]
[Trait("Category", ProcessGroup.Category)]
public sealed class MovedGroupTests(ITestOutputHelper output)
{
    [Fact]
    public async Task All_servers_find_one_another_at_the_addresses_of_their_settings()
    {
        using var cluster = new HostCluster(output);
        await cluster.StartAsync();
        Assert.Equal(Known.Done, (await cluster.Hosts[0].Client.PutAsync("key", "kept")).Outcome);
        await Task.WhenAll(cluster.Hosts.Select(static host => host.TerminateAsync()));

        // The log names the old addresses, where nobody is any more.
        var ports = HostCluster.FreePorts(3);
        var servers = string.Join(", ", cluster.Hosts.Select(
            (host, index) => $$"""{ id = {{host.Id}}, address = "akka.tcp://raft@127.0.0.1:{{ports[index]}}" }"""));
        for (var i = 0; i < ports.Length; i++)
        {
            var host = cluster.Hosts[i];
            host.Reconfigure(HostCluster.Configuration(i + 1, $"[{servers}]", host.Options.Http.ToString().TrimEnd('/')));
            host.Start();
        }

        await cluster.LeaderAsync();
        Assert.Equal("kept", (await cluster.Hosts[1].Client.GetAsync("key")).Text);
        await cluster.EventuallyAsync(async () =>
        {
            var members = await cluster.Hosts[0].Client.AdministerAsync(HttpMethod.Get, "/members");
            Assert.All(ports, port => Assert.Contains($":{port}", members.Text, StringComparison.Ordinal));
        });
    }
}
