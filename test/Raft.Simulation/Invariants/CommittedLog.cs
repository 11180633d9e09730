using Raft.TestKit.Journal;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The group's committed entries, each recorded from the server that committed it first. This is a global view that no single
/// server has.
/// </summary>
internal sealed class CommittedLog
{
    private readonly List<(EntryIdentity Entry, long CommitTerm)> _entries = [];
    private readonly List<long> _times = [];

    public long LastIndex => _entries.Count;

    /// <summary>Returns the entries up to an index.</summary>
    public IEnumerable<EntryIdentity> UpTo(long index) => _entries.Take((int)index).Select(static committed => committed.Entry);

    public EntryIdentity this[long index] => _entries[(int)index - 1].Entry;

    /// <summary>Appends the next committed entry, with the term and time at which a leader committed it.</summary>
    public void Add(EntryIdentity entry, long commitTerm, long time)
    {
        _entries.Add((entry, commitTerm));
        _times.Add(time);
    }

    /// <summary>Returns the last index that was committed before a time.</summary>
    public long LastIndexAt(long time)
    {
        var position = _times.BinarySearch(time);
        position = position < 0 ? ~position : position;
        while (position > 0 && _times[position - 1] == time)
        {
            position--;
        }

        return position;
    }

    /// <summary>
    /// Returns the last index that was committed before a term. A leader of that term must have the entry at that index.
    /// </summary>
    public long LastIndexCommittedBefore(long term)
    {
        var index = _entries.Count;
        while (index > 0 && _entries[index - 1].CommitTerm >= term)
        {
            index--;
        }

        return index;
    }
}
