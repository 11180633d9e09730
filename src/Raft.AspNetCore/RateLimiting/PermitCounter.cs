using Raft.Collections;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.RateLimiting;

/// <summary>The response to a request for permits.</summary>
/// <param name="IsGranted">Whether the permits were counted.</param>
/// <param name="Count">The permits that the window has used.</param>
/// <param name="TimeLeft">The time until the window ends.</param>
/// <param name="Version">The key's version, which orders concurrent responses.</param>
internal readonly record struct PermitCount(bool IsGranted, long Count, TimeSpan TimeLeft, long Version);

/// <summary>Counts the permits of one limit in a key of a dictionary.</summary>
internal abstract class PermitCounter
{
    public abstract TimeProvider Time { get; }

    /// <summary>Creates the counter. Its key names the limit and the window, so that no other limit can share it.</summary>
    public static PermitCounter Create(
        IReplicatedDictionary<string, long> counters, string key, ReplicatedRateLimiterOptions options)
    {
        var window = KeyValueCommand.ToMilliseconds(options.Window);
        var stored = FormattableString.Invariant($"{options.PermitLimit}/{window}ms/{key}");
        return counters is ReplicatedDictionary<string, long> replicated
            ? new GroupPermitCounter(replicated, stored, options)
            : new FakePermitCounter(counters, stored, options);
    }

    /// <summary>Counts permits unless they exceed the limit. Returns null if the group has not decided in time.</summary>
    public abstract Task<PermitCount?> TryCountAsync(int permits, CancellationToken cancellationToken);

    /// <summary>Counts through the interface alone, in an application's own implementation of it.</summary>
    private sealed class FakePermitCounter(
        IReplicatedDictionary<string, long> counters, string key, ReplicatedRateLimiterOptions options) : PermitCounter
    {
        public override TimeProvider Time => TimeProvider.System;

        public override async Task<PermitCount?> TryCountAsync(int permits, CancellationToken cancellationToken)
        {
            try
            {
                var count = await counters.IncrementAsync(key, permits, options.Window, cancellationToken).ConfigureAwait(false);
                var isGranted = count <= options.PermitLimit;
                if (!isGranted)
                {
                    await counters.IncrementAsync(key, -permits, options.Window, cancellationToken).ConfigureAwait(false);
                }

                var stored = await counters.GetAsync(key, cancellationToken: cancellationToken).ConfigureAwait(false);

                // The fake's clock is unknown, so a count of 0 makes the limiter ask again instead of remembering a refusal.
                return new(isGranted, Count: 0, stored?.TimeToLive ?? options.Window, stored?.Version ?? 0);
            }
            catch (RaftRequestException)
            {
                return null;
            }
        }
    }
}
