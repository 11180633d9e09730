using System.Net;
using System.Text.Json;
using Akka.Configuration;
using Raft.Actors.Settings;
using Raft.Actors.Watching;
using Raft.Host.CommandLine;
using Raft.Host.Hosting;
using Raft.Host.Http;

namespace Raft.Tests.Host;

/// <summary>Tests the configuration, HTTP API and command line of a host that serves several groups.</summary>
public sealed class SeveralGroupsTests
{
    private const string Two = """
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
    public async Task Each_group_has_keys_of_its_own_and_the_first_one_the_short_paths()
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
    public void A_host_takes_all_groups_of_its_configuration()
    {
        var node = NodeConfiguration.Create(ConfigurationFactory.ParseString(Two).WithFallback(NodeConfiguration.Defaults()));

        Assert.Equal(["kv", "locks"], node.Groups.Select(static group => group.Group));
        Assert.Equal([1000, 300], node.Groups.Select(static group => group.HeartbeatTimeout.TotalMilliseconds));
        Assert.Equal(
            ["/user/raft-kv", "/user/raft-kv-discovery", "/user/raft-locks", "/user/raft-locks-discovery"],
            node.System.GetStringList("akka.remote.trusted-selection-paths").Take(4));
    }

    [Fact]
    public void A_host_must_know_which_group_has_the_short_paths()
    {
        var config = ConfigurationFactory.ParseString("raft.group = ledger").WithFallback(ConfigurationFactory.ParseString(Two));
        var wrong = Assert.Throws<RaftConfigurationException>(
            () => NodeConfiguration.Create(config.WithFallback(NodeConfiguration.Defaults())));
        Assert.StartsWith("raft.group = 'ledger': is not listed in raft.groups (kv, locks)", wrong.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://h:80/groups/locks", "http://h:80/groups/locks/members/n2")]
    [InlineData("http://h:80", "http://h:80/members/n2")]
    public void The_url_of_a_command_may_name_a_group(string url, string request)
    {
        var options = new ServerOptions(new Dictionary<string, string>());
        var parsed = new System.CommandLine.Command("member") { options.Urls }.Parse(["--url", url]);
        Assert.Equal(new Uri(request), new Uri(Assert.Single(options.UrlsOf(parsed)), "members/n2"));
    }

    [Fact]
    public void A_command_for_a_stopped_server_means_the_main_group_with_its_own_settings()
    {
        var config = ConfigurationFactory.ParseString("""
            raft { group = locks, groups { locks { server-id = n7, storage.directory = "/nowhere" } } }
            """).WithFallback(ConfigurationFactory.ParseString(Two)).WithFallback(NodeConfiguration.Defaults());
        var missing = Assert.Throws<RaftConfigurationException>(() => StoppedServerCommand.OpenReadOnly(config));
        Assert.StartsWith(
            "raft.storage.directory = '/nowhere': server n7 of group locks has no journal",
            missing.Message, StringComparison.Ordinal);
    }

    private static Task<HttpFrontFixture> StartAsync() => HttpFrontFixture.StartAsync(
        HttpFrontFixture.StateMachineAlone(),
        static settings => settings,
        others: static system =>
        [
            new ServedGroup(
                "locks",
                system.ActorOf(Props.Create(() => new FakeRaft(HttpFrontFixture.StateMachineAlone())), "raft-locks"),
                new ChangeFeed(1 << 20)),
        ]);

    private static async Task PutAsync(HttpFrontFixture host, string path, string value)
    {
        using var content = new StringContent(value);
        using var answer = await host.Client.PutAsync(path, content);
        answer.EnsureSuccessStatusCode();
    }
}
