namespace Raft.Collections.StateMachine;

/// <summary>Lists keys by prefix, page by page. It seeks to the first match instead of scanning all keys.</summary>
internal static class KeyValueList
{
    /// <summary>Lists the keys that have the query's prefix and sort after its start key, up to the size limits.</summary>
    public static KeyValueQueryResult.KeyList Keys(
        ImmutableSortedSet<KeyValueEntry> entries, KeyValueQuery query, long minVersion, Func<KeyValueEntry, long?> timeLeft)
    {
        var (listed, truncated) = Take(entries, query, KeyValueLimits.MaxListedBytes, static entry => entry.Key.Length);
        var keys = listed.Select(entry => new ListedKey(entry.Key, entry.AtLeast(minVersion).Version, timeLeft(entry)));
        return new([.. keys], truncated);
    }

    /// <summary>Lists keys like <see cref="Keys"/>, but includes their values.</summary>
    public static KeyValueQueryResult.Page Page(
        ImmutableSortedSet<KeyValueEntry> entries, KeyValueQuery query, long minVersion, long lastCommand)
    {
        var (listed, truncated) =
            Take(entries, query, KeyValueLimits.MaxPageBytes, static entry => entry.Key.Length + entry.Value.Length);
        return new([.. listed.Select(entry => entry.AtLeast(minVersion))], truncated, lastCommand);
    }

    private static (List<KeyValueEntry> Listed, bool Truncated) Take(
        ImmutableSortedSet<KeyValueEntry> entries, KeyValueQuery query, int maxBytes, Func<KeyValueEntry, int> size)
    {
        var limit = Math.Min(query.Limit, KeyValueLimits.MaxListedKeys);
        var listed = new List<KeyValueEntry>();
        var bytes = 0;
        for (var position = FindStart(entries, query.Key, query.After); position < entries.Count; position++)
        {
            var entry = entries[position];
            if (!entry.Key.Span.StartsWith(query.Key.Span))
            {
                break;
            }

            bytes += size(entry);
            if (listed.Count >= limit || (listed.Count > 0 && bytes > maxBytes))
            {
                return (listed, true);
            }

            listed.Add(entry);
        }

        return (listed, false);
    }

    private static int FindStart(
        ImmutableSortedSet<KeyValueEntry> entries, ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after)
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
