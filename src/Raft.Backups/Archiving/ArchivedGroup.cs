using Akka.Event;
using Raft.Backups.Stores;

namespace Raft.Backups.Archiving;

/// <summary>A group that is archived, and what its archiver and its replays share.</summary>
/// <param name="System">The actor system of the group's client.</param>
/// <param name="Backup">The group's client, and its way of backing up.</param>
/// <param name="Store">The store that holds the archive.</param>
/// <param name="Settings">The intervals, and the number of bases to keep.</param>
internal sealed record ArchivedGroup(ActorSystem System, GroupBackup Backup, IObjectStore Store, ArchiveSettings Settings)
{
    public string Name => Backup.Name;

    /// <summary>
    /// Whether its log is archived beside the bases. That of a state machine that persists itself is not, because a replay would
    /// write to wherever the servers' state is.
    /// </summary>
    public bool HasLog { get; init; } = true;

    public RaftClient Client => Backup.Client;

    public TimeProvider Time => Client.Environment.Time;

    public ILoggingAdapter Log { get; } = Logging.GetLogger(System, typeof(ArchivedGroup));

    public Task<ImmutableArray<TimelineFolder>> ListTimelinesAsync(CancellationToken cancellationToken) =>
        TimelineFolder.ListAsync(Store, Name, cancellationToken);

    /// <summary>Lists the timelines that have objects, with their ends.</summary>
    /// <param name="isWanted">Selects the timelines by their names.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    public async Task<List<TimelineEnd>> ListEndsAsync(Predicate<Timeline> isWanted, CancellationToken cancellationToken)
    {
        var ends = new List<TimelineEnd>();
        foreach (var folder in await ListTimelinesAsync(cancellationToken).ConfigureAwait(false))
        {
            if (isWanted(folder.Timeline) && await folder.FindEndAsync(cancellationToken).ConfigureAwait(false) is { } end)
            {
                ends.Add(end);
            }
        }

        return ends;
    }

    public TimelineFolder FolderOf(Timeline timeline) => new(Store, Name, timeline);
}

/// <summary>The settings of the log archive.</summary>
/// <param name="Interval">The time between two segments while the group has writes.</param>
/// <param name="BaseInterval">The time between two bases.</param>
/// <param name="Keep">How many of those intervals stay restorable.</param>
internal sealed record ArchiveSettings(TimeSpan Interval, TimeSpan BaseInterval, int Keep)
{
    private static readonly TimeSpan Century = TimeSpan.FromDays(36_500);

    /// <summary>The lag beyond which the archive is unhealthy. It allows for a failover and a few retries.</summary>
    public TimeSpan MaxLag => TimeSpan.FromSeconds(10) + (5 * Interval);

    /// <summary>The time for which every moment stays restorable.</summary>
    public TimeSpan Retention => TimeSpan.FromSeconds(Math.Min(Keep * BaseInterval.TotalSeconds, Century.TotalSeconds));

    /// <summary>How long a graceful stop waits for the last writes to be archived.</summary>
    public TimeSpan FlushTimeout { get; init; }

    /// <summary>The size beyond which a segment is closed early, in bytes.</summary>
    public int SegmentBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// How often an idle group archives an empty entry. That proves that nothing has happened up to then, and that the store
    /// still accepts writes. It also advances the log time, by which a base becomes due.
    /// </summary>
    public TimeSpan IdleInterval { get; init; } = TimeSpan.FromTicks(Math.Min(2 * TimeSpan.TicksPerMinute, BaseInterval.Ticks));

    /// <summary>How often a leader checks what it has archived since. A store charges for each request.</summary>
    /// <remarks>An idle group should send fewer than 200,000 requests a month, however long its archive is.</remarks>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(40);
}
