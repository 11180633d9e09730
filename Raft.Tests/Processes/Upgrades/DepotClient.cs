using System.Text.Json;
using System.Text.Json.Nodes;
using DepotSample;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Sends requests, such as <c>GET /orders</c>, to one process of test/Applications/depot.</summary>
internal sealed class DepotClient(Uri address) : IDisposable
{
    public static readonly string[] Groups = ["orders", "ledger", "copy", "collections", "locks", "entities"];

    private readonly HostClient _client = new("depot", address, networkNamespace: null, TimeSpan.FromMinutes(2));

    public DepotClient(HostProcess host)
        : this(host.Options.Http)
    {
    }

    /// <summary>The option that points <c>raftctl</c> at this process.</summary>
    public string Url => $"--url={new Uri(address, "/raft")}";

    /// <summary>Returns the variables with which a process is a server of a group of processes.</summary>
    public static ImmutableDictionary<string, string> EnvironmentOf(HostGroup group, HostProcess host) =>
        host.Options.Environment.SetItems(new Dictionary<string, string>
        {
            ["ASPNETCORE_URLS"] = host.Options.Http.ToString(),
            ["RAFT_URL"] = new Uri(host.Options.Http, "/raft").ToString(),
            ["Logging__LogLevel__Microsoft"] = "Warning",
            ["Raft__ServerId"] = host.Id,
            ["Raft__Servers"] = string.Join(',', group.Hosts.Select(member => $"{member.Id}@{group.AddressOf(member)}")),
            ["Raft__Storage__Directory"] = host.Options.DataDirectory,
            ["Raft__Snapshots__TrailingEntries"] = "0",
        });

    public Task<HostResponse> TrySendAsync(string request) =>
        _client.AdministerAsync(new HttpMethod(request.Split(' ')[0]), request.Split(' ')[1]);

    /// <summary>Requires a request to succeed, and returns the response's body.</summary>
    public async Task<string> SendAsync(string request)
    {
        var response = await TrySendAsync(request);
        Assert.True(response.Status == 200, $"{request}: {response.Status} {response.Text}");
        return response.Text;
    }

    /// <summary>Returns a response as JSON. A body that is plain text becomes a string.</summary>
    public async Task<JsonNode> ReadAsync(string request) =>
        await SendAsync(request) is var text && text is ['{' or '[', ..] ? JsonNode.Parse(text)! : JsonValue.Create(text);

    public Task<JsonNode> StatusAsync(string group) => ReadAsync($"GET /raft/groups/{group}/status");

    public Task AwaitReadinessAsync() => Poll.UntilPassedAsync(() => SendAsync("GET /raft/health/ready"));

    /// <summary>Waits until each group has a leader, and requires all of them to wait for <c>init</c>.</summary>
    public Task AwaitWaitingGroupsAsync() => Poll.UntilPassedAsync(async () =>
    {
        var waiting = (await ReadAsync("GET /raft/cluster"))["groups"]!.AsArray()
            .Where(static group => (bool)group!["isAwaitingRestore"]!)
            .Select(static group => (string?)group!["name"]);
        Assert.Equivalent(Groups, waiting, strict: true);
    });

    /// <summary>Waits until the outbox has delivered a notice, and returns the row that its handler has written.</summary>
    public async Task<Delivery> AwaitDeliveryAsync(string id) => (await Poll.ReadUntilAsync(
        async () => JsonSerializer.Deserialize<Delivery>(await SendAsync($"GET /deliveries/{id}")),
        static found => found?.MessageId is not null))!;

    public void Dispose() => _client.Dispose();
}
