namespace Raft;

/// <summary>
/// A built-in state machine that needs real time, because log time leaves out an outage. From
/// <see cref="GroupLevel.RealTimeExpiry"/> on, it learns the time before the first command or read of each term.
/// </summary>
internal interface IClockObserver
{
    /// <summary>Applies an entry that records the voters' clocks. It must be deterministic, like a command.</summary>
    /// <param name="logTime">The entry's log time.</param>
    /// <param name="realTime">The real time at that entry, in milliseconds since the Unix epoch.</param>
    /// <returns>The number of keys whose time has passed, and that have yet to be deleted.</returns>
    long OnClocksRead(long logTime, TimeBounds realTime);
}

/// <summary>A time as far as the voters' clocks prove it. A minority of wrong clocks can only widen the bounds.</summary>
/// <param name="Earliest">The time that a majority has reached, in milliseconds.</param>
/// <param name="Latest">The time that a majority has not passed, in milliseconds.</param>
internal readonly record struct TimeBounds(long Earliest, long Latest)
{
    public TimeBounds Shift(long milliseconds) => new(Earliest + milliseconds, Latest + milliseconds);
}
