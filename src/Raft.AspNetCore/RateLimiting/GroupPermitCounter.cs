using Akka.Event;
using Raft.Actors.Client;
using Raft.Collections;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;
using Raft.Messages;

namespace Raft.AspNetCore.RateLimiting;

/// <summary>Counts permits with one command each. Once the group has failed, no request waits for it. Thread-safe.</summary>
internal sealed class GroupPermitCounter(
    ReplicatedDictionary<string, long> counters, string key, ReplicatedRateLimiterOptions options) : PermitCounter
{
    private readonly RaftClient _client = counters.Client;
    private readonly KeyValueClient _store = new(counters.Client);
    private readonly KeyIncrement _increment =
        counters.CreateIncrement(key, delta: 0, options.Window) with { Max = options.PermitLimit };

    public override TimeProvider Time => _client.Time;

    private TimeSpan Now => Time.GetElapsedTime(0);

    public override Task<PermitCount?> TryCountAsync(int permits, CancellationToken cancellationToken)
    {
        if (_client.Breaker.IsOpenFor(options.Timeout, Now) && _client.Breaker.TryBeginProbe())
        {
            _ = ProbeAsync();
        }

        return _client.Breaker.IsOpenFor(options.Timeout, Now)
            ? Task.FromResult<PermitCount?>(null)
            : SendAsync(permits, cancellationToken);
    }

    private async Task ProbeAsync()
    {
        try
        {
            await SendAsync(permits: 0, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            _client.Breaker.EndProbe();
        }
    }

    private async Task<PermitCount?> SendAsync(int permits, CancellationToken cancellationToken)
    {
        // A permit is no part of what the caller has asked for.
        CommandScope.Leave();
        try
        {
            await counters.RequireGroupAsync(cancellationToken).ConfigureAwait(false);
            var result = await _store.IncrementAsync(_increment with { Delta = permits }, options.Timeout, cancellationToken)
                .ConfigureAwait(false);
            _client.Breaker.OnResponse();
            var timeLeft = TimeSpan.FromMilliseconds(result.TimeToLive ?? 0);
            return new(result.Kind == KeyValueResultKind.Incremented, result.Number, timeLeft, result.Version);
        }
        catch (RaftRequestException failed)
        {
            // A refusal of one key comes at once, and must not let its sender switch the other keys' limits off.
            if (failed.Failure is InvalidRequest or TooLarge or QuotaExceeded)
            {
                _client.Breaker.OnResponse();
            }
            else
            {
                _client.Breaker.OnFailure(options.Timeout, Now);
            }

            if (_client.Breaker.ShouldLog(Now))
            {
                _client.Environment.GetLogger(_client.Actor, typeof(ReplicatedRateLimiter)).Warning(
                    "A rate limiter failed to count in group {Group}, and decides without the other processes: {Reason}",
                    _client.Settings.Group, failed.Message);
            }

            return null;
        }
    }
}
