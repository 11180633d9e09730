using Microsoft.AspNetCore.Mvc.Testing;
using Raft.Hosting;
using Raft.TestKit;
using Xunit;

namespace RaftApp.Tests;

public sealed class CountersTests
{
    // Three servers with a simulated network, disks and clock, so the election takes no real time.
    [Fact]
    public void Count_survives_the_loss_of_the_leader()
    {
        var group = new RaftTestGroup(3, () => new Counters());
        group.Apply(new Increment("visits"));

        group.Kill(group.Leader);

        Assert.Equal(2, group.Apply(new Increment("visits")));
    }

    // The whole application, with one real server in a temporary directory.
    [Fact]
    public async Task Repeated_post_increments_a_counter_once()
    {
        await using var factory = new WebApplicationFactory<Program>();
        using var http = factory
            .WithWebHostBuilder(host => host.ConfigureServices(services => services.AddRaft(raft => raft.UseTemporaryServer())))
            .CreateClient();

        http.DefaultRequestHeaders.Add("Idempotency-Key", "first visit");
        using var response = await http.PostAsync("/counters/visits", content: null);
        using var repeated = await http.PostAsync("/counters/visits", content: null);

        response.EnsureSuccessStatusCode();
        Assert.Equal("1", await repeated.Content.ReadAsStringAsync());
        Assert.Equal("1", await http.GetStringAsync("/counters/visits"));
    }
}
