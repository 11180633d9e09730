using Raft.Collections.StateMachine;

namespace Raft.Collections.Client;

/// <summary>A client-side copy of a subset of the store's keys.</summary>
internal sealed class KeyValueCopy
{
    // Most copies are only read. So they keep their pages' entries in a list, and become a set at their first change.
    private IReadOnlyCollection<KeyValueEntry> _entries = new List<KeyValueEntry>();

    /// <summary>The entries, ordered by key bytes.</summary>
    public IReadOnlyCollection<KeyValueEntry> Entries => _entries;

    /// <summary>The revision at which the copy was read.</summary>
    public long Index { get; set; }

    /// <summary>The history to which <see cref="Index"/> refers.</summary>
    public ChangeSource Source { get; set; }

    private SortedSet<KeyValueEntry> Set
    {
        get
        {
            var set = _entries as SortedSet<KeyValueEntry> ?? new(_entries, KeyOrder.Instance);
            _entries = set;
            return set;
        }
    }

    /// <summary>Adds the entries of the next page, which are newer than any change so far.</summary>
    public void AddPage(ImmutableArray<KeyValueEntry> page)
    {
        if (_entries is List<KeyValueEntry> list)
        {
            list.AddRange(page.AsSpan());
            return;
        }

        foreach (var entry in page)
        {
            Set.Remove(entry);
            Set.Add(entry);
        }
    }

    /// <summary>Applies a change. Returns false if it removes a key that the copy lacks.</summary>
    public bool Apply(KeyChange change)
    {
        var existed = Set.Remove(KeyValueEntry.Probe(change.Key));
        if (change.Value is { } value)
        {
            // Copy the bytes, because a slice would keep its whole message in memory.
            Set.Add(new KeyValueEntry(change.Key.ToArray(), value.ToArray(), change.Index));
        }

        return existed || change.Value is not null;
    }

    /// <summary>Replaces the entries with those of a newer copy, and returns the differences in version order.</summary>
    public ImmutableArray<KeyChange> ReplaceWith(KeyValueCopy newer)
    {
        // Compare the values too, because an imported state has versions from another log.
        ImmutableArray<KeyChange> changes =
        [
            .. newer._entries
                .Where(entry => !Set.TryGetValue(entry, out var old)
                    || old.Version != entry.Version || !old.Value.Span.SequenceEqual(entry.Value.Span))
                .OrderBy(static entry => entry.Version)
                .Select(static entry => new KeyChange(entry.Version, entry.Key, entry.Value)),
            .. Set.Where(old => !newer.Set.Contains(old)).Select(old => new KeyChange(newer.Index, old.Key, null)),
        ];
        _entries = newer._entries;
        Index = newer.Index;
        Source = newer.Source;
        return changes;
    }
}
