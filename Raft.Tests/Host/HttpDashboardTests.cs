using System.Net;
using System.Text.Json;
using Akka.Actor.Dsl;
using Akka.Configuration;
using Raft.Actors.Settings;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.Host.Hosting;
using Raft.Host.Http;

namespace Raft.Tests.Host;

/// <summary>Tests the data that <see cref="DashboardEndpoints"/> provides to the dashboard page.</summary>
public sealed class HttpDashboardTests
{
    private static readonly Config Config = ConfigurationFactory.ParseString("raft.storage.directory = \"/\"")
        .WithFallback(RaftSettings.DefaultConfig());

    [Theory]
    [InlineData("n1 n2", false)]
    [InlineData("n2 n3", true)]
    public async Task A_server_knows_that_it_was_removed(string members, bool wasRemoved)
    {
        var dashboard = await ShowAsync(members);
        Assert.Equal(wasRemoved, dashboard.GetProperty("wasRemoved").GetBoolean());
    }

    [Fact]
    public void Each_member_has_a_link_to_its_own_page()
    {
        var settings = new HttpFrontSettings { Endpoint = new HttpEndpoint(null, 8080) };
        var group = Group("n1 n2 n3 n3b");

        // Two servers on the same machine cannot share the HTTP port, so their links cannot be inferred.
        Assert.Equal("http://n1:8080/ http://n2:8080/ none none", Pages());
        settings = settings with { HttpAddresses = settings.HttpAddresses.Add("n3", new Uri("http://three:81/")) };
        Assert.Equal("http://n1:8080/ http://n2:8080/ http://three:81/ none", Pages());
        settings = settings with { Endpoint = new HttpEndpoint(IPAddress.Loopback, 8080) };
        Assert.Equal("none none http://three:81/ none", Pages());

        string Pages() => string.Join(
            ' ', group.Servers.Select(server => ServerPages.PageOf(server, group, settings)?.ToString() ?? "none"));
    }

    /// <summary>
    /// Creates a configuration in which each member runs on the host of the same name, except that n3b shares the host of n3.
    /// </summary>
    private static Configuration Group(string members) => new([.. members.Split(' ').Select(static id =>
        new Server(new ServerId(id), $"akka.tcp://raft@{id[..2]}:{4053 + id.Length}"))]);

    private static async Task<JsonElement> ShowAsync(string members)
    {
        var history = GroupHistory.Empty with { Own = HttpFrontFixture.Status with { Configuration = Group(members) } };
        await using var host = await HttpFrontFixture.StartAsync(
            static _ => null, static settings => settings, config: Config, others: system =>
            [
                new ServedGroup("other", ActorRefs.Nobody, Feed: null)
                {
                    History = system.ActorOf(actor => actor.Receive<GetHistory>((_, context) => context.Sender.Tell(history))),
                },
            ]);
        using var answer = await host.Client.GetAsync(new Uri("/groups/other/dashboard", UriKind.Relative));
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        using var json = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
        return json.RootElement.Clone();
    }
}
