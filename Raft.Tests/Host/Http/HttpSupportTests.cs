using Akka.Configuration;
using Raft.Host.Http;

namespace Raft.Tests.Host.Http;

/// <summary>Tests the diagnostics that <see cref="SupportEndpoints"/> exposes about a process.</summary>
public sealed class HttpSupportTests
{
    [Fact]
    public async Task Settings_endpoint_shows_complete_values_and_redacts_secrets()
    {
        await using var host = await HttpApiFixture.StartAsync(
            HttpApiFixture.UnreplicatedHandler(),
            static settings => settings,
            config: ConfigurationFactory.ParseString(
                """
                raft.servers = [
                  { id = n1, password = hunter2 },
                  { id = n2 }
                ]
                raft.types = []
                raft.token = hunter2
                host.groups = [a, "b c"]
                akka.remote.log-received-messages = off
                """));

        var lines = (await host.Client.GetStringAsync("/settings")).Split('\n');
        Assert.Contains("raft.servers = [{ id = n1, password = (hidden) }, { id = n2 }]", lines);
        Assert.Contains("raft.types = []", lines);
        Assert.Contains("raft.token = (hidden)", lines);
        Assert.Contains("host.groups = [a, \"b c\"]", lines);
        Assert.DoesNotContain(lines, static line => line.Contains("unknown", StringComparison.Ordinal));
    }
}
