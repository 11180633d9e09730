using System.Net;
using System.Text.Json;
using Akka.Actor.Dsl;
using Akka.Configuration;
using Raft.AspNetCore.Endpoints;
using Raft.Host.Http;
using Raft.Host.Settings;
using Raft.Tests.Host.Http;

namespace Raft.Tests.AspNetCore.Endpoints;

/// <summary>Tests the data that <see cref="DashboardEndpoints"/> provides to the dashboard page.</summary>
public sealed class HttpDashboardTests
{
    private static readonly Config Config = ConfigurationFactory.ParseString("raft.storage.directory = \"/\"")
        .WithFallback(RaftSettings.DefaultConfig());

    [Theory]
    [InlineData("n1 n2", false)]
    [InlineData("n2 n3", true)]
    public async Task Dashboard_reports_whether_the_server_was_removed(string members, bool wasRemoved)
    {
        var dashboard = await GetDashboardAsync(members);
        Assert.Equal(wasRemoved, dashboard.GetProperty("wasRemoved").GetBoolean());
    }

    [Fact]
    public void Member_is_linked_when_its_HTTP_address_is_configured_or_can_be_inferred()
    {
        var settings = new HttpApiSettings { Endpoint = new HttpEndpoint(null, 8080) };
        var group = Group("n1 n2 n3 n3b");

        // Two servers on the same machine cannot share the HTTP port, so their links cannot be inferred.
        Assert.Equal("http://n1:8080/ http://n2:8080/ none none", Pages());
        settings = settings with { HttpAddresses = settings.HttpAddresses.Add("n3", new Uri("http://three:81/")) };
        Assert.Equal("http://n1:8080/ http://n2:8080/ http://three:81/ none", Pages());
        settings = settings with { Endpoint = new HttpEndpoint(IPAddress.Loopback, 8080) };
        Assert.Equal("none none http://three:81/ none", Pages());

        string Pages() => string.Join(
            ' ', group.Servers.Select(server => DashboardLinks.UrlOf(server, group, settings)?.ToString() ?? "none"));
    }

    /// <summary>
    /// Creates a configuration in which each member runs on the host of the same name, except that n3b shares the host of n3.
    /// </summary>
    private static Configuration Group(string members) => new([.. members.Split(' ').Select(static id =>
        new Server(new ServerId(id), $"akka.tcp://raft@{id[..2]}:{4053 + id.Length}"))]);

    private static async Task<JsonElement> GetDashboardAsync(string members)
    {
        var status = HttpApiFixture.Status with { Configuration = Group(members), LeaderAddress = null };
        var responded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var host = await HttpApiFixture.StartAsync(
            static _ => null, static settings => settings, config: Config,
            others: system => [new("other", system.ActorOf(actor => actor.Receive<GetStatus>(Respond)), Feed: null)]);
        await responded.Task.WaitAsync(TimeSpan.FromMinutes(1));
        using var response = await host.Client.GetAsync(new Uri("/groups/other/dashboard", UriKind.Relative));
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        using var json = JsonDocument.Parse(await response.Content.ReadAsStringAsync());
        return json.RootElement.Clone();

        void Respond(GetStatus request, IActorContext context)
        {
            context.Sender.Tell(status);
            responded.TrySetResult();
        }
    }
}
