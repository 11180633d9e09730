using Raft.Collections.KeyValue;

namespace Raft.Collections.Client;

/// <summary>A client's copy of some of the store's keys.</summary>
internal sealed class KeyValueCopy
{
    private SortedSet<KeyValueEntry> _entries = new(KeyOrder.Instance);

    /// <summary>In the order of the keys' bytes.</summary>
    public IReadOnlyCollection<KeyValueEntry> Entries => _entries;

    /// <summary>The place in the log at which it was read.</summary>
    public long Index { get; set; }

    public void Apply(KeyChange change)
    {
        _entries.Remove(KeyValueEntry.Probe(change.Key));
        if (change.Value is { } value)
        {
            // Copies, because a slice would keep its whole message in memory.
            _entries.Add(new KeyValueEntry(change.Key.ToArray(), value.ToArray(), change.Index));
        }
    }

    /// <summary>Takes over another copy's entries, and returns the changes that lead to them, in the order of versions.</summary>
    public ImmutableArray<KeyChange> Become(KeyValueCopy newer)
    {
        // An imported state has the versions of another log, so a version alone does not tell.
        ImmutableArray<KeyChange> changes =
        [
            .. newer._entries
                .Where(entry => !_entries.TryGetValue(entry, out var old)
                    || old.Version != entry.Version || !old.Value.Span.SequenceEqual(entry.Value.Span))
                .OrderBy(static entry => entry.Version)
                .Select(static entry => new KeyChange(entry.Version, entry.Key, entry.Value)),
            .. _entries.Where(old => !newer._entries.Contains(old)).Select(old => new KeyChange(newer.Index, old.Key, null)),
        ];
        (_entries, Index) = (newer._entries, newer.Index);
        return changes;
    }
}
