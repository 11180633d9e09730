namespace Raft.Actors.Elections;

/// <summary>
/// Bounds how many elections the groups of one process begin in a second. A thousand at once overload it: each new leader loses
/// its lease to the others' elections, and they never end. Any thread may ask.
/// </summary>
internal sealed class ElectionPace
{
    /// <summary>So many may begin in each second, and all of them at once.</summary>
    public const int PerSecond = 40;

    private const long Spacing = TimeSpan.TicksPerSecond / PerSecond;

    // The time at which all elections so far would have begun, one after the other.
    private long _bookedUntil;

    /// <summary>Whether an election may begin now. If so, it counts.</summary>
    public bool TryBegin(TimeSpan now)
    {
        while (true)
        {
            var booked = Volatile.Read(ref _bookedUntil);
            var next = Math.Max(booked, now.Ticks) + Spacing;
            if (next - now.Ticks > TimeSpan.TicksPerSecond)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref _bookedUntil, next, booked) == booked)
            {
                return true;
            }
        }
    }
}
