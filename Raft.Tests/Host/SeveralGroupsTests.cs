using System.Net;
using System.Text.Json;
using Akka.Configuration;
using Raft.Commands;
using Raft.Host.Settings;
using Raft.Tests.Host.Http;

namespace Raft.Tests.Host;

/// <summary>Tests the configuration, HTTP API and command line of a host that serves several groups.</summary>
public sealed class SeveralGroupsTests
{
    private const string TwoGroups = """
        raft {
          server-id = n1
          group = kv
          servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:4053" } ]
          groups {
            kv {}
            locks { heartbeat-timeout = 300ms, leader-lease-timeout = 100ms }
          }
        }
        """;

    [Fact]
    public async Task Each_group_has_its_own_keys_and_the_default_group_serves_unprefixed_paths()
    {
        await using var host = await StartAsync();
        await PutAsync(host, "/kv/a%2Fb", "short");
        await PutAsync(host, "/groups/locks/kv/a%2Fb", "own");

        Assert.Equal("short", await host.Client.GetStringAsync("/kv/a%2Fb"));
        Assert.Equal("short", await host.Client.GetStringAsync("/groups/kv/kv/a%2Fb"));
        Assert.Equal("own", await host.Client.GetStringAsync("/groups/locks/kv/a%2Fb"));
        Assert.Equal("own", await host.Client.GetStringAsync("/groups/locks/kv?key=a%2Fb"));
        Assert.Equal(HttpStatusCode.NotFound, (await host.Client.GetAsync("/groups/ledger/kv/a%2Fb")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await host.Client.GetAsync("/groups/locks/health/ready")).StatusCode);
        using var status = JsonDocument.Parse(await host.Client.GetStringAsync("/status"));
        Assert.Equal(
            ["kv", "locks"], status.RootElement.GetProperty("groups").EnumerateArray().Select(static name => name.GetString()));
    }

    [Fact]
    public void Host_loads_every_configured_group_with_its_own_settings()
    {
        var node = NodeConfiguration.Create(
            ConfigurationFactory.ParseString(TwoGroups).WithFallback(NodeConfiguration.Defaults()));

        Assert.Equal(["kv", "locks"], node.Groups.Select(static group => group.Group));
        Assert.Equal([1000, 300], node.Groups.Select(static group => group.HeartbeatTimeout.TotalMilliseconds));
        Assert.Equal(
            ["/user/raft-kv", "/user/raft-kv-discovery", "/user/raft-locks", "/user/raft-locks-discovery"],
            node.System.GetStringList("akka.remote.trusted-selection-paths").Take(4));
    }

    [Fact]
    public void Default_group_must_be_one_of_the_configured_groups()
    {
        var config = ConfigurationFactory.ParseString("raft.group = ledger")
            .WithFallback(ConfigurationFactory.ParseString(TwoGroups));
        var exception = Assert.Throws<RaftConfigurationException>(
            () => NodeConfiguration.Create(config.WithFallback(NodeConfiguration.Defaults())));
        Assert.StartsWith(
            "raft.group = 'ledger': is not listed in raft.groups (kv, locks)", exception.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://h:80/groups/locks", "http://h:80/groups/locks/members/n2")]
    [InlineData("http://h:80", "http://h:80/members/n2")]
    public void Url_option_may_include_a_group_prefix(string url, string request)
    {
        var options = new ServerOptions(new Dictionary<string, string>());
        var parsed = new System.CommandLine.Command("member") { options.Urls }.Parse(["--url", url]);
        Assert.Equal(new Uri(request), new Uri(Assert.Single(options.UrlsOf(parsed)), "members/n2"));
    }

    [Fact]
    public void Offline_command_uses_the_settings_of_the_default_group()
    {
        var config = ConfigurationFactory.ParseString("""
            raft { group = locks, groups { locks { server-id = n7, storage.directory = "/nowhere" } } }
            """).WithFallback(ConfigurationFactory.ParseString(TwoGroups)).WithFallback(NodeConfiguration.Defaults());
        var missing = Assert.Throws<RaftConfigurationException>(() => StoppedServerCommand.OpenReadOnly(config));
        Assert.StartsWith(
            "raft.storage.directory = '/nowhere': server n7 of group locks has no journal",
            missing.Message, StringComparison.Ordinal);
    }

    private static Task<HttpApiFixture> StartAsync() => HttpApiFixture.StartAsync(
        HttpApiFixture.UnreplicatedHandler(),
        static settings => settings,
        others: static system =>
        [
            new ServedGroup(
                "locks",
                system.ActorOf(Props.Create(() => new FakeRaft(HttpApiFixture.UnreplicatedHandler())), "raft-locks"),
                new ChangeFeed(1 << 20)),
        ]);

    private static async Task PutAsync(HttpApiFixture host, string path, string value)
    {
        using var content = new StringContent(value);
        using var response = await host.Client.PutAsync(path, content);
        response.EnsureSuccessStatusCode();
    }
}
