namespace Raft.Collections.StateMachine;

/// <summary>Lists keys by prefix, page by page. It seeks to the first match instead of scanning all keys.</summary>
/// <param name="entries">The store's entries.</param>
/// <param name="minVersion">The lowest version that any key shows.</param>
/// <param name="now">The clock by which overdue keys are left out; null if a key exists until it has been deleted.</param>
internal sealed class KeyValueList(ImmutableSortedSet<KeyValueEntry> entries, long minVersion, KeyClock? now)
{
    // The largest first entry of a page leaves this much of Akka.Remote's default frame. A page that is not full leaves more.
    private const int MinOverdueBytes = 24 * 1024;
    private const int BytesPerOverdueKey = 4;

    /// <summary>Lists the keys that have the query's prefix and sort after its start key, up to the size limits.</summary>
    public KeyValueQueryResult.KeyList Keys(KeyValueQuery query, Func<KeyValueEntry, long?> timeLeft)
    {
        var (listed, truncated) = Take(query, KeyValueLimits.MaxListedBytes, static entry => entry.Key.Length);
        return new([.. listed.Select(entry => new ListedKey(entry.Key, entry.Version, timeLeft(entry)))], truncated);
    }

    /// <summary>Lists keys like <see cref="Keys"/>, but includes their values.</summary>
    public KeyValueQueryResult.Range Range(KeyValueQuery query, Func<KeyValueEntry, long?> timeLeft, KeyClock estimate)
    {
        var (listed, truncated) = Take(query, KeyValueLimits.MaxPageBytes, static entry => entry.Size);
        var range = listed.Select(entry =>
            new RangeEntry(entry.Key, entry.Value, entry.Version, timeLeft(entry)) { Deadline = estimate.DeadlineOf(entry) });
        return new([.. range], truncated) { RealTime = query.WantsDeadlines ? estimate.RealTime : null };
    }

    /// <summary>Lists one page of a copy, with what its reader needs to bring the earlier pages to the same moment.</summary>
    public KeyValueQueryResult.Page Page(KeyValueQuery query, long lastCommand, KeyExpiry expiry)
    {
        var (listed, truncated) = Take(query, KeyValueLimits.MaxPageBytes, static entry => entry.Size);
        var page = new KeyValueQueryResult.Page([.. listed], truncated, lastCommand);
        if (now is not { Elapsed: var time } clock)
        {
            return page;
        }

        // An earlier page without a time was read at a lower level, and so has all overdue keys.
        var since = query.After.IsEmpty ? time : query.Since ?? 0;
        var overdue = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>();
        var room = MinOverdueBytes + Math.Max(0, KeyValueLimits.MaxPageBytes - listed.Sum(static entry => entry.Size));
        foreach (var entry in expiry.FindOverdue(since, clock).Where(entry => entry.Key.Span.StartsWith(query.Key.Span)))
        {
            room -= entry.Key.Length + BytesPerOverdueKey;
            if (room < 0)
            {
                return page with { Time = time, IsOverdueTruncated = true };
            }

            overdue.Add(entry.Key);
        }

        return page with { Time = time, Overdue = overdue.ToImmutable() };
    }

    /// <summary>Returns the keys that one command may delete, and whether more have the prefix.</summary>
    public (List<KeyValueEntry> Listed, bool Truncated) FindToDelete(ReadOnlyMemory<byte> prefix) => Take(
        KeyValueQuery.List(prefix, default, KeyValueLimits.MaxTransactionKeys), KeyValueLimits.MaxPageBytes,
        static entry => entry.Key.Length);

    private (List<KeyValueEntry> Listed, bool Truncated) Take(KeyValueQuery query, int maxBytes, Func<KeyValueEntry, long> size)
    {
        var limit = Math.Min(query.Limit, KeyValueLimits.MaxListedKeys);
        var listed = new List<KeyValueEntry>();
        var bytes = 0L;
        for (var position = FindStart(query.Key, query.After); position < entries.Count; position++)
        {
            var entry = entries[position];
            if (!entry.Key.Span.StartsWith(query.Key.Span))
            {
                break;
            }

            if (now is { } time && entry.IsOverdue(time))
            {
                continue;
            }

            bytes += size(entry);
            if (listed.Count >= limit || (listed.Count > 0 && bytes > maxBytes))
            {
                return (listed, true);
            }

            listed.Add(entry.AtLeast(minVersion));
        }

        return (listed, false);
    }

    private int FindStart(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after)
    {
        var startsAfter = after.Length > 0 && after.Span.SequenceCompareTo(prefix.Span) >= 0;
        var position = entries.IndexOf(KeyValueEntry.Probe(startsAfter ? after : prefix));

        // If the key does not exist, IndexOf returns the complement of the position that it would have.
        if (position < 0)
        {
            return ~position;
        }

        if (startsAfter)
        {
            return position + 1;
        }

        return position;
    }
}
