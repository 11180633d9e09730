using System.Globalization;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Formats;
using Raft.Tables.Rows;

namespace Raft.Tables.Timers;

/// <summary>The rows, clocks and attempt limit that decide when a timer runs next. Times are in milliseconds.</summary>
/// <param name="Rows">The rows before the transaction.</param>
/// <param name="Timestamp">The wall time that its handler sees.</param>
/// <param name="LogTime">Its log time.</param>
/// <param name="LogTimestamp">The timestamp of the log, which never goes back.</param>
/// <param name="ReachedTime">The wall time that a majority's clocks have reached; null if that is not known.</param>
/// <param name="MaxTimerAttempts">The number of failures after which a timer is parked.</param>
internal readonly record struct TimerInput(
    IRowReader Rows, long Timestamp, long LogTime, long LogTimestamp, long? ReachedTime, int MaxTimerAttempts);

/// <summary>Decides when a timer runs, and when its failures park it. Times are in milliseconds.</summary>
internal static class TimerRules
{
    private const long MinBackoff = 1000;
    private const long MaxBackoff = 300_000;
    private const long MaxRoundingError = 2;
    private const int FirstParkedPosition = 1 << 30;

    // A larger step corrects a wrong clock, which may have been years ahead. No delay waits for that time to return.
    private const long MaxClockSetback = 60_000;

    /// <summary>Returns the log time at which a delay ends.</summary>
    public static long GetEndOfDelay(long delay, in TimerInput input)
    {
        // The log's clock and the wall clock are rounded separately. A timer that had to wait for the difference when it is due
        // would cost another transaction, and later timers could overtake it.
        var rounding = delay == 0 ? 0 : Math.Clamp(input.Timestamp - input.LogTimestamp, 0, MaxRoundingError);
        return input.LogTime + delay + rounding;
    }

    /// <summary>Returns a due timer with a later time if its scheduled time has not come; null if it may run.</summary>
    public static PendingTimer? PostponeIfEarly(PendingTimer timer, in TimerInput input)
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

    /// <summary>Returns a timer after a failed attempt. If it stayed first in line, no other would fire.</summary>
    /// <param name="timer">The timer.</param>
    /// <param name="error">The description of the failure.</param>
    /// <param name="isOwnFault">False if it was refused, as by a full outbox, which ends without an operator's retry.</param>
    /// <param name="nextRun">The time of a recurring timer's next run, if that is known.</param>
    /// <param name="input">The transaction's input.</param>
    /// <returns>The timer, and the failed run as a parked timer of its own if a recurring timer has gone on without it.</returns>
    public static (PendingTimer Timer, PendingTimer? ParkedRun) BackOff(
        PendingTimer timer, string error, bool isOwnFault, long? nextRun, in TimerInput input)
    {
        var attempts = timer.Record.Attempts + 1;
        var isExhausted = isOwnFault && attempts >= input.MaxTimerAttempts;
        var isParked = isExhausted && timer.Recurrence is null;
        var record = new AttemptRecord(timer.Record.Version + 1, attempts, Unfinished: 0, isParked, null).WithError(error);
        var backoff = (long)Math.Min(MaxBackoff, MinBackoff * Math.Pow(2, attempts - 1));
        var postponed = timer.PostponeTo(input.LogTime + backoff) with { Record = record };

        // A run that keeps failing gives way once the next is near. The margin allows for a retry that is late.
        if (!isExhausted || timer.Recurrence is not { Missed: not MissedRuns.RunAll } recurrence
            || nextRun is not { } next || next > input.Timestamp + (2 * backoff))
        {
            return (postponed, null);
        }

        return recurrence.Missed == MissedRuns.Skip
            ? (timer.ScheduleAt(next) with { Record = record with { Attempts = 0 } }, null)
            : (timer.ScheduleAt(next) with { Record = AttemptRecord.None with { Version = record.Version } }, Park(postponed));
    }

    /// <summary>Turns one run of a recurring timer into a parked timer, which an operator can retry or drop.</summary>
    private static PendingTimer Park(PendingTimer run)
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(run.ScheduledAt).UtcDateTime;
        var name = string.Create(CultureInfo.InvariantCulture, $"{run.Name}@{time:s}Z");

        // A failed transaction has no number for a new ID, so the run takes a position that no scheduled timer has.
        var position = FirstParkedPosition + (int)(Crc32C.Of(TimerRows.TimerKey(name)) % FirstParkedPosition);
        return run with
        {
            Name = name,
            Id = new TimerId(run.Id.Number, position),
            Recurrence = null,
            Record = run.Record with { IsParked = true },
        };
    }
}
