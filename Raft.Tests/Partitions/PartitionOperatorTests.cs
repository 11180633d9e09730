using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using PuppeteerSharp;
using Raft.Hosting;
using Raft.Partitions;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Partitions;

/// <summary>Tests the operator tools against an application with one server and two partitions.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class PartitionOperatorTests(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(2);
    private readonly HttpClient _http = new();
    private readonly ManualResetEventSlim _mayChange = new(initialState: true);
    private WebApplication _application = null!;

    private string Url => $"http://127.0.0.1:{_ports[1]}";

    [BrowserFact]
    public async Task Partition_commands_take_effect_and_appear_in_the_dashboard()
    {
        var ids = await AwaitSlotsAsync(512, 512);
        string[][] commands =
        [
            ["split", ids[0]], ["merge", ids[0], ids[1]], ["cancel"], ["use", "n1", "none"],
            ["recover", ids[0], "--yes"], ["reset", ids[0], "--yes"], ["rebuild"], ["recover-all", "--yes"],
        ];
        foreach (var command in commands)
        {
            Assert.Contains("this request is disabled", await RunAsync("readers", 1, command));
        }

        Assert.Contains("this request is disabled", await RunAsync("closed", 1));
        Assert.Contains("no partition 99", await RunAsync("raft", 1, "split", "99"));
        using var misspelt = await _http.PutAsync($"{Url}/raft/partitions/servers/n1?use=no", null);
        Assert.Equal(HttpStatusCode.BadRequest, misspelt.StatusCode);

        await RunAsync("raft", 0, "split", ids[0]);
        await AwaitSlotsAsync(256, 512, 256);
        await RunAsync("raft/groups/notes", 0, "merge", ids[0], ids[1]);
        await AwaitSlotsAsync(0, 768, 256);

        // No server is available for the new partition, so this split stays pending.
        await RunAsync("raft", 0, "use", "n1", "none");
        Assert.Contains("\"slots\": 384", await RunAsync("raft", 0, "split", ids[1]));
        await RunAsync("raft", 0, "cancel");
        await AwaitSlotsAsync(0, 768, 256, 0);
        Assert.Matches(@"(?s)retire.* 768 .* none +3 ", await RunAsync("readers", 0));

        var timeoutMilliseconds = (int)WaitTimeout.TotalMilliseconds;
        await using var browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = BrowserFactAttribute.Browser,
            Args = ["--no-sandbox", "--disable-gpu"],
            Timeout = timeoutMilliseconds,
        });
        await using var page = await browser.NewPageAsync();
        page.DefaultTimeout = timeoutMilliseconds;
        await page.GoToAsync($"{Url}/readers");
        await page.WaitForFunctionAsync(
            @"() => /retire.*768\s+n1.*n1\s+up\s+none/s.test(document.body.innerText)",
            new WaitForFunctionOptions { Timeout = timeoutMilliseconds, PollingInterval = 100 });
    }

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Restarted_server_is_not_ready_until_its_replicas_have_caught_up()
    {
        var client = _application.Services.GetRequiredService<PartitionClient>();
        await client.ForSlot(0).ApplyAsync(new Note("any"), WaitTimeout);
        var blockedPartition = (await client.GetMapAsync()).Owners[0];
        await DisposeAsync();
        _mayChange.Reset();
        await InitializeAsync();

        var first = await AwaitAsync(
            "raft/health/ready",
            response => (bool?)response["ready"] == true
                || $"{response["reason"]}".EndsWith($"caught up yet: {blockedPartition}", StringComparison.Ordinal));
        Assert.False((bool)first["ready"]!);
        var checks = await _application.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Unhealthy, checks.Entries["raft-notes-ready"].Status);

        _mayChange.Set();
        await AwaitAsync("raft/health/ready", static response => (bool?)response["ready"] == true);
    }

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Partition_stopped_by_a_poison_command_is_reported_and_resumes_after_a_skip()
    {
        var client = _application.Services.GetRequiredService<PartitionClient>();
        await client.ForSlot(1).ApplyAsync(new Note("before"), WaitTimeout);
        var id = (await client.GetMapAsync()).Owners[0];
        var partition = $"raft/groups/notes.p{id}";

        await Assert.ThrowsAsync<RaftRequestException>(
            () => client.ForSlot(0).ApplyAsync(new Note(Notebook.PoisonKey), WaitTimeout));

        await AwaitAsync("raft/health", health => $"{health["replication"]}".Contains($"groups/notes.p{id}/status"));
        await AwaitAsync("raft/partitions", static status => status.ToJsonString().Contains("this note is poison"));
        Assert.Matches($"Partition {id}, on n1: .*this note is poison", await RunAsync("raft", 0));
        var failure = (await AwaitAsync($"{partition}/status", static status => status["stateMachineFailure"] is not null))
            ["stateMachineFailure"]!;
        await AwaitAsync($"{partition}/health", static health => $"{health["ready"]}".Contains("this note is poison"));
        await AwaitAsync($"{partition}/dashboard", static page => $"{page["notServing"]}".Contains("this note is poison"));

        var (code, _, error) = await HostCommands.RunAsync(
            ["replica", "skip", $"{failure["index"]}", $"{failure["term"]}", "--url", $"{Url}/{partition}"]);

        Assert.Equal((0, string.Empty), (code, error));
        await AwaitAsync("raft/health", static health => $"{health["replication"]}" == "ok");
        Assert.Equal(1, (await client.ForSlot(1).ApplyAsync(new Note("after"), WaitTimeout)).Result);
    }

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Lost_partition_is_reset_only_with_yes_and_a_lost_map_is_rebuilt()
    {
        var ids = await AwaitSlotsAsync(512, 512);
        Assert.Contains("n1 leads it", await RunAsync("raft", 1, "reset", ids[0], "--yes"));
        Assert.Contains("this map is in use", await RunAsync("raft", 1, "rebuild"));
        await RestartWithoutAsync($"notes.p{ids[0]}");

        Assert.Contains("reset the partition", await RunAsync("raft", 1, "recover", ids[0], "--yes"));
        Assert.Matches("(?s)\"slots\": 512.*nothing was changed", await RunAsync("raft", 1, "reset", ids[0]));
        Assert.Contains("\"newPartition\": 3", await RunAsync("raft", 0, "reset", ids[0], "--yes"));
        await AwaitAsync("raft/health/ready", static response => (bool?)response["ready"] == true);
        await AwaitSlotsAsync(512, 512);
        await RestartWithoutAsync("notes");
        await AwaitAsync("raft/health/ready", static response => $"{response["reason"]}".Contains("partition rebuild"));
        await AwaitAsync("raft/partitions", static status => status.ToJsonString().Contains("replicas of a lost map"));

        // The directory of the partition that was reset is still there.
        Assert.Contains($"do not respond: {ids[0]}; the others hold all but 0", await RunAsync("raft", 1, "rebuild"));
        await RunAsync("raft", 0, "rebuild", "--force");
        Assert.Equal([ids[1], "3"], await AwaitSlotsAsync(512, 512));

        async Task RestartWithoutAsync(string group)
        {
            await DisposeAsync();
            Directory.Delete(_directory[group], recursive: true);
            await InitializeAsync();
        }
    }

    [Fact]
    public async Task Unsuitable_requests_to_a_partition_are_refused()
    {
        (string Method, string Path, int Status, string Reason)[] refusals =
        [
            ("DELETE", "raft/groups/notes.p1/members/n1", 409, "placed automatically"),
            ("POST", "raft/groups/notes.p1/members/n1/promote", 409, "placed automatically"),
            ("POST", "raft/groups/notes.p1/locks/a", 404, "no lock group"),
            ("GET", "raft/groups/notes.p99/status", 404, "n1 has no replica of"),
            ("GET", "raft/groups/other.p1/status", 404, "no server of group"),
            ("GET", "closed/groups/notes.p1/status", 403, "this request is disabled"),
        ];
        await AwaitAsync("raft/health/ready", static response => (bool?)response["ready"] == true);

        foreach (var (method, path, status, reason) in refusals)
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), $"{Url}/{path}");
            using var response = await _http.SendAsync(request);

            Assert.Contains(reason, await response.Content.ReadAsStringAsync());
            Assert.Equal((path, status), (path, (int)response.StatusCode));
        }
    }

    public async Task InitializeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Raft:ServerId"] = "n1",
            ["Raft:Servers"] = $"n1@127.0.0.1:{_ports[0]}",
            ["Raft:Storage:Directory"] = _directory.Path,
            ["Raft:Partitions:Interval"] = "200ms",
            ["Raft:Partitions:SlotsPerMove"] = "256",
            ["Raft:Partitions:RetireAfter"] = "1h",
        });
        builder.Services.AddRaft(
            raft => raft.AddPartitionedGroup("notes", 2, () => new Notebook(_mayChange.Wait), Notebook.Types));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        _application = builder.Build();
        _application.Urls.Add(Url);
        _application.MapRaft(operate: "all");
        _application.MapRaft("/readers", read: "all");
        _application.MapRaft("/closed");
        await _application.StartAsync();
    }

    public async Task DisposeAsync()
    {
        _mayChange.Set();
        await _application.StopAsync();
        await _application.DisposeAsync();
    }

    public void Dispose()
    {
        _mayChange.Dispose();
        _http.Dispose();
        _directory.Dispose();
    }

    private async Task<string> RunAsync(string path, int exitCode, params string[] arguments)
    {
        var (code, text, error) = await HostCommands.RunAsync(["partition", .. arguments, "--url", $"{Url}/{path}"]);
        output.WriteLine(text + error);
        Assert.Equal(exitCode, code);
        return text + error;
    }

    /// <summary>
    /// Waits until no split or merge is in progress and the partitions own the given numbers of key slots, and returns the
    /// partitions' ids.
    /// </summary>
    private async Task<string[]> AwaitSlotsAsync(params int[] slots)
    {
        var status = await AwaitAsync("readers/partitions", response => (bool?)response["isReshaping"] == false
            && !response.ToJsonString().Contains("\"bootstrap", StringComparison.Ordinal)
            && response["partitions"]!.AsArray().Select(static partition => (int)partition!["slots"]!).SequenceEqual(slots));
        return [.. status["partitions"]!.AsArray().Select(static partition => partition!["id"]!.ToString())];
    }

    private Task<JsonNode> AwaitAsync(string path, Func<JsonNode, bool> condition) => Poll.ReadUntilAsync(
        async () =>
        {
            using var response = await _http.GetAsync($"{Url}/{path}");
            return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        },
        condition);
}
