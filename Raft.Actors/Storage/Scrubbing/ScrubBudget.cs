using System.Runtime.CompilerServices;

namespace Raft.Actors.Storage.Scrubbing;

/// <summary>
/// A read rate limiter that all scrubbers of an actor system share, because they share a disk. Thread-safe.
/// </summary>
internal sealed class ScrubBudget
{
    // The minimum charge per read: even a small read costs a disk seek.
    private const long MinBytes = 16 * 1024;

    private static readonly ConditionalWeakTable<ActorSystem, ScrubBudget> BySystem = [];

    // The time at which all reads so far would have finished if they ran sequentially at the rate limit.
    private long _reservedUntil;

    public static ScrubBudget Of(ActorSystem system) => BySystem.GetOrCreateValue(system);

    /// <summary>Charges a read against the budget, and returns how long the caller must wait before its next read.</summary>
    public TimeSpan Reserve(long bytes, long bytesPerSecond, TimeSpan now)
    {
        var cost = (long)Math.Ceiling((double)Math.Max(bytes, MinBytes) * TimeSpan.TicksPerSecond / bytesPerSecond);
        while (true)
        {
            var reserved = Volatile.Read(ref _reservedUntil);
            var next = Math.Max(reserved, now.Ticks) + cost;
            if (Interlocked.CompareExchange(ref _reservedUntil, next, reserved) == reserved)
            {
                return TimeSpan.FromTicks(next - now.Ticks);
            }
        }
    }
}
