using Raft.Collections.StateMachine;

namespace Raft.Collections.Client;

/// <summary>A client-side copy of a subset of the store's keys.</summary>
internal sealed class KeyValueCopy
{
    private SortedSet<KeyValueEntry> _entries = new(KeyOrder.Instance);

    /// <summary>The entries, ordered by key bytes.</summary>
    public IReadOnlyCollection<KeyValueEntry> Entries => _entries;

    /// <summary>The revision at which the copy was read.</summary>
    public long Index { get; set; }

    /// <summary>The history to which <see cref="Index"/> refers.</summary>
    public ChangeSource Source { get; set; }

    /// <summary>Applies a change. Returns false if it removes a key that the copy lacks.</summary>
    public bool Apply(KeyChange change)
    {
        var existed = _entries.Remove(KeyValueEntry.Probe(change.Key));
        if (change.Value is { } value)
        {
            // Copy the bytes, because a slice would keep its whole message in memory.
            _entries.Add(new KeyValueEntry(change.Key.ToArray(), value.ToArray(), change.Index));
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
                .Where(entry => !_entries.TryGetValue(entry, out var old)
                    || old.Version != entry.Version || !old.Value.Span.SequenceEqual(entry.Value.Span))
                .OrderBy(static entry => entry.Version)
                .Select(static entry => new KeyChange(entry.Version, entry.Key, entry.Value)),
            .. _entries.Where(old => !newer._entries.Contains(old)).Select(old => new KeyChange(newer.Index, old.Key, null)),
        ];
        _entries = newer._entries;
        Index = newer.Index;
        Source = newer.Source;
        return changes;
    }
}
