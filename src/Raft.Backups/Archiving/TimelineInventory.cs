using Akka.Event;

namespace Raft.Backups.Archiving;

/// <summary>
/// Remembers what a leader's timeline could restore, and reports whatever it loses other than by the retention
/// (docs/internals/archive.md, Lost restore points). It compares listings, and sends no request itself.
/// </summary>
/// <remarks>One task changes it. Any thread may call <see cref="Describe"/>.</remarks>
/// <param name="group">The group.</param>
/// <param name="inherited">What earlier leaders knew of this timeline.</param>
/// <param name="getLogTime">Returns the current log time.</param>
internal sealed class TimelineInventory(ArchivedGroup group, ArchiveRecord inherited, Func<long> getLogTime)
{
    // These bound the status, which carries the record.
    private const int MaxDamaged = 100;
    private const int MaxMissing = 100;
    private const int MaxNamedRanges = 5;
    private const int MaxSizes = 200;

    // A loss stays in the status for one base interval, but long enough for an alert.
    private static readonly TimeSpan MinReportTime = TimeSpan.FromHours(1);

    private readonly SortedDictionary<string, ListedHour> _hours = new(
        inherited.Sizes.Where(static size => size.Segments > 0).DistinctBy(static size => size.Name).ToDictionary(
            static size => size.Name,
            static size => new ListedHour([new(size.LastIndex, size.LastIndex)], size.Segments, size.Bytes)),
        StringComparer.Ordinal);

    private readonly HashSet<string> _suspects = [.. inherited.Damaged];
    private ImmutableArray<StoredBase> _bases = [];
    private string _rotation = string.Empty;
    private volatile Knowledge _known = new(inherited, IsGrowing: false);

    /// <summary>Whether an object is gone or suspect, so that the whole timeline must be listed again.</summary>
    public bool IsOutdated { get; private set; }

    /// <inheritdoc cref="ArchiveRecord.ExpiredBefore"/>
    public long ExpiredBefore => Record.ExpiredBefore;

    /// <summary>The lost restore points that the status reports.</summary>
    public ImmutableArray<MissingPoints> Missing => IsReported(Record) ? Record.Missing : [];

    /// <summary>Whether a listing of the whole timeline must also download objects.</summary>
    public bool HasSuspects => _suspects.Count > 0;

    private ArchiveRecord Record => _known.Record;

    /// <summary>Returns the record, with the segments that were written since the last check.</summary>
    public ArchiveRecord Describe(long written)
    {
        var (record, isGrowing) = _known;
        return record with
        {
            Periods = isGrowing ? Merge([.. record.Periods, record.Periods[^1] with { Last = written }]) : record.Periods,
            Loss = IsReported(record) ? record.Loss : null,
            Missing = IsReported(record) ? record.Missing : [],
        };
    }

    /// <summary>Records that the status offers every entry from a base to the last written one.</summary>
    public void Extend(StoredBase stored, long written)
    {
        var offered = new IndexRange(stored.Last.Index, Math.Max(stored.Last.Index, written));
        _known = new(Record with { Periods = Merge([.. Record.Periods, offered]) }, IsGrowing: true);
    }

    /// <summary>Records that the newest period is broken.</summary>
    public void Interrupt()
    {
        _known = _known with { IsGrowing = false };
        IsOutdated = true;
    }

    /// <summary>Marks an object, by its name, that counts only if it can be read.</summary>
    public void Suspect(string name) => IsOutdated |= _suspects.Add(name);

    /// <summary>Makes the next check list the whole timeline, to see whether its lost objects are back.</summary>
    public void RequestSearch() => IsOutdated |= Missing.Any(points => points.Timeline == Record.Timeline);

    public bool IsSuspect(string name) => _suspects.Contains(name);

    /// <summary>Records that the retention deletes what precedes an index.</summary>
    public void Expire(long index) => _known = _known with
    {
        Record = Record with { Periods = Subtract(Record.Periods, [new(0, index - 1)]), ExpiredBefore = index },
    };

    /// <summary>Compares a listing of the timeline's folder with the previous one.</summary>
    public void Observe(TimelineContents contents)
    {
        foreach (var known in _bases.Where(stored => stored.Last.Index >= ExpiredBefore && !contents.Bases.Contains(stored)))
        {
            Suspect(known.Name);
        }

        var sizes = Record.Sizes;
        foreach (var stored in contents.Bases.Where(
            stored => sizes.Any(size => size.Name == stored.Name && size.Bytes != stored.Bytes)))
        {
            Suspect(stored.Name);
        }

        _bases = contents.Bases;
        RecordSizes();
        foreach (var hour in _hours.Keys.Except(contents.Hours).ToList())
        {
            Observe(hour, []);
        }
    }

    /// <summary>Compares a listing of an hour's folder with the previous one.</summary>
    public void Observe(string hour, List<StoredSegment> segments)
    {
        var listed = ListedHour.Of(segments);
        if (_hours.Remove(hour, out var known))
        {
            IsOutdated |= !Subtract(known.Entries, [.. listed.Entries, new(0, ExpiredBefore)]).IsEmpty;

            // The same objects with another size were changed, and only reading them shows which.
            var earlier = segments.FindAll(segment => segment.Last.Index <= known.Entries[^1].Last);
            if (earlier.Count == known.Count && ListedHour.Of(earlier).Bytes != known.Bytes)
            {
                earlier.ForEach(segment => Suspect(segment.Name));
            }
        }

        if (listed.Entries is [.., var last] && last.Last >= ExpiredBefore)
        {
            _hours[hour] = listed;
        }

        RecordSizes();
    }

    /// <summary>Returns the hours before a given one in turns, one for each call; null if there is none.</summary>
    public string? NextHourBefore(string recent)
    {
        var older = _hours.Keys.Where(hour => string.CompareOrdinal(hour, recent) < 0).ToList();
        var next = older.Find(hour => string.CompareOrdinal(hour, _rotation) > 0) ?? older.FirstOrDefault();
        _rotation = next ?? string.Empty;
        return next;
    }

    /// <summary>Takes the result of a whole listing, and reports and returns whether a restore point is lost.</summary>
    /// <param name="periods">The periods of the objects that are not damaged.</param>
    /// <param name="damaged">The names of the suspects that cannot be read.</param>
    public bool Reconcile(ImmutableArray<Period> periods, List<string> damaged)
    {
        var found = Merge(periods.Select(static period => new IndexRange(period.First.Index, period.Last.Index)));

        // Another leader may have deleted what has expired since this record was made.
        var expired = new IndexRange(0, BaseRetention.FindHorizon(_bases, group.Settings) - 1);
        var lost = Subtract(Record.Periods, [.. found, expired]);
        var periodsKept = Subtract(found, [new(0, ExpiredBefore - 1)]);
        _known = new(Record with { Periods = periodsKept, Damaged = [.. damaged.TakeLast(MaxDamaged)] }, IsGrowing: false);
        _suspects.IntersectWith(damaged);
        IsOutdated = false;
        KeepMissing(Missing.SelectMany(points => points.Timeline == Record.Timeline && points.Indexes is { } indexes
            ? Subtract([indexes], found).Select(rest => points with { Indexes = rest })
            : [points]));
        if (!lost.IsEmpty)
        {
            Report([.. lost.Select(range => new MissingPoints(Record.Timeline, range))]);
        }

        return !lost.IsEmpty;
    }

    /// <summary>Logs a loss, and puts it into the status.</summary>
    public void Report(ImmutableArray<MissingPoints> lost)
    {
        group.Log.Error(
            "The log archive of {Group} has lost restore points: {Points}. Find out what deletes or changes objects in {Store}, "
            + "and put them back if you can",
            group.Name, NameAll(lost), group.Store.Location);
        SetMissing([.. lost.Union(Missing).Take(MaxMissing)], getLogTime());
    }

    /// <summary>Records that a timeline has objects, in case all of it was missing.</summary>
    public void ObserveTimeline(string name) => KeepMissing(Missing.Remove(new(name, Indexes: null)));

    private bool IsReported(ArchiveRecord record) => record.Loss is not null
        && getLogTime() - record.LossLogTime
            <= Math.Max(group.Settings.BaseInterval.TotalMilliseconds, MinReportTime.TotalMilliseconds);

    private void KeepMissing(IEnumerable<MissingPoints> remaining)
    {
        // A full list may have left points out, so it cannot show that all are back.
        ImmutableArray<MissingPoints> missing = [.. remaining.Take(MaxMissing)];
        if (Missing.Length < MaxMissing && !missing.SequenceEqual(Missing))
        {
            SetMissing(missing, Record.LossLogTime);
        }
    }

    private void SetMissing(ImmutableArray<MissingPoints> missing, long logTime)
    {
        var loss = missing.IsEmpty
            ? null
            : $"the log archive has lost restore points in {group.Store.Location}. Put their objects back if you can; 'raftctl "
                + "archive list' shows the remaining ones (docs/operations/archive.md, Lost restore points). It lacks "
                + NameAll(missing);
        _known = _known with { Record = Record with { Loss = loss, LossLogTime = logTime, Missing = missing } };
    }

    private string NameAll(ImmutableArray<MissingPoints> missing)
    {
        var named = missing.Take(MaxNamedRanges).Select(static points => points.Indexes is { } range
            ? $"the indexes {range.First} to {range.Last} of timeline {points.Timeline}"
            : $"all of timeline {points.Timeline}");
        var cause = Record.Damaged is [.., var name] ? $"missing, or unreadable as {name} is" : "missing";
        return $"{string.Join(", ", named)}{(missing.Length > MaxNamedRanges ? " and more" : null)}, whose objects are {cause}";
    }

    private void RecordSizes()
    {
        var hours = _hours.TakeLast(MaxSizes)
            .Select(static hour => new StoredSize(hour.Key, hour.Value.Entries[^1].Last, hour.Value.Count, hour.Value.Bytes));
        var bases = _bases.TakeLast(MaxSizes)
            .Select(static stored => new StoredSize(stored.Name, stored.Last.Index, 0, stored.Bytes));
        _known = _known with { Record = Record with { Sizes = [.. hours, .. bases] } };
    }

    /// <summary>Sorts ranges, and joins those that overlap or touch.</summary>
    private static ImmutableArray<IndexRange> Merge(IEnumerable<IndexRange> ranges)
    {
        var merged = new List<IndexRange>();
        foreach (var range in ranges.OrderBy(static range => range.First))
        {
            if (merged is [.., var previous] && range.First <= previous.Last + 1)
            {
                merged[^1] = previous with { Last = Math.Max(previous.Last, range.Last) };
            }
            else if (range.First <= range.Last)
            {
                merged.Add(range);
            }
        }

        return [.. merged];
    }

    private static ImmutableArray<IndexRange> Subtract(ImmutableArray<IndexRange> ranges, ImmutableArray<IndexRange> removed) =>
        removed.Aggregate(ranges, static (rest, hole) => Merge(rest.SelectMany(range => (IndexRange[])
        [
            range with { Last = Math.Min(range.Last, hole.First - 1) },
            range with { First = Math.Max(range.First, hole.Last + 1) },
        ]).Where(static range => range.First <= range.Last)));

    /// <summary>The record, and whether each new segment extends its last period.</summary>
    private sealed record Knowledge(ArchiveRecord Record, bool IsGrowing);

    /// <summary>The entries, the number and the stored size of an hour's segments. Their names would take a megabyte.</summary>
    private sealed record ListedHour(ImmutableArray<IndexRange> Entries, int Count, long Bytes)
    {
        public static ListedHour Of(List<StoredSegment> segments) => new(
            Merge(segments.Select(static segment => new IndexRange(segment.First.Index, segment.Last.Index))), segments.Count,
            segments.Sum(static segment => segment.Bytes));
    }
}
