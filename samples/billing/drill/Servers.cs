using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace Samples.Billing.Drill;

/// <summary>Three processes of the service, behind what a load balancer would do.</summary>
internal sealed class Servers : IDisposable
{
    private static readonly TimeSpan MaxRestoreTime = TimeSpan.FromSeconds(20);

    private readonly string _directory = Directory.CreateTempSubdirectory("billing-").FullName;
    private readonly Dictionary<int, Process> _processes = [];
    private readonly ConcurrentQueue<string> _log = new();
    private readonly HttpClient _http = new();
    private readonly Lock _lock = new();
    private readonly List<int> _inService = [];
    private readonly int[] _requests = new int[4];
    private readonly int[] _kills = new int[4];
    private volatile Stopwatch? _restoring;

    public int Release { get; private set; }

    public string BackupFile => Path.Combine(_directory, "billing.raftbackup");

    /// <summary>
    /// Runs a restore, during which a request that timed out is repeated. Requests wait until the servers have checked the rows
    /// of an older release's backup, and on a slow machine that can outlast their timeout. Returns how long it all took.
    /// </summary>
    public async Task<TimeSpan> RepeatTimeoutsAsync(Func<Task> restore)
    {
        var elapsed = _restoring = Stopwatch.StartNew();
        await restore();
        _restoring = null;
        return elapsed.Elapsed;
    }

    public static async Task AwaitAsync(string what, Func<Task<bool>> condition)
    {
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            if (waited.Elapsed > TimeSpan.FromMinutes(2))
            {
                throw new TimeoutException($"Timed out waiting for {what}.");
            }

            await Task.Delay(50);
        }
    }

    /// <summary>Sends a request to any server in service. It is repeated if that server was killed meanwhile.</summary>
    public async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, object? body = null)
    {
        int server, kills;
        lock (_lock)
        {
            server = _inService[Random.Shared.Next(_inService.Count)];
            kills = _kills[server];
            Interlocked.Increment(ref _requests[server]);
        }

        try
        {
            var content = body is null ? null : JsonContent.Create(body);
            var response = await _http.SendAsync(new HttpRequestMessage(method, UrlOf(server) + path) { Content = content });
            var hasTimedOut = response.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout;
            return hasTimedOut && _restoring?.Elapsed < MaxRestoreTime ? await SendAsync(method, path, body) : response;
        }
        catch (HttpRequestException) when (Volatile.Read(ref _kills[server]) != kills)
        {
            return await SendAsync(method, path, body);
        }
        finally
        {
            Interlocked.Decrement(ref _requests[server]);
        }
    }

    public Task StartAllAsync(int release)
    {
        Release = release;
        return Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
    }

    /// <summary>Restarts one server at a time, the leader second, so that either release may have to lead the other.</summary>
    public async Task DeployAsync(int release)
    {
        Release = release;
        var leader = await FindLeaderAsync();
        foreach (var server in new[] { (leader % 3) + 1, leader, ((leader + 1) % 3) + 1 })
        {
            lock (_lock)
            {
                _inService.Remove(server);
            }

            await AwaitAsync("the last requests", () => Task.FromResult(Volatile.Read(ref _requests[server]) == 0));
            await RunAsync("sh", "-c", $"kill {_processes[server].Id}");
            await _processes[server].WaitForExitAsync();
            await StartAsync(server);
        }
    }

    public async Task KillLeaderAsync()
    {
        var leader = await FindLeaderAsync();
        lock (_lock)
        {
            _kills[leader]++;
            _inService.Remove(leader);
            _processes[leader].Kill();
        }

        await _processes[leader].WaitForExitAsync();
        await StartAsync(leader);
    }

    public Task ControlAsync(params string[] arguments) =>
        RunAsync("bin/tools/raftctl", [.. arguments, "--url", UrlOf(1) + "/raft"]);

    public Task AwaitLogAsync(string text) => AwaitAsync(text, () => Task.FromResult(_log.Any(line => line.Contains(text))));

    public void Dispose()
    {
        foreach (var process in _processes.Values)
        {
            process.Kill();
            process.WaitForExit();
        }

        File.WriteAllLines("servers.log", _log);
        Directory.Delete(_directory, recursive: true);
    }

    private static string UrlOf(int server) => $"http://127.0.0.1:509{server}";

    private static async Task RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException($"{program} exited with {process.ExitCode}: {output}");
        }
    }

    private async Task<int> FindLeaderAsync()
    {
        string? leader = null;
        await AwaitAsync("a leader", async () =>
        {
            var status = await _http.GetFromJsonAsync<JsonObject>(UrlOf(1) + "/raft/status");
            leader = (string?)status!["leader"];
            return leader is not null;
        });
        return leader![1] - '0';
    }

    private async Task StartAsync(int server)
    {
        string[] arguments =
        [
            "--environment=Development", $"--urls={UrlOf(server)}", $"--Raft:ServerId=n{server}",
            "--Raft:Servers=n1@127.0.0.1:4091,n2@127.0.0.1:4092,n3@127.0.0.1:4093", $"--Raft:Storage:Directory={_directory}",
            "--Logging:LogLevel:Microsoft=Warning",
        ];
        var process = Process.Start(new ProcessStartInfo($"bin/{Release}/billing", arguments) { RedirectStandardOutput = true })!;
        process.OutputDataReceived += (_, line) => _log.Enqueue($"n{server}: {line.Data}");
        process.BeginOutputReadLine();
        _processes[server] = process;
        await AwaitAsync($"n{server}", () => IsReadyAsync(server));
        lock (_lock)
        {
            _inService.Add(server);
        }
    }

    private async Task<bool> IsReadyAsync(int server)
    {
        try
        {
            using var response = await _http.GetAsync(UrlOf(server) + "/raft/health/ready");
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            // The process is not listening yet.
            return false;
        }
    }
}
