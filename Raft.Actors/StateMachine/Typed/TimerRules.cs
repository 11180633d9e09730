namespace Raft.Actors.StateMachine.Typed;

/// <summary>Decides when a timer runs. Times are in milliseconds.</summary>
internal static class TimerRules
{
    private const long MaxRoundingError = 2;

    // A larger step corrects a wrong clock, which may have been years ahead. No delay waits for that time to return.
    private const long MaxClockSetback = 60_000;

    /// <summary>Returns the log time at which a delay ends.</summary>
    public static long GetEndOfDelay(long delay, in TransactionInput input)
    {
        // The log's clock and the wall clock are rounded separately. A timer that had to wait for the difference when it is due
        // would cost another transaction, and later timers could overtake it.
        var rounding = delay == 0 ? 0 : Math.Clamp(input.Timestamp - input.LogTimestamp, 0, MaxRoundingError);
        return input.LogTime + delay + rounding;
    }

    /// <summary>Returns a due timer with a later time if its scheduled time has not come; null if it may run.</summary>
    public static PendingTimer? PostponeIfEarly(PendingTimer timer, in TransactionInput input)
    {
        if (timer.IsWallClock)
        {
            return null;
        }

        if (timer.WasWallClock)
        {
            return timer.ScheduledAt <= (input.ReachedTime ?? input.Timestamp) ? null : timer.ScheduleAt(timer.ScheduledAt);
        }

        // The log time of the group that a backup was restored into may be far ahead of the one in which a delay was measured.
        if (timer.Id.Number <= EffectControl.Read(input.Rows).RestoredUpTo)
        {
            return timer.ScheduledAt <= input.ReachedTime ? null : timer.ScheduleAt(timer.ScheduledAt);
        }

        var remaining = timer.ScheduledAt - input.Timestamp;
        return remaining is > 0 and <= MaxClockSetback ? timer.PostponeTo(input.LogTime + remaining) : null;
    }
}
