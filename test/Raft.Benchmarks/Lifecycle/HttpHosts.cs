using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using Raft.Benchmarks.ColdStart;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>Three hosts, and an HTTP client for them.</summary>
internal sealed class HttpHosts(string directory, string executable) : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null });

    public HostGroup Group { get; } = new(directory, executable);

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        while (!await condition())
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    public async Task StartAsync()
    {
        Group.StartAll();
        Group.Running.ToList().ForEach(static host => host.DiscardOutput());
        await UntilAsync(() => TrySendAsync(0, "kv/a", [1]));
    }

    /// <summary>Kills a host if it still runs, starts it, and returns how long it took to serve reads.</summary>
    public async Task<TimeSpan> RestartAsync(int host)
    {
        Group.Kill(host);
        var clock = Stopwatch.StartNew();
        Group.Start(host).DiscardOutput();
        await UntilAsync(() => TrySendAsync(host, "kv/a?consistency=follower", null));
        return clock.Elapsed;
    }

    public async Task<int> FindLeaderAsync() =>
        (await _http.GetFromJsonAsync<JsonElement>(UrlOf(0, "status"))).GetProperty("leader").GetString()![1] - '1';

    /// <summary>Sends a PUT, or a GET if there is no value.</summary>
    public async Task<bool> TrySendAsync(int host, string path, byte[]? value, TimeSpan? timeout = null)
    {
        using var request = new HttpRequestMessage(value is null ? HttpMethod.Get : HttpMethod.Put, UrlOf(host, path));
        using var deadline = new CancellationTokenSource(timeout ?? WaitTimeout);
        request.Content = value is null ? null : new ByteArrayContent(value);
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
    }

    private string UrlOf(int host, string path) => $"http://127.0.0.1:{Group.HttpPorts[host]}/{path}";
}
