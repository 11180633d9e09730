using System.Runtime.CompilerServices;
using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;
using Raft.Messages;

namespace Raft.AspNetCore.RateLimiting;

/// <summary>
/// The circuit breaker that the rate limiters of one group share. After a failure no request waits for the group. One probe
/// at a time is sent in the background, and its success ends the outage. Thread-safe.
/// </summary>
internal sealed class CounterOutage(RaftClient client)
{
    private static readonly ConditionalWeakTable<RaftClient, CounterOutage> ByClient = [];

    // Only requests cause probes. Without any, a failure soon says nothing about the group.
    private static readonly TimeSpan FailureMemory = TimeSpan.FromSeconds(2);

    private readonly KeyValueClient _store = new(client);
    private readonly LogRateLimiter _logLimiter = new();
    private readonly Lock _logLock = new();
    private long _downUntil;
    private int _isProbing;

    private TimeSpan Now => client.Time.GetElapsedTime(0);

    private bool IsDown => Now.Ticks < Interlocked.Read(ref _downUntil) || Volatile.Read(ref _isProbing) == 1;

    public static CounterOutage Of(RaftClient client) => ByClient.GetValue(client, static client => new(client));

    /// <summary>Applies an increment. Returns null if the group has not counted it in time.</summary>
    public async Task<KeyValueResult?> TryIncrementAsync(
        KeyIncrement increment, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (IsDown && Interlocked.Exchange(ref _isProbing, 1) == 0)
        {
            _ = ProbeAsync(increment with { Delta = 0 }, timeout);
        }

        return IsDown ? null : await SendAsync(increment, timeout, cancellationToken).ConfigureAwait(false);
    }

    private async Task ProbeAsync(KeyIncrement increment, TimeSpan timeout)
    {
        try
        {
            await SendAsync(increment, timeout, CancellationToken.None).ConfigureAwait(false);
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
            var result = await _store.IncrementAsync(increment, timeout, cancellationToken).ConfigureAwait(false);
            Interlocked.Exchange(ref _downUntil, 0);
            return result;
        }
        catch (RaftRequestException failed)
        {
            // A refusal of one key comes at once, and must not let its sender switch the other keys' limits off.
            var isRefusal = failed.Failure is InvalidRequest or TooLarge or QuotaExceeded;
            Interlocked.Exchange(ref _downUntil, isRefusal ? 0 : (Now + FailureMemory).Ticks);
            Warn(failed.Message);
            return null;
        }
    }

    private void Warn(string reason)
    {
        lock (_logLock)
        {
            if (!_logLimiter.ShouldLog(Now, out _))
            {
                return;
            }
        }

        client.Environment.GetLogger(client.Actor, typeof(CounterOutage)).Warning(
            "A rate limiter failed to count in group {Group}, and decides without the other processes: {Reason}",
            client.Settings.Group, reason);
    }
}
