namespace Raft.Collections.StateMachine;

/// <summary>The keys that expire by one of the <see cref="KeyClock"/>'s two times, ordered by their expiry.</summary>
internal sealed class ExpiryIndex
{
    private static readonly Comparer<ExpiringEntry> ByExpiry = Comparer<ExpiringEntry>.Create(static (left, right) =>
        left.ExpiresAt == right.ExpiresAt ? KeyOrder.Instance.Compare(left, right) : left.ExpiresAt.CompareTo(right.ExpiresAt));

    private readonly SortedSet<ExpiringEntry> _entries = new(ByExpiry);

    // The keys whose time ends before _measuredAt, so that each key is counted once.
    private long _measuredAt;
    private (long Keys, long Bytes) _overdue;

    public IReadOnlyCollection<ExpiringEntry> Entries => _entries;

    /// <summary>The expiry of the first key; <see cref="long.MaxValue"/> if there is none.</summary>
    public long FirstExpiry => _entries.Min?.ExpiresAt ?? long.MaxValue;

    public void Add(ExpiringEntry entry)
    {
        _entries.Add(entry);
        CountIfMeasured(entry, 1);
    }

    public void Remove(ExpiringEntry entry)
    {
        _entries.Remove(entry);
        CountIfMeasured(entry, -1);
    }

    /// <summary>Returns the number of keys whose time has passed, and the size of their keys and values.</summary>
    public (long Keys, long Bytes) MeasureOverdue(long now)
    {
        if (FirstExpiry >= now)
        {
            return default;
        }

        if (now < _measuredAt)
        {
            _measuredAt = 0;
            _overdue = default;
        }

        var since = _measuredAt;
        _measuredAt = now;
        foreach (var entry in FindOverdue(since, now))
        {
            CountIfMeasured(entry, 1);
        }

        return _overdue;
    }

    /// <summary>Returns the keys that still existed at one time, and are overdue at a later one.</summary>
    public IEnumerable<ExpiringEntry> FindOverdue(long since, long now) =>
        since < now ? _entries.GetViewBetween(new(default, default, 0, since), new(default, default, 0, now)) : [];

    private void CountIfMeasured(ExpiringEntry entry, int sign)
    {
        if (entry.ExpiresAt < _measuredAt)
        {
            _overdue = (_overdue.Keys + sign, _overdue.Bytes + (sign * entry.Size));
        }
    }
}
