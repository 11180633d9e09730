using Raft.Actors.Protocol.Stored;

namespace Raft.Backups.Archiving;

/// <summary>An index that a timeline can restore.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Period">The period that contains the index.</param>
/// <param name="Index">The index.</param>
internal sealed record RestorePoint(ArchivedTimeline Timeline, Period Period, long Index);

/// <summary>A timeline as one listing has shown it. It turns a target into an index, or refuses it.</summary>
internal sealed class ArchivedTimeline
{
    // The names of a busy hour need four requests, and about a megabyte.
    private const int HoursAtOnce = 16;

    private readonly TimelineContents _contents;

    // All that was listed. The periods end before a fork, but this does not.
    private readonly TimelineSurvey _whole;

    private ArchivedTimeline(TimelineFolder folder, TimelineContents contents, TimelineSurvey whole, TimelineSurvey usable)
    {
        Folder = folder;
        _contents = contents;
        _whole = whole;
        Periods = usable.Periods;
    }

    public TimelineFolder Folder { get; }

    /// <summary>The periods, oldest first.</summary>
    public ImmutableArray<Period> Periods { get; }

    /// <summary>The other timelines, which errors and previews name.</summary>
    public IReadOnlyList<TimelineEnd> Others { get; set; } = [];

    /// <inheritdoc cref="BackupGroup.OtherTimelines"/>
    public string? OtherTimelines => Others.Count == 0 ? null : string.Join("; ", Others);

    private string Name => Folder.Timeline.Name;

    /// <summary>Lists a timeline without the named damaged objects, and passes its segments to some searches.</summary>
    public static async Task<ArchivedTimeline> ListAsync(
        TimelineFolder folder, TimeSearch[] searches, CancellationToken cancellationToken, HashSet<string>? damaged = null)
    {
        damaged ??= [];
        var contents = await folder.ListAsync(cancellationToken).ConfigureAwait(false);
        contents = contents with { Bases = contents.Bases.RemoveAll(stored => damaged.Contains(stored.Name)) };
        var whole = await SurveyAsync(long.MaxValue, searches).ConfigureAwait(false);
        var usable = whole.ForkIndex is { } fork ? await SurveyAsync(fork, []).ConfigureAwait(false) : whole;
        return new ArchivedTimeline(folder, contents, whole, usable);

        async Task<TimelineSurvey> SurveyAsync(long before, TimeSearch[] receivers)
        {
            var survey = new TimelineSurvey(contents.Bases.RemoveAll(stored => stored.Last.Index >= before));
            var start = contents.Bases.FirstOrDefault()?.Last ?? default;
            var segments = folder.ListAheadAsync(contents, start, HoursAtOnce, cancellationToken)
                .Where(candidate => candidate.Last.Index < before && !damaged.Contains(candidate.Name));
            await foreach (var segment in segments.ConfigureAwait(false))
            {
                survey.Add(segment);
                Array.ForEach(receivers, search => search.Add(segment));
            }

            return survey;
        }
    }

    public ArchivedLog ReadLog(LogPosition start, long lastIndex) =>
        new(Folder, Folder.ListSegmentsAsync(_contents, start, CancellationToken.None), start, lastIndex)
        {
            ReadAhead = ArchivedLog.ForReplay,
        };

    /// <summary>Returns an entry that the timeline can restore, as an operator sees it. It reads at most one segment.</summary>
    public async Task<Moment> FindMomentAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        var stored = point.Period.Bases.Last(candidate => candidate.Last.Index <= point.Index);
        if (stored.Last.Index == point.Index)
        {
            return stored.Moment;
        }

        var listed = await Folder.ListAheadAsync(_contents, stored.Last, HoursAtOnce, cancellationToken)
            .FirstOrDefaultAsync(segment => segment.Continues(point.Index - 1), cancellationToken).ConfigureAwait(false)
            ?? throw new InvalidDataException($"timeline {Name} no longer has entry {point.Index}; it may have expired");
        var read = await Folder.ReadAsync(listed, cancellationToken).ConfigureAwait(false);
        return Moment.Of(read.Entries[(int)(point.Index - listed.First.Index)]);
    }

    /// <summary>Returns the last entry. An operator may accept that it cannot be restored, but must know of it.</summary>
    /// <exception cref="InvalidDataException">It cannot be restored.</exception>
    public RestorePoint FindLatest()
    {
        var period = RequirePeriods()[^1];
        if (period.Last.Index == _whole.End.Index && _whole.ForkIndex is null)
        {
            return new(this, period, period.Last.Index);
        }

        var cause = DescribeFork() ?? $"an object of timeline {Name} is missing or was never written";
        throw new InvalidDataException(
            $"the archive has entries up to index {_whole.End.Index}, but can restore only up to {period.Last}, because {cause}. "
            + $"To do without the later writes, use --index {period.Last.Index} --timeline {Name}");
    }

    /// <exception cref="BackupException">No period has the index.</exception>
    public RestorePoint FindIndex(long index) =>
        RequirePeriods().FirstOrDefault(candidate => candidate.Contains(index)) is { } period
            ? new(this, period, index)
            : throw NotCovered($"index {index}", moment => moment.Index.CompareTo(index));

    /// <summary>Returns the newest base that is not later than a time, for a group without a log.</summary>
    public RestorePoint FindBase(DateTimeOffset time) =>
        FindIndex((RequirePeriods().LastOrDefault(period => period.First.Time <= time) ?? throw NotCovered(time)).First.Index);

    /// <summary>Returns the last entry before the time of a search that was passed to <see cref="ListAsync"/>.</summary>
    /// <exception cref="BackupException">No period has the time, or it could mean two states.</exception>
    public async Task<RestorePoint> FindTimeAsync(TimeSearch search, CancellationToken cancellationToken)
    {
        var reached = await search.FindLastReachedAsync(Folder, cancellationToken).ConfigureAwait(false);
        var beyond = await search.FindFirstBeyondAsync(Folder, cancellationToken).ConfigureAwait(false);

        // A time that an operator has copied from 'archive list' is that of the last entry.
        var isAtEnd = reached?.RealTime == search.Time.ToUnixTimeMilliseconds() && reached.Index == _whole.End.Index;
        if (reached is null || (beyond is null && !isAtEnd))
        {
            throw NotCovered(search.Time);
        }

        var hasGoneBack = beyond?.Index <= reached.Index;
        var lower = hasGoneBack ? beyond!.Index - 1 : reached.Index;
        var higher = hasGoneBack || beyond is null ? reached.Index : beyond.Index - 1;
        var period = RequirePeriods().FirstOrDefault(candidate => candidate.Contains(lower) && candidate.Contains(higher));
        if (period is null && !hasGoneBack)
        {
            throw NotCovered(search.Time);
        }

        // The doubt costs nothing if no command lies between the two.
        var start = LogPosition.Of(hasGoneBack ? beyond! : reached);
        if (period is not null && !(hasGoneBack && ChangesState(beyond!))
            && !await ReadLog(start, higher).ReadAsync(cancellationToken)
                .AnyAsync(static segment => segment.Entries.Any(ChangesState), cancellationToken).ConfigureAwait(false))
        {
            return new(this, period, reached.Index);
        }

        var cause = hasGoneBack
            ? "the servers' clocks went back, and passed it twice"
            : "the leader did not know the time then: the clocks disagreed, or its term ended before it had read them";
        throw new BackupException(
            $"{ArchiveNames.Format(search.Time)} could mean any index from {lower} to {higher}, because {cause}. Choose one with "
            + "--index; 'raftctl archive log' lists the commands");
    }

    public BackupException NotCovered(DateTimeOffset time) =>
        NotCovered(ArchiveNames.Format(time), moment => moment.Time.CompareTo(time));

    private static bool ChangesState(LogEntry entry) =>
        entry.Kind is EntryKind.Command or EntryKind.Transaction or EntryKind.CompleteRestore;

    private string? DescribeFork() =>
        _whole.ForkIndex is { } fork ? $"two copies of the cluster have written to timeline {Name} from index {fork} on" : null;

    private ImmutableArray<Period> RequirePeriods()
    {
        var problem = _contents.HasEarlierFormat
            ? $"timeline '{Name}' has the format of an earlier build. {JournalFormat.EarlierFormatRemedy}"
            : $"the archive has no base in a timeline '{Name}'";
        return Periods.IsEmpty ? throw new BackupException(problem + ListOthers()) : Periods;
    }

    private string? ListOthers() =>
        Others.Count == 0 ? null : $". With --group and --timeline, you can choose another: {string.Join("; ", Others)}";

    private BackupException NotCovered(string target, Func<Moment, int> compare)
    {
        var periods = RequirePeriods();
        var before = periods.Select(static period => period.Last).Where(end => compare(end) <= 0).TakeLast(1);
        var after = periods.Select(static period => period.First).Where(start => compare(start) > 0).Take(1);
        var nearest = before.Concat(after).DefaultIfEmpty(periods[^1].Last);
        var fork = DescribeFork() is { } cause ? $", because {cause}" : null;
        return new BackupException(
            $"timeline {Name} does not cover {target}. The nearest that it can restore is {string.Join(", or ", nearest)}{fork}"
            + ListOthers());
    }
}
