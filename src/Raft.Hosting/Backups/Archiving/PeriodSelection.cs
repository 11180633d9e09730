namespace Raft.Backups.Archiving;

/// <summary>Selects the period that a target means, or refuses the target if there is none, or more than one.</summary>
internal static class PeriodSelection
{
    /// <param name="all">The periods of all groups that have had this name.</param>
    /// <param name="own">The identity of the group that runs now; none if it is unknown.</param>
    /// <param name="target">The target.</param>
    /// <exception cref="BackupException">The target is not restorable, or is ambiguous.</exception>
    public static Period Select(IReadOnlyList<Period> all, GroupIdentity own, ArchiveTarget target)
    {
        var periods = all.Where(period => period.Timeline.Name == (target.Timeline ?? period.Timeline.Name)).ToList();
        if (periods.Count == 0)
        {
            throw new BackupException(target.Timeline is null
                ? "the archive has no base of it. Check raft.backup.url, or name only the other groups"
                : $"the archive has no base in a timeline '{target.Timeline}'; see 'raftctl archive list'");
        }

        if (target.Time is { } time)
        {
            return SelectByTime(periods, own, time, target.Tolerance);
        }

        var newest = OfNewestGroup(periods, periods, own);
        if (target.Index is not { } index)
        {
            return Newest(newest);
        }

        var covering = periods.FindAll(period => period.First.Index <= index && index <= period.Last.Index);
        return covering.FindAll(newest.Contains) switch
        {
            [var only] => only,
            [] when covering.Count == 0 => throw OutOfRange($"index {index}", newest, static position => position.Index, index),
            [] => throw Ambiguous($"the archive does not cover index {index}, except for an earlier cluster", covering),
            var several => throw Ambiguous($"several timelines have an index {index}, as after a forced recovery", several),
        };
    }

    /// <summary>
    /// Refuses a period as the latest if the archive shows later writes that it cannot restore, because an object is missing, or
    /// a base was never finished. An operator may accept that loss, but must know of it.
    /// </summary>
    /// <param name="period">The selected period.</param>
    /// <param name="ends">The last entry of each timeline that the target allows, listed before the periods were.</param>
    /// <param name="own">The identity of the group that runs now; none if it is unknown.</param>
    /// <exception cref="BackupException">There are such writes.</exception>
    public static void RequireLatest(Period period, IEnumerable<(Timeline Timeline, LogPosition Last)> ends, GroupIdentity own)
    {
        var selected = period.Timeline;
        foreach (var (timeline, last) in ends)
        {
            var isLater = timeline.Group == selected.Group
                ? (timeline.Recoveries, last.Timestamp, last.Index)
                    .CompareTo((selected.Recoveries, period.Last.Timestamp, period.Last.Index)) > 0
                : selected.Group != own && last.Timestamp > period.Last.Timestamp;
            if (isLater)
            {
                throw new BackupException(
                    $"the archive has entries up to {last}, but can restore only up to {period.Last}, because an object of "
                    + $"timeline {timeline.Name} is missing or was never written. To do without the later writes, use --index "
                    + $"{period.Last.Index} --timeline {selected.Name}");
            }
        }
    }

    /// <summary>
    /// Returns whether a period extends to an entry that the running group has committed. The index alone does not prove it: the
    /// history that a forced recovery has abandoned may be longer, but its terms are lower.
    /// </summary>
    public static bool Reaches(Period period, GroupIdentity own, Applied entry) =>
        period.Timeline.Group == own && period.Last.Index >= entry.Index && period.Last.Term >= entry.Term;

    // After a forced recovery, the abandoned servers may have gone on for a while, but the recovered history is the group's.
    private static Period Newest(IEnumerable<Period> periods) =>
        periods.MaxBy(static period => (period.Timeline.Recoveries, period.Last.Timestamp, period.Last.Index))!;

    private static Period SelectByTime(List<Period> periods, GroupIdentity own, DateTimeOffset time, TimeSpan tolerance)
    {
        var timestamp = time.ToUnixTimeMilliseconds();
        var distance = periods.Min(DistanceOf);
        if (distance > tolerance.TotalMilliseconds)
        {
            throw OutOfRange(ArchiveNames.Format(time), periods, static position => position.Timestamp, timestamp);
        }

        var nearest = periods.FindAll(period => DistanceOf(period) == distance);
        return Newest(OfNewestGroup(nearest, periods, own));

        long DistanceOf(Period period) =>
            Math.Max(0, Math.Max(period.First.Timestamp - timestamp, timestamp - period.Last.Timestamp));
    }

    /// <summary>Returns the running group's among some periods, or else those of its last predecessor.</summary>
    private static List<Period> OfNewestGroup(List<Period> periods, List<Period> all, GroupIdentity own)
    {
        if (periods.FindAll(period => period.Timeline.Group == own) is [_, ..] ownPeriods)
        {
            return ownPeriods;
        }

        var newest = periods.MaxBy(static period => period.Last.Timestamp)!.Timeline.Group;
        var selected = periods.FindAll(period => period.Timeline.Group == newest);

        // A predecessor has ended before its successor began. Otherwise two clusters have shared the URL.
        var lifetime = all.FindAll(period => period.Timeline.Group == newest);
        var start = lifetime.Min(static period => period.First.Timestamp);
        var end = lifetime.Max(static period => period.Last.Timestamp);
        var concurrent = all.FindAll(
            period => period.Timeline.Group != newest && period.Last.Timestamp >= start && period.First.Timestamp <= end);
        return concurrent.Count == 0
            ? selected
            : throw Ambiguous("several clusters have archived it at the same time", [Newest(selected), .. concurrent]);
    }

    private static BackupException Ambiguous(string reason, List<Period> periods) => new(
        $"{reason}. Choose one with --timeline: "
        + string.Join("; ", periods.Select(static period => $"{period.Timeline.Name}, from {period.First} to {period.Last}")));

    private static BackupException OutOfRange(string target, List<Period> periods, Func<LogPosition, long> valueOf, long value)
    {
        var before = periods.Select(static period => period.Last).Where(end => valueOf(end) < value).OrderBy(valueOf).TakeLast(1);
        var after = periods.Select(static period => period.First).Where(start => valueOf(start) > value).OrderBy(valueOf).Take(1);
        return new BackupException(
            $"the archive does not cover {target}. The nearest that it can restore is "
            + string.Join(", or ", before.Concat(after)));
    }
}
