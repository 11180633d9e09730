using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Timers;

namespace Raft.Simulation.Product;

/// <summary>One call with which a handler has scheduled a timer.</summary>
/// <param name="LogTime">The handler's log time.</param>
/// <param name="Timestamp">The handler's timestamp.</param>
internal sealed record ScheduleCall(TimeSpan LogTime, DateTimeOffset Timestamp)
{
    /// <summary>The time between two runs; null unless the timer recurs.</summary>
    public TimeSpan? Period { get; init; }

    /// <summary>Whether it repeats the schedule of a pending timer, which therefore keeps its next run.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>Whether the timer's own handler has called, so that its next run is the one after the current one.</summary>
    public bool IsFromOwnHandler { get; init; }

    /// <summary>Whether the timer whose next run it keeps was allowed to omit runs.</summary>
    public bool InheritsOmissions { get; init; }

    public string? Cron => Period is { } period ? $"*/{period.Seconds} * * * * *" : null;
}

/// <summary>
/// Compares each timer that a transaction schedules with what its handler has asked for. A timer must inherit nothing from the
/// one that it replaces, unless it repeats that one's recurring schedule. <see cref="Reminders"/> notices only a timer that fires
/// early, but not one that is late, or that begins with its predecessor's failures.
/// </summary>
internal sealed class TimerSchedules(SimulatedCluster cluster)
{
    // The log's clock and the wall clock are rounded separately.
    private const long MaxRoundingError = 2;

    private readonly Dictionary<long, ScheduleCall> _calls = [];
    private readonly HashSet<long> _checkedRuns = [];

    /// <summary>The call that has scheduled a reminder.</summary>
    public ScheduleCall this[Reminder reminder]
    {
        get => _calls[reminder.Run];
        set => _calls[reminder.Run] = value;
    }

    /// <summary>Checks the reminders that a transaction adds to a folder, before it changes the timers.</summary>
    public void OnApplying(TimerTable timers, TransactionRecord transaction, Folder folder)
    {
        foreach (var reminder in folder.Timers.Where(reminder => _checkedRuns.Add(reminder.Run)))
        {
            var name = $"{reminder.Write}";
            var key = TimerRows.TimerKey(name);
            var value = Array.Find(transaction.Writes, write => write.Key.Span.SequenceEqual(key)).Value;
            var stored = value is { } bytes ? TimerRows.ReadTimer(StoredRow.Of(key, bytes.Span)) : null;
            var replaced = timers.Find(name);
            if (replaced is not null)
            {
                cluster.Coverage.Add(this[reminder].IsRepeat ? "timer schedule repeated" : "timer rescheduled");
            }

            if (FindDifference(reminder, stored, replaced) is { } difference)
            {
                cluster.Report($"a scheduled timer {difference}; {reminder} by {this[reminder]} is {stored}, and was {replaced}");
            }
        }
    }

    /// <summary>Checks that the queue has each timer once, as it was last written, and that the earliest one is next.</summary>
    public void OnApplied(TimerTable timers, TransactionRecord transaction)
    {
        foreach (var write in transaction.Writes.Where(static write => RowKeys.KindOf(write.Key.Span) == RowKind.Timer))
        {
            var name = TimerRows.TimerNameOf(write.Key.Span);
            var written = write.Value is { } value ? TimerRows.ReadTimer(StoredRow.Of(write.Key.Span, value.Span)) : null;
            var queued = Array.FindAll(timers.ToArray(), timer => timer.Name == name);
            if (queued.Length > 1 || PositionOf(queued.FirstOrDefault()) != PositionOf(written))
            {
                cluster.Report($"a timer is not queued as written; {written} as {string.Join<PendingTimer>(", ", queued)}");
            }

            // With this offset, log times and wall times are comparable.
            var offset = transaction.Timestamp;
            var earliest = timers.ToArray().Where(static timer => !timer.Record.IsParked)
                .Min(timer => (long?)timer.DueInLogTime(offset));
            if (!timers.IsPaused && timers.GetNextDue(offset) != earliest)
            {
                cluster.Report($"the next timer is not the earliest; after {written}");
            }
        }

        static (TimerId?, long?, bool?) PositionOf(PendingTimer? timer) => (timer?.Id, timer?.Due, timer?.IsWallClock);
    }

    private static bool IsOnTime(Reminder reminder, ScheduleCall call, PendingTimer stored)
    {
        var now = call.Timestamp.ToUnixTimeMilliseconds();
        if (reminder.Time?.ToUnixTimeMilliseconds() is { } time)
        {
            // A time that has passed is due at some time up to now.
            return stored is { IsWallClock: true, WasWallClock: false } && stored.ScheduledAt == time
                && stored.Due >= time && stored.Due <= Math.Max(time, now);
        }

        var delay = Math.Max(0, reminder.Deadline!.Value.ToUnixTimeMilliseconds() - now);
        var lateness = stored.Due - (long)call.LogTime.TotalMilliseconds - delay;
        return stored is { IsWallClock: false, WasWallClock: false } && stored.ScheduledAt == now + delay
            && lateness is >= 0 and <= MaxRoundingError;
    }

    private static string? FindDifferenceOfRepeat(ScheduleCall call, PendingTimer stored, PendingTimer? replaced)
    {
        if (replaced is null)
        {
            return "has no predecessor";
        }

        if (stored.ScheduledAt != replaced.ScheduledAt || stored.IsWallClock != replaced.IsWallClock)
        {
            return "has not kept its next run";
        }

        if (stored.Record != replaced.Record)
        {
            return "has not kept its record of attempts";
        }

        // Only a timer that has failed waits in log time, and it is retried at once.
        var due = replaced.IsWallClock ? replaced.Due : Math.Min(replaced.Due, (long)call.LogTime.TotalMilliseconds);
        return stored.Due == due ? null : "is due at another time";
    }

    private string? FindDifference(Reminder reminder, PendingTimer? stored, PendingTimer? replaced)
    {
        if (stored is null)
        {
            return "was not stored";
        }

        if (((SecondRelease.Alarm)TypedPayloads.Decode<SecondRelease.Alarm>(stored.Command)!).Run != reminder.Run)
        {
            return "has another command";
        }

        var call = this[reminder];
        if (stored.Recurrence?.Cron != call.Cron || stored.Recurrence?.Missed != reminder.Missed)
        {
            return "has another schedule";
        }

        if (call is { IsRepeat: true, IsFromOwnHandler: false })
        {
            return FindDifferenceOfRepeat(call, stored, replaced);
        }

        if (stored.Id == replaced?.Id || stored.Record != AttemptRecord.None)
        {
            return "has inherited an identity or attempts";
        }

        // The run after the current one depends on the runs that were missed, so it is checked when it fires.
        return call.IsRepeat || IsOnTime(reminder, call, stored) ? null : "is due at another time";
    }
}
