using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using Raft.Benchmarks.Lifecycle;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Orders;

/// <summary>Three server processes with default settings. The clients run in the leader's.</summary>
internal sealed class RaftShopProcesses(string directory, string executable) : ShopProcesses(directory, Servers)
{
    private const int Servers = 3;

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly int[] _httpPorts = FreePorts(Servers);
    private long _term;

    public bool HasIndex { get; init; }

    /// <summary>Whether the servers archive their log to the folder <see cref="Store"/>.</summary>
    public bool IsArchived { get; init; }

    public string Store => Path.Combine(Root, "store");

    /// <summary>Additional environment variables, each as <c>NAME=VALUE</c>.</summary>
    public string[] Variables { get; init; } = [];

    public int Leader { get; private set; }

    public int Follower => (Leader + 1) % Servers;

    public override NodeProcess Clients => this[Leader];

    public long PeakWorkingSet => Running.Max(static server => server.PeakWorkingSet);

    public override async Task StartAsync()
    {
        StartAll();
        await Task.WhenAll(Enumerable.Range(0, Servers).Select(UntilReadyAsync));
        await FindLeaderAsync();
        _term = (await StatusAsync(Leader)).GetProperty("term").GetInt64();
    }

    /// <summary>Waits until a leader is known, and moves the clients there.</summary>
    public Task FindLeaderAsync() => HttpHosts.UntilAsync(async () =>
    {
        if (!(await StatusAsync(0)).TryGetProperty("leader", out var leader) || leader.GetString() is not [_, var number])
        {
            return false;
        }

        Leader = number - '1';
        return true;
    });

    /// <summary>Returns how far the term has risen since the start.</summary>
    public async Task<long> CountElectionsAsync() => (await StatusAsync(Leader)).GetProperty("term").GetInt64() - _term;

    /// <summary>Kills the follower if it runs, starts it, and returns how long it took to pass the readiness check.</summary>
    public async Task<TimeSpan> RestartFollowerAsync()
    {
        Kill(Follower);
        var clock = Stopwatch.StartNew();
        Start(Follower);
        await UntilReadyAsync(Follower);
        return clock.Elapsed;
    }

    /// <summary>Takes a snapshot on a server. It repeats the request, which is refused during an automatic snapshot.</summary>
    public Task SnapshotAsync(int server) => HttpHosts.UntilAsync(async () =>
    {
        using var response = await Http.PostAsync($"{UrlOf(server)}/snapshots", null);
        return response.IsSuccessStatusCode;
    });

    public string UrlOf(int server) => $"http://127.0.0.1:{_httpPorts[server]}/raft";

    protected override string[] CommandOf(int index) =>
    [
        "env",
        .. RuntimeSettings,
        .. Variables,
        executable,
        $"{Workload}-node",
        $"ContentRoot={AppContext.BaseDirectory}",
        $"Urls=http://127.0.0.1:{_httpPorts[index]}",
        $"Index={HasIndex}",
        $"Raft:ServerId=n{index + 1}",
        $"Raft:Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@127.0.0.1:{port}"))}",
        $"Raft:Storage:Directory={DirectoryOf(index)}",
        .. IsArchived ? [$"Raft:Backup:Url={Store}"] : Array.Empty<string>(),
        "Raft:Hocon=akka.stdout-loglevel = OFF",
    ];

    private Task<JsonElement> StatusAsync(int server) => Http.GetFromJsonAsync<JsonElement>($"{UrlOf(server)}/status");

    private async Task UntilReadyAsync(int server)
    {
        // The process responds once it listens for HTTP.
        await this[server].AskAsync(ResourceUsage.Command);
        await HttpHosts.UntilAsync(async () =>
        {
            using var response = await Http.GetAsync($"{UrlOf(server)}/health/ready");
            return response.IsSuccessStatusCode;
        });
    }
}
