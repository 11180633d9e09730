using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using Raft.Benchmarks.ColdStart;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>Three hosts, and an HTTP client for them.</summary>
internal sealed class HttpHosts(HostGroup group) : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromMilliseconds(100);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null });

    public HttpHosts(string directory, string executable)
        : this(new HostGroup(directory, HostGroup.CommandOfHost(executable)))
    {
    }

    public HostGroup Group => group;

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        while (!await condition())
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    public void Launch()
    {
        Group.StartAll();
        Group.Running.ToList().ForEach(static host => host.DiscardOutput());
    }

    public async Task StartAsync()
    {
        Launch();
        await UntilAsync(() => TrySendAsync(0, "kv/a", [1]));
    }

    /// <summary>Returns whether a host knows that its leader has found the archive of a lost cluster.</summary>
    public async Task<bool> IsWaitingAsync(int host) => await TrySendAsync(host, "status", null)
        && (await GetAsync(host, "status")).GetRawText().Contains("log archive of its predecessor", StringComparison.Ordinal);

    public int Next(int host) => (host + 1) % Group.Count;

    /// <summary>Kills a host if it still runs, starts it, and returns how long it took to serve reads.</summary>
    public async Task<TimeSpan> RestartAsync(int host)
    {
        Group.Kill(host);
        var clock = Stopwatch.StartNew();
        Group.Start(host).DiscardOutput();
        await UntilAsync(() => TrySendAsync(host, "kv/a?consistency=follower", null));
        return clock.Elapsed;
    }

    public async Task<int> FindLeaderAsync(string groupPath = "") =>
        (await GetAsync(0, $"{groupPath}status")).GetProperty("leader").GetString()![1] - '1';

    /// <summary>Returns the term once a write has succeeded, which ends any election.</summary>
    public async Task<long> FindTermAsync()
    {
        await UntilAsync(() => TrySendAsync(0, "kv/a", [1]));
        return (await GetAsync(0, "status")).GetProperty("term").GetInt64();
    }

    /// <summary>Waits for the verdict that <c>raftctl status</c> prints to be healthy.</summary>
    public Task UntilHealthyAsync(int host) => UntilAsync(async () =>
    {
        await Task.Delay(WriteTimeout);
        return (await GetAsync(host, "cluster")).GetProperty("state").GetString() is "healthy" or "warning";
    });

    public async Task<string> OpenSessionAsync(int host) => (await PostAsync(host, "sessions")).GetProperty("session").ToString();

    public async Task<JsonElement> PostAsync(int host, string path)
    {
        using var response = await _http.PostAsync(UrlOf(host, path), null);
        return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
    }

    /// <summary>Takes a snapshot, after any that is under way.</summary>
    public Task TakeSnapshotAsync(int host) => UntilAsync(async () =>
    {
        using var response = await _http.PostAsync(UrlOf(host, "snapshots"), null);
        return response.IsSuccessStatusCode;
    });

    /// <summary>Sends a request without a body, by default a PUT, and throws if it fails.</summary>
    public async Task RequireAsync(int host, string path, HttpMethod? method = null)
    {
        using var request = new HttpRequestMessage(method ?? HttpMethod.Put, UrlOf(host, path));
        using var response = await _http.SendAsync(request);
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Writes until a write that was sent after an event has succeeded, and returns the longest gap in ms.</summary>
    public async Task<double> MeasurePauseAsync(int host, Task until)
    {
        var gap = Stopwatch.StartNew();
        var longest = 0.0;
        for (var isDone = false; !isDone; await Task.Delay(5))
        {
            var isAfter = until.IsCompleted;
            if (await TrySendAsync(host, "kv/a", [1], WriteTimeout))
            {
                longest = Math.Max(longest, gap.Elapsed.TotalMilliseconds);
                gap.Restart();
                isDone = isAfter;
            }
        }

        await until;
        return longest;
    }

    /// <summary>Sends a PUT, or a GET if there is no value. With a session, it must be that session's first write.</summary>
    public async Task<bool> TrySendAsync(int host, string path, byte[]? value, TimeSpan? timeout = null, string? session = null)
    {
        using var request = new HttpRequestMessage(value is null ? HttpMethod.Get : HttpMethod.Put, UrlOf(host, path));
        using var deadline = new CancellationTokenSource(timeout ?? WaitTimeout);
        request.Content = value is null ? null : new ByteArrayContent(value);
        if (session is not null)
        {
            request.Headers.Add("X-Raft-Session", session);
            request.Headers.Add("X-Raft-Sequence", "1");
        }

        try
        {
            using var response = await _http.SendAsync(request, deadline.Token);
            return response.IsSuccessStatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        _http.Dispose();
        Group.Dispose();
        Group.Proxies.ForEach(static proxy => proxy.Dispose());
    }

    public string UrlOf(int host, string path) => $"http://127.0.0.1:{Group.HttpPorts[host]}/{path}";

    private Task<JsonElement> GetAsync(int host, string path) => _http.GetFromJsonAsync<JsonElement>(UrlOf(host, path));
}
