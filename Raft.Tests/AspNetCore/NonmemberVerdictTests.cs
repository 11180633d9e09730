using Microsoft.AspNetCore.Builder;
using Raft.Hosting;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AspNetCore;

public sealed class NonmemberVerdictTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Verdict_of_a_process_that_is_no_member_says_so()
    {
        using var directory = new TemporaryDirectory();
        var ports = HostGroup.FreePorts(2);
        await using var member = await StartAsync("ServerId=n1");
        await using var waiting = await StartAsync("ServerId=n2", $"Address=127.0.0.1:{ports[1]}");
        await using var client = await StartAsync("ClientOnly=true", "Address=127.0.0.1:0");

        await Poll.UntilPassedAsync(async () => Assert.Contains(
            "has not been added yet", $"{(await waiting.GetAsync("/raft/cluster")).Body["verdict"]}", StringComparison.Ordinal));
        Assert.Contains("only a client", $"{(await client.GetAsync("/raft/cluster")).Body}", StringComparison.Ordinal);

        async Task<WebApplication> StartAsync(params string[] settings)
        {
            var builder = TestApplication.CreateBuilder(
                "Development", [$"Servers:n1=127.0.0.1:{ports[0]}", $"Storage:Directory={directory.Path}", .. settings]);
            builder.Services.AddRaft(static raft => raft.AddGroup<Shelf>("shelf"));
            var app = builder.Build();
            app.MapRaft();
            await app.StartAsync();
            return app;
        }
    }
}
