using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Raft.Coordination.Client;

namespace Raft.Host.CommandLine;

/// <summary>A distributed lock held through the HTTP API, with failover between servers.</summary>
/// <param name="client">The HTTP client. Its timeout must be infinite.</param>
/// <param name="urls">The servers' URLs.</param>
/// <param name="name">The lock's name.</param>
/// <param name="timeToLive">How long the lock stays held after this process dies.</param>
internal sealed class HttpLock(HttpClient client, ImmutableArray<Uri> urls, string name, TimeSpan timeToLive)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly CoordinationSettings _settings = new() { TimeToLive = timeToLive };
    private readonly string _owner = CoordinationClient.NewName();

    private long _confirmedFrom;
    private int _next;

    /// <summary>The fencing token.</summary>
    public long Token { get; private set; }

    private string TokenQuery => string.Create(CultureInfo.InvariantCulture, $"&token={Token}");

    /// <summary>
    /// How much longer this process may rely on the lock. It includes a safety margin, because the child process must be dead
    /// before another owner acquires the lock, and killing it takes time on a busy machine.
    /// </summary>
    private TimeSpan Left
    {
        get
        {
            var left = _settings.Usable - (timeToLive / 5) - Stopwatch.GetElapsedTime(_confirmedFrom);
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    /// <summary>Acquires the lock.</summary>
    /// <param name="wait">How long to wait for the lock. Each server is tried at least once.</param>
    /// <returns>Null if the lock was acquired; otherwise the reason for the failure.</returns>
    public async Task<string?> TryAcquireAsync(TimeSpan wait)
    {
        var begun = Stopwatch.GetTimestamp();
        for (var round = 1; ; round++)
        {
            var left = wait - Stopwatch.GetElapsedTime(begun);
            var waits = Math.Max(0, (long)left.TotalMilliseconds);
            var query = string.Create(
                CultureInfo.InvariantCulture, $"&ttl-ms={(long)timeToLive.TotalMilliseconds}&wait-ms={waits}");
            var (status, body) = await SendAsync(HttpMethod.Post, query, timeToLive);
            if (status == HttpStatusCode.OK)
            {
                Token = TokenIn(body);
                if (Left > TimeSpan.Zero)
                {
                    return null;
                }
            }

            var isOver = wait <= Stopwatch.GetElapsedTime(begun);
            if (status is HttpStatusCode.BadRequest or HttpStatusCode.NotFound
                or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                || (isOver && (status == HttpStatusCode.Conflict || round >= urls.Length)))
            {
                await ReleaseAsync();
                return status == HttpStatusCode.OK ? $"the lock '{name}' was granted too late to be usable" : body;
            }

            await Task.Delay(status == HttpStatusCode.Conflict ? TimeSpan.Zero : Pause);
        }
    }

    /// <summary>Renews the lock until it is lost.</summary>
    /// <param name="ended">Stops the renewals.</param>
    /// <returns>The reason why the lock was lost.</returns>
    public async Task<string> RenewAsync(CancellationToken ended)
    {
        var pause = _settings.RenewEvery;
        var reason = "no server responded in time";
        while (Left > TimeSpan.Zero && !ended.IsCancellationRequested)
        {
            // WhenAny completes without throwing if the delay is cancelled.
            await Task.WhenAny(Task.Delay(pause < Left ? pause : Left, ended));
            if (ended.IsCancellationRequested || Left == TimeSpan.Zero)
            {
                break;
            }

            var (status, body) = await SendAsync(HttpMethod.Put, TokenQuery, Left);
            if (status == HttpStatusCode.Gone)
            {
                return body;
            }

            (pause, reason) = status == HttpStatusCode.OK ? (_settings.RenewEvery, reason) : (Pause, body);
        }

        return $"failed to renew the lock '{name}': {reason}";
    }

    /// <summary>
    /// Releases the lock, or leaves the wait queue. If no server responds, the lock expires after its time to live.
    /// </summary>
    public async Task ReleaseAsync()
    {
        for (var i = 0; i < urls.Length; i++)
        {
            var (status, _) = await SendAsync(HttpMethod.Delete, Token > 0 ? TokenQuery : string.Empty, _settings.RenewEvery);

            // The lock was granted, but the response was lost. Releasing requires a token, which the holder gets by acquiring
            // again.
            if (status == HttpStatusCode.BadRequest && Token == 0
                && await SendAsync(HttpMethod.Post, string.Empty, _settings.RenewEvery) is (HttpStatusCode.OK, var body))
            {
                Token = TokenIn(body);
                (status, _) = await SendAsync(HttpMethod.Delete, TokenQuery, _settings.RenewEvery);
            }

            if (status == HttpStatusCode.OK)
            {
                return;
            }
        }
    }

    private static long TokenIn(string response)
    {
        using var json = JsonDocument.Parse(response);
        return json.RootElement.GetProperty("token").GetInt64();
    }

    /// <summary>Sends a request to the current server. If that server fails, the next request goes to the next one.</summary>
    private async Task<(HttpStatusCode? Status, string Body)> SendAsync(HttpMethod method, string query, TimeSpan timeout)
    {
        var path = $"locks/{Uri.EscapeDataString(name)}?owner={Uri.EscapeDataString(_owner)}{query}";
        var url = new Uri(urls[_next % urls.Length], path);
        var sent = Stopwatch.GetTimestamp();
        using var patience = new CancellationTokenSource(timeout);
        try
        {
            using var request = new HttpRequestMessage(method, url);
            using var response = await client.SendAsync(request, patience.Token);
            var body = await response.Content.ReadAsStringAsync(patience.Token);
            if (response.IsSuccessStatusCode)
            {
                _confirmedFrom = sent;
            }
            else if (response.StatusCode >= HttpStatusCode.InternalServerError)
            {
                _next++;
            }

            return (response.StatusCode, response.IsSuccessStatusCode ? body : ErrorIn(body));
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            _next++;
            return (null, $"{urls[(_next - 1) % urls.Length]} did not respond: {failure.GetBaseException().Message}");
        }
    }

    private static string ErrorIn(string body)
    {
        try
        {
            using var answer = JsonDocument.Parse(body);
            return answer.RootElement.GetProperty("error").GetString() ?? body;
        }
        catch (Exception foreign) when (foreign is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            // The response did not come from a Raft server.
            return body;
        }
    }
}
