namespace Raft.Backups.Archiving;

/// <summary>The result of comparing an archived entry with the leader's log.</summary>
internal enum EntryOrigin
{
    /// <summary>The log has exactly that entry.</summary>
    Own,

    /// <summary>The log is compacted beyond it, and nothing contradicts it.</summary>
    Unknown,

    /// <summary>The log has another entry there, or ends before it. It was rolled back, or the cluster has a copy.</summary>
    Foreign,
}

/// <summary>Decides which timeline a leader continues, and which one a target means. Neither depends on a time.</summary>
internal static class TimelineChoice
{
    /// <summary>Returns the timeline that a new leader continues; null if it must begin one.</summary>
    /// <param name="timelines">The timelines with the leader's group identity and recoveries.</param>
    public static TimelineEnd? ToContinue(IReadOnlyList<(TimelineEnd End, EntryOrigin Origin)> timelines)
    {
        // All of these are beginnings of this log, so the longest lacks nothing that the others have.
        var own = timelines.Where(static timeline => timeline.Origin == EntryOrigin.Own)
            .Select(static timeline => timeline.End)
            .OrderByDescending(static end => end.Last.Index)
            .ToList();
        if (own.Find(static end => end.IsOpen) is { } continued)
        {
            return continued;
        }

        // After a gap, the log proves nothing. If the cluster has ever had a copy, this group may be that copy.
        if (timelines is [{ Origin: EntryOrigin.Unknown, End.IsOpen: true } only])
        {
            return only.End;
        }

        // A restore of this archive into another cluster has closed it, although this one runs on.
        return own.FirstOrDefault();
    }

    /// <summary>
    /// Requires that all timelines are one cluster's. A rehearsal closes production's timeline, so the open one may be a test's.
    /// </summary>
    /// <exception cref="BackupException">A person must choose.</exception>
    public static void RequireOneCluster(IReadOnlyList<TimelineEnd> timelines)
    {
        if (timelines.DistinctBy(static end => end.Timeline.Group).Count() > 1)
        {
            throw new BackupException(
                "several clusters have used this store. Choose the timeline that ends at the time of the loss, with --group and "
                + $"--timeline: {string.Join("; ", timelines)}");
        }
    }

    /// <summary>Returns the timeline that a target means.</summary>
    /// <remarks>
    /// It never ranks open timelines by time or by recoveries, because a rehearsal on a copy would win by both.
    /// </remarks>
    /// <param name="timelines">The timelines of all groups that have had this name.</param>
    /// <param name="name">The one that the operator has named, or else the running group's; null if there is neither.</param>
    /// <exception cref="BackupException">There is no such timeline, or a person must choose.</exception>
    public static TimelineEnd ToRead(IReadOnlyList<TimelineEnd> timelines, string? name)
    {
        if (timelines.Count == 0)
        {
            throw new BackupException("the archive has no base of it. Check raft.backup.url, or name only the other groups");
        }

        if (name is not null)
        {
            return timelines.FirstOrDefault(end => end.Timeline.Name == name) ?? throw new BackupException(
                $"the archive has no base in a timeline '{name}'. Check that all servers have the same raft.backup.url. It has "
                + string.Join("; ", timelines));
        }

        var open = timelines.Where(static end => end.IsOpen).ToList();
        if (open is [var only])
        {
            return only;
        }

        var problem = open.Count == 0 ? "all of its timelines are closed" : "it has several open timelines, which differ";
        throw new BackupException($"{problem}. Choose one with --group and --timeline: {string.Join("; ", timelines)}");
    }
}
