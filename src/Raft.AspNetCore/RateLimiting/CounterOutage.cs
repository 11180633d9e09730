using System.Runtime.CompilerServices;
using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;
using Raft.Messages;

namespace Raft.AspNetCore.RateLimiting;

/// <summary>
/// The circuit breaker that the rate limiters of one group share. After a failure no request waits for the group. One increment
/// at a time is still sent in the background, and its success ends the outage. Thread-safe.
/// </summary>
internal sealed class CounterOutage(RaftClient client)
{
    private static readonly ConditionalWeakTable<RaftClient, CounterOutage> ByClient = [];

    private readonly KeyValueClient _store = new(client);
    private readonly LogRateLimiter _logLimiter = new();
    private readonly Lock _logLock = new();
    private volatile bool _isDown;
    private int _isProbing;

    public static CounterOutage Of(RaftClient client) => ByClient.GetValue(client, static client => new(client));

    /// <summary>Applies an increment. Returns null if the group has not counted it in time.</summary>
    public async Task<KeyValueResult?> TryIncrementAsync(
        KeyIncrement increment, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (!_isDown)
        {
            return await SendAsync(increment, timeout, cancellationToken);
        }

        if (Interlocked.Exchange(ref _isProbing, 1) == 1)
        {
            return null;
        }

        var probe = ProbeAsync(increment, timeout);
        return probe.IsCompleted ? await probe : null;
    }

    private async Task<KeyValueResult?> ProbeAsync(KeyIncrement increment, TimeSpan timeout)
    {
        try
        {
            return await SendAsync(increment, timeout, CancellationToken.None);
        }
        finally
        {
            Volatile.Write(ref _isProbing, 0);
        }
    }

    private async Task<KeyValueResult?> SendAsync(KeyIncrement increment, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            var result = await _store.IncrementAsync(increment, timeout, cancellationToken);
            _isDown = false;
            return result;
        }
        catch (RaftRequestException failed)
        {
            // A refusal of one key comes at once, and must not let its sender switch the other keys' limits off.
            _isDown = failed.Failure is not (InvalidRequest or TooLarge or QuotaExceeded);
            Warn(failed.Message);
            return null;
        }
    }

    private void Warn(string reason)
    {
        lock (_logLock)
        {
            if (!_logLimiter.ShouldLog(client.Time.GetElapsedTime(0), out _))
            {
                return;
            }
        }

        client.Environment.GetLogger(client.Actor, typeof(CounterOutage)).Warning(
            "A rate limiter failed to count in group {Group}, and decides without the other processes: {Reason}",
            client.Settings.Group, reason);
    }
}
