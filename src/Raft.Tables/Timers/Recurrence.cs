using Raft.Tables.Timers;

namespace Raft;

/// <summary>A recurring timer's policy for runs that were due while its group was down or paused, or it failed.</summary>
public enum MissedRuns
{
    /// <summary>
    /// It fires once for all of them, as soon as possible. A run that keeps failing is parked as a timer of its own.
    /// </summary>
    RunOnce,

    /// <summary>It fires for each of them, in order. <see cref="CommandContext.ScheduledTime"/> tells them apart.</summary>
    RunAll,

    /// <summary>It does not fire for a time that passed more than a minute ago.</summary>
    Skip,
}

/// <summary>The schedule of a recurring timer. Times are in milliseconds since the Unix epoch.</summary>
/// <param name="Cron">The cron expression.</param>
/// <param name="TimeZone">The ID of the time zone.</param>
/// <param name="Missed">The rule for missed runs.</param>
internal sealed record Recurrence(string Cron, string TimeZone, MissedRuns Missed)
{
    private const long MaxLateness = 60_000;

    public bool Skips(long scheduledAt, long now) => Missed == MissedRuns.Skip && now - scheduledAt > MaxLateness;

    /// <summary>Returns the run that follows one that is due; null if there is none.</summary>
    public long? FindSuccessor(long scheduledAt, long now) => Missed switch
    {
        MissedRuns.RunAll => FindNext(scheduledAt),
        MissedRuns.Skip => FindNext(Math.Max(scheduledAt, now - MaxLateness)),
        _ => FindNext(Math.Max(scheduledAt, now)),
    };

    /// <summary>Returns the first run after a time; null if there is none.</summary>
    /// <exception cref="ArgumentException">The expression is malformed, or this server does not know the time zone.</exception>
    public long? FindNext(long after)
    {
        if (!TimeZoneInfo.TryFindSystemTimeZoneById(TimeZone, out var zone))
        {
            throw new ArgumentException(
                $"this server does not know the time zone '{TimeZone}'; use an IANA name such as Europe/Berlin, which needs "
                + "the package tzdata on Linux, and ICU on Windows (no InvariantGlobalization)");
        }

        return new CronSchedule(Cron, zone).FindNext(DateTimeOffset.FromUnixTimeMilliseconds(after))?.ToUnixTimeMilliseconds();
    }
}
