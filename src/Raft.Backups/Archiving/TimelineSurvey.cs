namespace Raft.Backups.Archiving;

/// <summary>A range of a timeline in which every index can be restored: a base, and the unbroken log after it.</summary>
/// <param name="Bases">The bases in the range, oldest first. There is at least one.</param>
/// <param name="Last">The last entry.</param>
internal sealed record Period(ImmutableArray<StoredBase> Bases, Moment Last)
{
    public Moment First => Bases[0].Moment;

    public bool Contains(long index) => First.Index <= index && index <= Last.Index;
}

/// <summary>Works out what a timeline can restore from its listing. It holds no list of the segments.</summary>
internal sealed class TimelineSurvey
{
    private readonly ImmutableArray<StoredBase> _bases;

    // For each base, the last entry that the segments so far reach from it.
    private readonly Moment[] _reached;
    private StoredSegment? _previous;
    private StoredSegment? _furthest;

    /// <param name="bases">The timeline's bases, oldest first.</param>
    public TimelineSurvey(ImmutableArray<StoredBase> bases)
    {
        _bases = bases;
        _reached = [.. bases.Select(static stored => stored.Moment)];
        foreach (var (earlier, later) in bases.Zip(bases.Skip(1)))
        {
            Compare(earlier.Last, later.Last);
        }
    }

    /// <summary>The lowest index from which two copies of the cluster have written different entries, if any.</summary>
    public long? ForkIndex { get; private set; }

    /// <summary>The last entry of any object.</summary>
    public LogPosition End
    {
        get
        {
            var ofSegments = _furthest?.Last ?? default;
            return _bases is [.., var newest] && newest.Last.Index > ofSegments.Index ? newest.Last : ofSegments;
        }
    }

    /// <summary>The periods, oldest first. A gap lies between any two.</summary>
    public ImmutableArray<Period> Periods
    {
        get
        {
            var periods = new List<Period>();
            foreach (var (start, end) in _bases.Zip(_reached))
            {
                if (periods is [.., var previous] && previous.Contains(start.Last.Index))
                {
                    periods[^1] = previous with { Bases = previous.Bases.Add(start) };
                }
                else
                {
                    periods.Add(new Period([start], end));
                }
            }

            return [.. periods];
        }
    }

    /// <summary>Adds the next segment, in the order of <see cref="TimelineFolder.ListSegmentsAsync"/>.</summary>
    public void Add(StoredSegment segment)
    {
        Compare(segment, _previous?.First);
        Compare(segment, _furthest?.Last);
        for (var i = 0; i < _bases.Length; i++)
        {
            Compare(segment, _bases[i].Last);
            if (segment.Continues(_reached[i].Index))
            {
                _reached[i] = segment.End;
            }
        }

        _previous = segment;
        if (_furthest is null || segment.Last.Index > _furthest.Last.Index)
        {
            _furthest = segment;
        }
    }

    private void Compare(StoredSegment segment, LogPosition? known)
    {
        if (known is { } position)
        {
            Compare(segment.First, position);
            Compare(segment.Last, position);
        }
    }

    private void Compare(LogPosition left, LogPosition right)
    {
        if (left.Contradicts(right))
        {
            ForkIndex = Math.Min(ForkIndex ?? long.MaxValue, Math.Min(left.Index, right.Index));
        }
    }
}
