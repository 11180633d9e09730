using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Raft.Locks;

namespace Raft.Commands;

/// <summary>A distributed lock held through the HTTP API, with failover between servers.</summary>
/// <param name="client">The HTTP client. Its timeout must be infinite.</param>
/// <param name="urls">The servers' URLs.</param>
/// <param name="name">The lock's name.</param>
/// <param name="timeToLive">How long the lock stays held after this process dies.</param>
internal sealed class HttpLock(HttpClient client, ImmutableArray<Uri> urls, string name, TimeSpan timeToLive)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly CoordinationSettings _settings = new() { TimeToLive = timeToLive };
    private readonly string _owner = CoordinationClient.NewName();

    private long _lastSuccessSentAt;
    private int _serverIndex;

    /// <summary>The fencing token.</summary>
    public long Token { get; private set; }

    private string TokenQuery => string.Create(CultureInfo.InvariantCulture, $"&token={Token}");

    /// <summary>
    /// How much longer this process may rely on the lock. It includes a safety margin, because the child process must be dead
    /// before another owner acquires the lock, and killing it takes time on a busy machine.
    /// </summary>
    private TimeSpan Remaining
    {
        get
        {
            var remaining = _settings.SafeHoldTime - (timeToLive / 5) - Stopwatch.GetElapsedTime(_lastSuccessSentAt);
            return remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero;
        }
    }

    /// <summary>Acquires the lock.</summary>
    /// <param name="wait">How long to wait for the lock. Each server is tried at least once.</param>
    /// <returns>Null if the lock was acquired; otherwise the reason for the failure.</returns>
    public async Task<string?> TryAcquireAsync(TimeSpan wait)
    {
        var startedAt = Stopwatch.GetTimestamp();
        for (var round = 1; ; round++)
        {
            var remaining = wait - Stopwatch.GetElapsedTime(startedAt);
            var waitMs = Math.Max(0, (long)remaining.TotalMilliseconds);
            var query = string.Create(
                CultureInfo.InvariantCulture, $"&ttl-ms={(long)timeToLive.TotalMilliseconds}&wait-ms={waitMs}");
            var (status, body) = await SendAsync(HttpMethod.Post, query, timeToLive);
            if (status == HttpStatusCode.OK)
            {
                Token = ParseToken(body);
                if (Remaining > TimeSpan.Zero)
                {
                    return null;
                }
            }

            var hasTimedOut = wait <= Stopwatch.GetElapsedTime(startedAt);
            if (status is HttpStatusCode.BadRequest or HttpStatusCode.NotFound
                or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                || (hasTimedOut && (status == HttpStatusCode.Conflict || round >= urls.Length)))
            {
                await ReleaseAsync();
                return status == HttpStatusCode.OK ? $"the lock '{name}' was granted too late to be usable" : body;
            }

            await Task.Delay(status == HttpStatusCode.Conflict ? TimeSpan.Zero : RetryDelay);
        }
    }

    /// <summary>Renews the lock until it is lost.</summary>
    /// <param name="cancellationToken">Stops the renewals.</param>
    /// <returns>The reason why the lock was lost.</returns>
    public async Task<string> RenewAsync(CancellationToken cancellationToken)
    {
        var delay = _settings.EffectiveRenewalInterval;
        var reason = "no server responded in time";
        while (Remaining > TimeSpan.Zero && !cancellationToken.IsCancellationRequested)
        {
            // WhenAny completes without throwing if the delay is cancelled.
            await Task.WhenAny(Task.Delay(delay < Remaining ? delay : Remaining, cancellationToken));
            if (cancellationToken.IsCancellationRequested || Remaining == TimeSpan.Zero)
            {
                break;
            }

            var (status, body) = await SendAsync(HttpMethod.Put, TokenQuery, Remaining);
            if (status == HttpStatusCode.Gone)
            {
                return body;
            }

            (delay, reason) = status == HttpStatusCode.OK ? (_settings.EffectiveRenewalInterval, reason) : (RetryDelay, body);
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
            var (status, _) = await SendAsync(
                HttpMethod.Delete, Token > 0 ? TokenQuery : string.Empty, _settings.EffectiveRenewalInterval);

            // The lock was granted, but the response was lost. Releasing requires the fencing token, so acquire the lock
            // again to obtain it.
            if (status == HttpStatusCode.BadRequest && Token == 0
                && await SendAsync(HttpMethod.Post, string.Empty, _settings.EffectiveRenewalInterval)
                    is (HttpStatusCode.OK, var body))
            {
                Token = ParseToken(body);
                (status, _) = await SendAsync(HttpMethod.Delete, TokenQuery, _settings.EffectiveRenewalInterval);
            }

            if (status == HttpStatusCode.OK)
            {
                return;
            }
        }
    }

    private static long ParseToken(string response)
    {
        using var json = JsonDocument.Parse(response);
        return json.RootElement.GetProperty("token").GetInt64();
    }

    /// <summary>Sends a request to the current server. If that server fails, the next request goes to the next one.</summary>
    private async Task<(HttpStatusCode? Status, string Body)> SendAsync(HttpMethod method, string query, TimeSpan timeout)
    {
        var path = $"locks/{Uri.EscapeDataString(name)}?owner={Uri.EscapeDataString(_owner)}{query}";
        var url = new Uri(urls[_serverIndex % urls.Length], path);
        var sent = Stopwatch.GetTimestamp();
        using var timeoutSource = new CancellationTokenSource(timeout);
        try
        {
            using var request = new HttpRequestMessage(method, url);
            using var response = await client.SendAsync(request, timeoutSource.Token);
            var body = await response.Content.ReadAsStringAsync(timeoutSource.Token);
            if (response.IsSuccessStatusCode)
            {
                _lastSuccessSentAt = sent;
            }
            else if (response.StatusCode >= HttpStatusCode.InternalServerError)
            {
                _serverIndex++;
            }

            return (response.StatusCode, response.IsSuccessStatusCode ? body : ParseError(body));
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            _serverIndex++;
            return (null, $"{urls[(_serverIndex - 1) % urls.Length]} did not respond: {failure.GetBaseException().Message}");
        }
    }

    private static string ParseError(string body)
    {
        try
        {
            using var response = JsonDocument.Parse(body);
            return response.RootElement.GetProperty("error").GetString() ?? body;
        }
        catch (Exception exception) when (exception is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            // The response did not come from a Raft server.
            return body;
        }
    }
}
