namespace Raft.TestKit.Journal;

/// <summary>
/// A model of a server's durable Raft state, for invariant checks: the term, every vote ever cast, and the log. Compacted
/// entries are kept here, because a snapshot still covers them.
/// </summary>
internal sealed class DurableLog
{
    private readonly List<EntryIdentity> _entries = [];
    private readonly Dictionary<long, ServerId> _votes = [];

    public long Term { get; private set; }

    /// <summary>The journal's identity, or the empty identity before the journal's first event.</summary>
    public JournalIdentity Journal { get; private set; }

    /// <summary>The number of the most recently started snapshot.</summary>
    public long SnapshotNumber { get; private set; }

    public long LastIndex => _entries.Count;

    public EntryIdentity this[long index] => _entries[(int)index - 1];

    /// <summary>Returns the term of the entry at an index, or null if there is no such entry.</summary>
    public long? TermAt(long index)
    {
        if (index == 0)
        {
            return 0;
        }

        if (index > 0 && index <= _entries.Count)
        {
            return _entries[(int)index - 1].Term;
        }

        return null;
    }

    /// <summary>Returns the candidate that the server voted for in a term.</summary>
    public ServerId VoteIn(long term) => _votes.GetValueOrDefault(term);

    /// <summary>Returns the state of a copy of the disk, without its earlier votes.</summary>
    public DurableLog Copy()
    {
        var copy = new DurableLog { Term = Term, Journal = Journal, SnapshotNumber = SnapshotNumber };
        copy._entries.AddRange(_entries);
        return copy;
    }

    public void Change(HardStateChanged change)
    {
        Term = change.Term;
        if (!change.VotedFor.IsNone)
        {
            _votes[change.Term] = change.VotedFor;
        }
    }

    public void Identify(JournalIdentified identified) => Journal = identified.Journal;

    public void Begin(SnapshotBegun begun) => SnapshotNumber = begun.Number;

    public void Append(EntriesAppended appended)
    {
        if (appended.FirstIndex <= _entries.Count)
        {
            _entries.RemoveRange((int)appended.FirstIndex - 1, _entries.Count - (int)appended.FirstIndex + 1);
        }

        _entries.AddRange(appended.Entries.Select(EntryIdentity.Of));
    }

    /// <summary>
    /// Replaces the whole log after a snapshot is installed. The snapshot represents the entries committed up to its index.
    /// </summary>
    public void Replace(IEnumerable<EntryIdentity> committed)
    {
        _entries.Clear();
        _entries.AddRange(committed);
    }
}
