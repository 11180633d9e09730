using Raft.Actors.Common.Logging;

namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>
/// Limits how many elections the groups of one process start per second. A thousand simultaneous elections overload the
/// process, so that each new leader loses its leader lease and the elections never end. No fixed rate suits every machine, so
/// the rate falls while election timers fire late. Thread-safe.
/// </summary>
internal sealed class ElectionRateLimiter
{
    /// <summary>The sustained rate of a process that is not overloaded, which is also the burst size.</summary>
    public const int PerSecond = 40;

    private const long MinSpacing = TimeSpan.TicksPerSecond / PerSecond;

    // However overloaded the process is, some elections start.
    private const long MaxSpacing = 10 * MinSpacing;

    // The lag is averaged over about this many timers. One late timer is then no reason to slow down, and the few punctual
    // timers of an overloaded process are no reason to speed up.
    private const int LagSamples = 256;

    // The average also decays with time, because few timers expire once an overload has ended.
    private const double LagHalfLife = 2 * TimeSpan.TicksPerSecond;

    // The time at which all elections so far would have started if they were evenly spaced.
    private readonly LogRateLimiter _logLimiter = new();
    private long _reservedUntil;
    private volatile AverageLag _lag = new(0, TimeSpan.Zero);

    /// <summary>Acquires a permit to start an election. Returns false if the limit is reached.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="timerLag">How late the caller's election timer was handled.</param>
    public bool TryAcquire(TimeSpan now, TimeSpan timerLag)
    {
        var spacing = Math.Clamp(UpdateAverageLag(now, timerLag), MinSpacing, MaxSpacing);
        while (true)
        {
            var reserved = Volatile.Read(ref _reservedUntil);
            var next = Math.Max(reserved, now.Ticks) + spacing;
            if (next - now.Ticks > TimeSpan.TicksPerSecond)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref _reservedUntil, next, reserved) == reserved)
            {
                return true;
            }
        }
    }

    /// <summary>Returns whether to log a postponed election. All groups together log one per 30 seconds.</summary>
    public bool ShouldLog(TimeSpan now) => _logLimiter.ShouldLog(now, out _);

    private long UpdateAverageLag(TimeSpan now, TimeSpan timerLag)
    {
        var (ticks, sampledAt) = _lag;
        var previous = (long)(ticks * Math.Pow(0.5, Math.Max(0, (now - sampledAt).Ticks) / LagHalfLife));
        var average = previous + ((Math.Clamp(timerLag.Ticks, 0, TimeSpan.TicksPerSecond) - previous) / LagSamples);

        // A concurrent caller's sample may be overwritten, which an average tolerates.
        _lag = new AverageLag(average, now);
        return average;
    }

    private sealed record AverageLag(long Ticks, TimeSpan SampledAt);
}
