using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PuppeteerSharp;
using Raft.Hosting;
using Raft.Partitions;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Partitions;

/// <summary>Tests a partition's endpoints on the one server of four that has no replica of it.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class PartitionForwardingTests : IAsyncLifetime, IDisposable
{
    private const int Servers = 4;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(2 * Servers);
    private readonly HttpClient _http = new();
    private readonly Dictionary<string, WebApplication> _applications = [];
    private string[] _replicas = [];
    private string _outsider = null!;

    private PartitionClient Client => _applications[_outsider].Services.GetRequiredService<PartitionClient>();

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Server_without_a_replica_forwards_leader_requests_and_names_the_replicas_for_the_others()
    {
        Assert.Matches(@"notes\.p1: n\d is the leader", await RunAsync("status"));
        var members = await AwaitAsync(_outsider, "members", static _ => true);
        Assert.Equal(_replicas.Order(), members["servers"]!.AsArray().Select(static server => $"{server!["id"]}").Order());
        Assert.Contains("agrees", await RunAsync("replica", "verify"));
        var leader = $"{(await AwaitAsync(_outsider, "dashboard", static page => page["leader"] is not null))["leader"]}";
        var target = _replicas.First(replica => replica != leader);
        Assert.Contains(target, await RunAsync("member", "transfer", target));

        var remedy = $"{_outsider} has no replica of 'notes.p1'; send it to one of {string.Join(", ", _replicas)}";
        await AssertRefusedAsync(HttpMethod.Get, "status", HttpStatusCode.NotFound, remedy);
        await AssertRefusedAsync(HttpMethod.Get, "health", HttpStatusCode.NotFound, remedy);
        await AssertRefusedAsync(HttpMethod.Get, "health/live", HttpStatusCode.NotFound, "this server has no replica");
        await AssertRefusedAsync(HttpMethod.Get, "health/ready", HttpStatusCode.NotFound, "this server has no replica");
        await AssertRefusedAsync(HttpMethod.Post, "snapshots", HttpStatusCode.NotFound, remedy);
        await AssertRefusedAsync(HttpMethod.Delete, $"members/{target}", HttpStatusCode.Conflict, "placed automatically");
        await AssertRefusedAsync(HttpMethod.Get, "partitions", HttpStatusCode.NotFound, "'notes.p1' is not partitioned");

        await _applications[target].StopAsync();
        await AwaitAsync(_outsider, "dashboard", page => page["leader"] is { } next && $"{next}" != target);
    }

    [Fact]
    public async Task Poison_command_is_skipped_through_a_server_without_a_replica()
    {
        await Assert.ThrowsAsync<RaftRequestException>(
            () => Client.ForSlot(0).ApplyAsync(new Note(Notebook.PoisonKey), TimeSpan.FromSeconds(5)));
        JsonNode failure = null!;
        foreach (var replica in _replicas)
        {
            failure = (await AwaitAsync(replica, "status", static status => status["stateMachineFailure"] is not null))
                ["stateMachineFailure"]!;
        }

        await AwaitAsync(
            _outsider, "dashboard", static page => page["leader"] is not null && $"{page["notServing"]}".Contains("poison"));
        await RunAsync("replica", "skip", $"{failure["index"]}", $"{failure["term"]}");

        await Client.ForSlot(1).ApplyAsync(new Note("after"), WaitTimeout);
    }

    [BrowserFact]
    public async Task Dashboard_of_a_partition_shows_only_the_buttons_that_work()
    {
        var timeout = (int)WaitTimeout.TotalMilliseconds;
        await using var browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = BrowserFactAttribute.Browser,
            Args = ["--no-sandbox", "--disable-gpu"],
            Timeout = timeout,
        });
        await using var page = await browser.NewPageAsync();

        Assert.Equal("Add a member,Demote,Make leader,Remove,Take a snapshot", await ButtonsAsync(_outsider, "notes"));
        Assert.Equal("Make leader,Take a snapshot", await ButtonsAsync(_replicas[0], "notes.p1"));
        Assert.Equal("Make leader", await ButtonsAsync(_outsider, "notes.p1"));

        async Task<string> ButtonsAsync(string server, string group)
        {
            await page.GoToAsync($"{UrlOf(server)}/raft/?group={group}");
            await page.WaitForFunctionAsync(
                "() => document.body.innerText.includes('Make leader')",
                new WaitForFunctionOptions { Timeout = timeout, PollingInterval = 100 });
            return await page.EvaluateExpressionAsync<string>(
                "[...new Set([...document.querySelectorAll('main button')].filter(button => button.offsetParent)"
                + ".map(button => button.textContent))].sort().join()");
        }
    }

    public async Task InitializeAsync()
    {
        for (var server = 0; server < Servers; server++)
        {
            var builder = WebApplication.CreateSlimBuilder();
            builder.Logging.ClearProviders();
            builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
            {
                ["Raft:ServerId"] = $"n{server}",
                ["Raft:Servers"] = string.Join(',', _ports[..Servers].Select(static (port, id) => $"n{id}@127.0.0.1:{port}")),
                ["Raft:Storage:Directory"] = _directory.Path,
                ["Raft:Partitions:Interval"] = "200ms",
            });
            builder.Services.AddRaft(
                static raft => raft.AddPartitionedGroup("notes", 1, static () => new Notebook(), Notebook.Types));
            builder.Services.AddAuthorizationBuilder()
                .AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
            var application = _applications[$"n{server}"] = builder.Build();
            application.Urls.Add(UrlOf($"n{server}"));
            application.MapRaft(operate: "all");
        }

        await Task.WhenAll(_applications.Values.Select(static application => Task.Run(() => application.StartAsync())));
        var client = _applications["n0"].Services.GetRequiredService<PartitionClient>();
        await client.ForSlot(1).ApplyAsync(new Note("first"), WaitTimeout);
        _replicas = [.. (await client.GetMapAsync()).Partitions.Single().Replicas];
        _outsider = _applications.Keys.Except(_replicas).Single();
        foreach (var replica in _replicas)
        {
            await AwaitAsync(replica, "health/ready", static _ => true);
        }
    }

    public Task DisposeAsync() => Task.WhenAll(_applications.Values.Select(static async application =>
    {
        await application.StopAsync();
        await application.DisposeAsync();
    }));

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }

    private string UrlOf(string server) => $"http://127.0.0.1:{_ports[Servers + (server[1] - '0')]}";

    private string PartitionUrlOf(string server) => $"{UrlOf(server)}/raft/groups/notes.p1";

    private async Task<string> RunAsync(params string[] arguments)
    {
        var (code, text, error) = await HostCommands.RunAsync([.. arguments, "--url", PartitionUrlOf(_outsider)]);
        Assert.True(code == 0, text + error);
        return text;
    }

    private async Task AssertRefusedAsync(HttpMethod method, string path, HttpStatusCode status, string reason)
    {
        using var request = new HttpRequestMessage(method, $"{PartitionUrlOf(_outsider)}/{path}");
        using var response = await _http.SendAsync(request);
        Assert.Contains(reason, $"{JsonNode.Parse(await response.Content.ReadAsStringAsync())!["error"]}");
        Assert.Equal(status, response.StatusCode);
    }

    private async Task<JsonNode> AwaitAsync(string server, string path, Func<JsonNode, bool> condition)
    {
        return (await Poll.ReadUntilAsync(GetAsync, response => response.IsSuccess && condition(response.Body))).Body;

        async Task<(bool IsSuccess, JsonNode Body)> GetAsync()
        {
            using var response = await _http.GetAsync($"{PartitionUrlOf(server)}/{path}");
            return (response.IsSuccessStatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!);
        }
    }
}
