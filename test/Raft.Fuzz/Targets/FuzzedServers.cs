using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Raft.Fuzz.Running;

namespace Raft.Fuzz.Targets;

/// <summary>
/// The three-server group of Raft.Host's development mode. It runs in a separate process, so that the fuzzer can detect an
/// input that crashes it.
/// </summary>
internal sealed class FuzzedServers : IDisposable
{
    private const int Servers = 3;
    private const int MiB = 1024 * 1024;

    /// <summary>
    /// The server process's memory limit. The process uses about 160 MiB when idle, and messages of 8 MiB may be in flight.
    /// </summary>
    private const long MaxMemory = 1024L * MiB;

    /// <summary>
    /// The limit on the process's log output, which allows for the startup messages and one line per minute for each kind of
    /// message.
    /// </summary>
    private const long MaxOutput = MiB;

    private static readonly TimeSpan StartupTimeout = TimeSpan.FromSeconds(60);

    private readonly string _directory = Directory.CreateTempSubdirectory("raft-fuzz-").FullName;
    private readonly HttpClient _client = new() { Timeout = TimeSpan.FromSeconds(30) };
    private readonly StringBuilder _recentOutput = new();
    private readonly Lock _lock = new();
    private readonly Process _process;
    private long _written;

    private FuzzedServers()
    {
        var ports = FreePorts(2 * Servers);
        (RemotePorts, HttpPorts) = (ports[..Servers], ports[Servers..]);
        var file = Path.Combine(_directory, "fuzz.conf");
        File.WriteAllText(file, string.Create(CultureInfo.InvariantCulture, $$"""
            raft.storage { directory = {{HoconText.Quote(Path.Combine(_directory, "data"))}} }
            host.development {
              remote-ports = [{{string.Join(", ", RemotePorts)}}]
              http-ports = [{{string.Join(", ", HttpPorts)}}]
            }

            # A machine that is busy with the attack is not to be taken for an attack that deposed a leader.
            raft { heartbeat-timeout = 5s, election-timeout = 5s, leader-lease-timeout = 5s }
            """));
        var start = new ProcessStartInfo(
            "dotnet", [Path.Combine(AppContext.BaseDirectory, "Raft.Host.dll"), "dev", "--config", file])
        {
            WorkingDirectory = _directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => RecordOutput(line.Data);
        _process.ErrorDataReceived += (_, line) => RecordOutput(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The servers' Akka.Remote ports.</summary>
    public int[] RemotePorts { get; }

    /// <summary>The servers' HTTP ports.</summary>
    public int[] HttpPorts { get; }

    /// <summary>Starts the servers, and waits until all of them are ready.</summary>
    public static async Task<FuzzedServers> StartAsync()
    {
        var servers = new FuzzedServers();
        var clock = Stopwatch.StartNew();
        while (!await servers.IsReadyAsync())
        {
            if (servers._process.HasExited || clock.Elapsed > StartupTimeout)
            {
                var output = servers.GetRecentOutput();
                servers.Dispose();
                throw new InvalidOperationException($"the servers failed to start: {output}");
            }

            await Task.Delay(200);
        }

        return servers;
    }

    /// <summary>Writes a value to the key-value store over HTTP.</summary>
    public async Task PutAsync(string key, string value)
    {
        using var content = new StringContent(value);
        using var response = await _client.PutAsync($"http://127.0.0.1:{HttpPorts[0]}/kv/{key}", content);
        response.EnsureSuccessStatusCode();
    }

    /// <summary>
    /// Returns the state that an attacker must not change: each server's view of the leader, term and membership, and all
    /// stored values.
    /// </summary>
    public async Task<string> StateAsync()
    {
        var state = new StringBuilder();
        foreach (var port in HttpPorts)
        {
            using var status = JsonDocument.Parse(await GetAsync(port, "status"));
            foreach (var name in new[] { "term", "leader", "servers", "notServing", "identity" })
            {
                var value = status.RootElement.TryGetProperty(name, out var element) ? element.GetRawText() : "none";
                state.Append(CultureInfo.InvariantCulture, $"{name} {value} ");
            }
        }

        // The list's revision also moves with the leader's own entries.
        using var list = JsonDocument.Parse(await GetAsync(HttpPorts[0], "kv?limit=1000"));
        return state.Append(list.RootElement.GetProperty("keys").GetRawText()).ToString();
    }

    /// <summary>Checks that the protected state is unchanged, and calls <see cref="RequireWithinLimits"/>.</summary>
    /// <param name="before">
    /// An earlier result of <see cref="StateAsync"/>, or null if the state has not been captured yet.
    /// </param>
    /// <exception cref="FuzzFindingException">The state has changed, or the process is unhealthy.</exception>
    public async Task RequireUnchangedAsync(string? before)
    {
        RequireWithinLimits();
        if (before is not null && await StateAsync() is var now && now != before)
        {
            throw new FuzzFindingException(
                $"the group's state changed from{Environment.NewLine}{before}{Environment.NewLine}to{Environment.NewLine}{now}");
        }
    }

    /// <summary>Checks that the process is running and within its memory and output limits.</summary>
    /// <exception cref="FuzzFindingException">The process has exited or exceeded a limit.</exception>
    public void RequireWithinLimits()
    {
        if (_process.HasExited)
        {
            throw new FuzzFindingException($"the process exited with code {_process.ExitCode}: {GetRecentOutput()}");
        }

        _process.Refresh();
        if (_process.WorkingSet64 > MaxMemory)
        {
            throw new FuzzFindingException(
                $"the process uses {_process.WorkingSet64 / MiB} MiB of memory; the limit is {MaxMemory / MiB} MiB");
        }

        if (Interlocked.Read(ref _written) > MaxOutput)
        {
            throw new FuzzFindingException(
                $"the process has written {Interlocked.Read(ref _written)} characters: {GetRecentOutput()}");
        }
    }

    /// <inheritdoc />
    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
            _process.WaitForExit();
        }

        _process.Dispose();
        _client.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Finds free ports. All listeners are open at once, so that no port is returned twice.</summary>
    private static int[] FreePorts(int count)
    {
        var listeners = Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)).ToArray();
        Array.ForEach(listeners, static listener => listener.Start());
        var ports = listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port).ToArray();
        Array.ForEach(listeners, static listener => listener.Stop());
        return ports;
    }

    private async Task<bool> IsReadyAsync()
    {
        foreach (var port in HttpPorts)
        {
            try
            {
                using var response = await _client.GetAsync($"http://127.0.0.1:{port}/health/ready");
                if (response.StatusCode != HttpStatusCode.OK)
                {
                    return false;
                }
            }
            catch (HttpRequestException)
            {
                // The server is not listening yet.
                return false;
            }
        }

        return true;
    }

    private async Task<string> GetAsync(int port, string path)
    {
        try
        {
            using var response = await _client.GetAsync($"http://127.0.0.1:{port}/{path}");
            var body = await response.Content.ReadAsStringAsync();
            return response.IsSuccessStatusCode
                ? body
                : throw new FuzzFindingException($"GET /{path} returned {(int)response.StatusCode}: {body} {GetRecentOutput()}");
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            throw new FuzzFindingException($"GET /{path} got no response; recent process output: {GetRecentOutput()}", exception);
        }
    }

    private void RecordOutput(string? line)
    {
        lock (_lock)
        {
            _written += line?.Length ?? 0;
            _recentOutput.AppendLine(line);
            if (_recentOutput.Length > 8192)
            {
                _recentOutput.Remove(0, _recentOutput.Length - 4096);
            }
        }
    }

    private string GetRecentOutput()
    {
        lock (_lock)
        {
            return _recentOutput.ToString();
        }
    }
}
