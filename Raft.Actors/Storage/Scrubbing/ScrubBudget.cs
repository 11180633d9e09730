using System.Runtime.CompilerServices;

namespace Raft.Actors.Storage.Scrubbing;

/// <summary>The read rate that the scrubbers of an actor system share, because they share a disk. Thread-safe.</summary>
internal sealed class ScrubBudget
{
    // A read of a few bytes costs the disk a seek too.
    private const long MinBytes = 16 * 1024;

    private static readonly ConditionalWeakTable<ActorSystem, ScrubBudget> BySystem = [];

    // The time at which all reads so far would have ended, one after the other.
    private long _bookedUntil;

    public static ScrubBudget Of(ActorSystem system) => BySystem.GetOrCreateValue(system);

    /// <summary>Books a read, and returns how long the caller must wait before its next one.</summary>
    public TimeSpan Book(long bytes, long bytesPerSecond, TimeSpan now)
    {
        var cost = (long)Math.Ceiling((double)Math.Max(bytes, MinBytes) * TimeSpan.TicksPerSecond / bytesPerSecond);
        while (true)
        {
            var booked = Volatile.Read(ref _bookedUntil);
            var next = Math.Max(booked, now.Ticks) + cost;
            if (Interlocked.CompareExchange(ref _bookedUntil, next, booked) == booked)
            {
                return TimeSpan.FromTicks(next - now.Ticks);
            }
        }
    }
}
