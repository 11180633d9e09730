using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>The application's own record of a pending timer.</summary>
/// <param name="Write">The write that first scheduled it, which is also its name.</param>
/// <param name="Run">The run of the handler that last scheduled it, so a replaced timer has another.</param>
internal sealed record Reminder(long Write, long Run)
{
    /// <summary>The log time at which its delay ends.</summary>
    public TimeSpan LogTime { get; init; }

    /// <summary>The timestamp at which its delay ends; null for a time of day.</summary>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>Its time of day, or the earliest one of its next run; null for a delay.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>Null unless it recurs.</summary>
    public MissedRuns? Missed { get; init; }
}

/// <summary>Uses one key's timers in every way that the API allows, within one transaction, and checks each firing.</summary>
internal sealed class Reminders(
    TypedService service, List<Reminder> pending, CommandContext context, Func<Reminder, IRaftCommand> newRing)
{
    private static readonly TimeSpan UsualPeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan OtherPeriod = TimeSpan.FromSeconds(3);

    // A delay does not wait for clocks that were set back by more than a minute. A negative delay counts as none.
    private static readonly TimeSpan MaxSetback = TimeSpan.FromSeconds(59);

    private SeededRandom Random => service.HandlerRandom;

    public void OnWrite(long write)
    {
        switch (Random.Next(8))
        {
            case < 3:
                Schedule(write);
                break;
            case 3 when pending is [.., var replaced]:
                pending.Remove(replaced);
                Schedule(replaced.Write);
                break;
            case 4 when pending is [var cancelled, ..]:
                pending.Remove(cancelled);
                Cancel(cancelled.Write);
                break;
            case > 4 when service.Cluster.Plan.HasWideWorkload && pending.Count > 0:
                var recurring = pending.Find(static one => one.Missed is not null);
                Reschedule(recurring ?? pending[Random.Next(pending.Count)], isFromOwnHandler: false);
                break;
        }
    }

    public void OnRing(long write, long run)
    {
        var reminder = pending.Find(one => one.Write == write && one.Run == run);
        HandlerCheck.Require(reminder is not null, $"a timer fired twice, or after it was cancelled or replaced; {write}");
        CheckTime(reminder);
        pending.Remove(reminder);
        if (reminder.Missed is not null && Random.Chance(0.6))
        {
            service.Cluster.Coverage.Add("timer recurred");
            pending.Add(reminder with { Time = context.ScheduledTime + service.Schedules[reminder].Period });
            if (service.Cluster.Plan.HasWideWorkload && Random.Chance(0.2))
            {
                Reschedule(pending[^1], isFromOwnHandler: true);
            }
        }
        else if (Random.Chance(0.15))
        {
            ScheduleOnce(new Reminder(write, service.NextRun()));
        }
        else if (reminder.Missed is not null)
        {
            Cancel(write);
        }
    }

    private void CheckTime(Reminder reminder)
    {
        HandlerCheck.Require(context.LogTime >= reminder.LogTime, $"a timer fired before its delay had passed; {reminder}");
        var earliness = (reminder.Deadline ?? reminder.Time) - context.Timestamp;
        var isCorrected = reminder.Deadline is not null && earliness > MaxSetback && service.Cluster.Clocks.HaveStepped;
        HandlerCheck.Require(
            context.ScheduledTime <= context.Timestamp && (earliness <= TimeSpan.Zero || isCorrected),
            $"a timer fired before its scheduled time; {reminder} by {earliness}");
        if (reminder.Time is not { } expected)
        {
            return;
        }

        var time = context.ScheduledTime!.Value;
        HandlerCheck.Require(time >= expected, $"a timer repeated a run; {reminder}");
        HandlerCheck.Require(time == expected || MayOmitRuns(reminder), $"a timer omitted a run; {reminder}");
        HandlerCheck.Require(
            service.Effects.HasTimeCome(reminder.Write, time, context.Timestamp), $"a timer fired before its time; {reminder}");
    }

    private bool MayOmitRuns(Reminder reminder) =>
        reminder.Missed is MissedRuns.RunOnce or MissedRuns.Skip || service.Schedules[reminder].InheritsOmissions;

    private void Schedule(long write)
    {
        var reminder = new Reminder(write, service.NextRun());
        if (Random.Chance(0.75))
        {
            ScheduleOnce(reminder);
            return;
        }

        // An earlier timer with this name and schedule would keep its next run.
        context.Cancel($"{write}");
        ScheduleRecurring(reminder, NewCall() with { Period = UsualPeriod });
    }

    /// <summary>Schedules a pending timer again without cancelling it: with the same schedule, with another, or once.</summary>
    private void Reschedule(Reminder replaced, bool isFromOwnHandler)
    {
        pending.Remove(replaced);
        var reminder = new Reminder(replaced.Write, service.NextRun());
        var period = service.Schedules[replaced].Period;

        // The operator may have dropped the timer, which then has no next run to keep.
        if (Random.Chance(0.3) || service.Operator.DroppedTimers.Contains($"{replaced.Write}"))
        {
            ScheduleOnce(reminder);
        }
        else if (period is null || Random.Chance(0.3))
        {
            ScheduleRecurring(reminder, NewCall() with { Period = period == UsualPeriod ? OtherPeriod : UsualPeriod });
        }
        else
        {
            var repeat = NewCall() with
            {
                Period = period,
                IsRepeat = true,
                IsFromOwnHandler = isFromOwnHandler,
                InheritsOmissions = MayOmitRuns(replaced),
            };
            ScheduleRecurring(reminder with { Time = replaced.Time }, repeat);
        }
    }

    private ScheduleCall NewCall() => new(context.LogTime, context.Timestamp);

    private void ScheduleRecurring(Reminder reminder, ScheduleCall call)
    {
        var period = call.Period!.Value.Ticks;
        var missed = Random.Pick(MissedRuns.RunOnce, MissedRuns.RunAll, MissedRuns.Skip);
        var first = context.Timestamp.AddTicks(period - (context.Timestamp.UtcTicks % period));
        service.Schedules[reminder] = call;
        context.ScheduleRecurring($"{reminder.Write}", call.Cron!, "UTC", newRing(reminder), missed);
        pending.Add(reminder with { Time = reminder.Time ?? first, Missed = missed });
    }

    private void ScheduleOnce(Reminder reminder)
    {
        service.Schedules[reminder] = NewCall();

        // Some delays are negative, and some times have passed.
        var delay = TimeSpan.FromMilliseconds(Random.Next(6000) - 1000);
        if (Random.Chance(0.5))
        {
            context.Schedule($"{reminder.Write}", delay, newRing(reminder));
            pending.Add(reminder with { LogTime = context.LogTime + delay, Deadline = context.Timestamp + delay });
        }
        else
        {
            context.Schedule($"{reminder.Write}", context.Timestamp + delay, newRing(reminder));
            pending.Add(reminder with { Time = context.Timestamp + delay });
        }
    }

    private void Cancel(long write) => HandlerCheck.Require(
        context.Cancel($"{write}") || service.Operator.DroppedTimers.Contains($"{write}"), $"a pending timer was lost; {write}");
}
