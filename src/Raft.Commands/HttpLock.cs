using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Raft.AspNetCore.Contracts;
using Raft.Locks;
using Raft.Tables.Formats;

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

    // A renewal begins with over a third of the time to live left, which must suffice for five servers.
    private TimeSpan HedgingDelay => timeToLive / 15 < Hedging.Delay ? timeToLive / 15 : Hedging.Delay;

    private Uri[] Candidates => [.. urls.Skip(_serverIndex % urls.Length), .. urls.Take(_serverIndex % urls.Length)];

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
                return status switch
                {
                    HttpStatusCode.OK => $"the lock '{name}' was granted too late to be usable",

                    // The server's advice is for a caller that chooses its owner, and stays in the queue.
                    HttpStatusCode.Conflict when body.LastIndexOf("; retry with ", StringComparison.Ordinal) is > 0 and var end =>
                        $"{body[..end]}; to wait longer, raise --wait",
                    _ => body,
                };
            }

            await Task.Delay(status == HttpStatusCode.Conflict ? TimeSpan.Zero : RetryDelay);
        }
    }

    /// <summary>Renews the lock until it is lost.</summary>
    /// <param name="cancellationToken">Stops the renewals.</param>
    /// <returns>The reason why the lock was lost.</returns>
    public async Task<string> RenewAsync(CancellationToken cancellationToken)
    {
        var reason = "no server responded in time";
        try
        {
            while (Remaining > TimeSpan.Zero)
            {
                using var expiry = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                expiry.CancelAfter(Remaining);
                var untilDue = _settings.EffectiveRenewalInterval - Stopwatch.GetElapsedTime(_lastSuccessSentAt);
                await Task.Delay(untilDue > TimeSpan.Zero ? untilDue : TimeSpan.Zero, expiry.Token);

                // Each server is asked repeatedly, because during an election all may fail, or redirect to the silent leader.
                var servers = Enumerable.Repeat(Candidates, int.MaxValue).SelectMany(static round => round);
                var response = await Hedging.FirstAsync(servers, HedgingDelay, RenewAtAsync, expiry.Token);
                if (response.Status == HttpStatusCode.Gone)
                {
                    return response.Body;
                }

                _serverIndex = urls.IndexOf(response.Server);
                _lastSuccessSentAt = response.SentAt;
            }
        }
        catch (OperationCanceledException)
        {
            // The time is up, or the caller no longer needs the lock.
        }

        return $"failed to renew the lock '{name}': {reason}";

        async Task<LockResponse> RenewAtAsync(Uri server, CancellationToken token)
        {
            try
            {
                var response = await SendToAsync(server, HttpMethod.Put, PathOf(TokenQuery), token);
                return response.Status is HttpStatusCode.OK or HttpStatusCode.Gone
                    ? response
                    : throw new HttpRequestException(response.Body);
            }
            catch (HttpRequestException failure)
            {
                reason = failure.Message;
                await Task.Delay(RetryDelay, token);
                throw;
            }
        }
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

    private static long ParseToken(string response) => JsonSerializer.Deserialize<LockGrant>(response, DataFormat.Options)!.Token;

    private string PathOf(string query) => $"locks/{Uri.EscapeDataString(name)}?owner={Uri.EscapeDataString(_owner)}{query}";

    /// <summary>Sends a request to one server. If that server fails, the next request prefers the next one.</summary>
    private async Task<(HttpStatusCode? Status, string Body)> SendAsync(HttpMethod method, string query, TimeSpan timeout)
    {
        using var timeoutSource = new CancellationTokenSource(timeout);
        try
        {
            // A frozen server must get no acquisition: when it resumed, it would replace the fencing token that is in use.
            if (urls.Length > 1)
            {
                var probe = await Hedging.FirstAsync(Candidates, HedgingDelay, ProbeAsync, timeoutSource.Token);
                _serverIndex = urls.IndexOf(probe.Server);
            }

            var response = await SendToAsync(Candidates[0], method, PathOf(query), timeoutSource.Token);
            if (response.Status == HttpStatusCode.OK)
            {
                _lastSuccessSentAt = response.SentAt;
            }
            else if (response.Status >= HttpStatusCode.InternalServerError)
            {
                _serverIndex++;
            }

            return (response.Status, response.Body);
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            var reason = failure is HttpRequestException
                ? failure.Message
                : $"{Candidates[0]} did not respond within {timeout.TotalSeconds:0.#} s";
            _serverIndex++;
            return (null, reason);
        }
    }

    private Task<LockResponse> ProbeAsync(Uri server, CancellationToken cancellationToken) =>
        SendToAsync(server, HttpMethod.Get, FailoverHttpClient.ProbePath, cancellationToken);

    /// <exception cref="HttpRequestException">The Raft endpoints did not respond.</exception>
    private async Task<LockResponse> SendToAsync(Uri server, HttpMethod method, string path, CancellationToken cancellationToken)
    {
        var sentAt = Stopwatch.GetTimestamp();
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(server, path));
            using var response = await client.SendAsync(request, cancellationToken);
            var body = await response.Content.ReadAsStringAsync(cancellationToken);
            var error = response.IsSuccessStatusCode ? null : ResponseReader.ParseError(body)?.Error;
            return new(server, sentAt, response.StatusCode, error ?? body);
        }
        catch (Exception failure) when (failure is HttpRequestException { StatusCode: null }
            || (failure is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            throw new HttpRequestException($"{server} did not respond: {failure.GetBaseException().Message}", failure);
        }
    }

    private sealed record LockResponse(Uri Server, long SentAt, HttpStatusCode Status, string Body);
}
