namespace Raft.Actors.Elections;

/// <summary>
/// Limits how many elections the groups of one process start per second. A thousand simultaneous elections overload the
/// process, so that each new leader loses its leader lease and the elections never end. Thread-safe.
/// </summary>
internal sealed class ElectionRateLimiter
{
    /// <summary>The sustained rate, which is also the burst size.</summary>
    public const int PerSecond = 40;

    private const long Spacing = TimeSpan.TicksPerSecond / PerSecond;

    // The time at which all elections so far would have started if they were evenly spaced.
    private long _reservedUntil;

    /// <summary>Acquires a permit to start an election. Returns false if the limit is reached.</summary>
    public bool TryAcquire(TimeSpan now)
    {
        while (true)
        {
            var reserved = Volatile.Read(ref _reservedUntil);
            var next = Math.Max(reserved, now.Ticks) + Spacing;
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
}
