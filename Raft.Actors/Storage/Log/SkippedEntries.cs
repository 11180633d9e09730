namespace Raft.Actors.Storage.Log;

/// <summary>
/// Tracks the log's skip entries, each of which excludes an earlier entry from being applied. A skip takes effect when it is
/// committed. Until then it is undecided whether its target will be applied, so applying pauses before the target. This class
/// is consulted on every commit, and is optimized for logs without skips.
/// </summary>
internal sealed class SkippedEntries
{
    /// <summary>All skip entries in the log, in log order.</summary>
    public ImmutableArray<SkippedEntry> All { get; private set; } = [];

    /// <summary>Records an appended entry if it is a skip.</summary>
    public void Append(LogEntry entry)
    {
        if (entry.Kind == EntryKind.SkipEntry)
        {
            All = All.Add(SkippedEntry.Of(entry));
        }
    }

    /// <summary>Removes the skips at or after an index when the log is truncated.</summary>
    public void TruncateFrom(long index) => All = All.RemoveAll(skip => skip.At >= index);

    /// <summary>
    /// Removes the skip entries up to an index when the log is compacted. Their effect is already part of a snapshot.
    /// </summary>
    public void CompactTo(long index) => All = All.RemoveAll(skip => skip.At <= index);

    /// <summary>Returns the highest index that may be applied at a given commit index.</summary>
    public long GetApplyLimit(long commitIndex) => GetApplyLimit(All, commitIndex, commitIndex);

    /// <summary>
    /// Returns the highest index that may be applied, given a log's last index and commit index. The limit lies before any
    /// entry that is targeted by a skip entry that is uncommitted or not in that log yet.
    /// </summary>
    public static long GetApplyLimit(ImmutableArray<SkippedEntry> skips, long lastIndex, long commitIndex)
    {
        var limit = commitIndex;
        foreach (var skip in skips)
        {
            if (skip.At > Math.Min(lastIndex, commitIndex) && skip.Index <= limit)
            {
                limit = skip.Index - 1;
            }
        }

        return limit;
    }

    /// <summary>Returns the skips that are committed at a given commit index.</summary>
    public ImmutableArray<SkippedEntry> Committed(long commitIndex) => CommittedBetween(0, commitIndex);

    /// <summary>Returns the skips that become committed when the commit index advances between two values.</summary>
    public ImmutableArray<SkippedEntry> CommittedBetween(long before, long commitIndex) =>
        All.IsEmpty ? [] : Between(before, commitIndex);

    /// <summary>Returns the skip that targets an entry, committed or not; null if there is none.</summary>
    public SkippedEntry? Find(long index, long term)
    {
        foreach (var skip in All)
        {
            if (skip.Index == index && skip.Term == term)
            {
                return skip;
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether an index lies between a skipped entry and the skip entry that excludes it. A snapshot at such an index
    /// may include the skipped entry and cannot be trusted, because a server that has the skip entry never takes a snapshot
    /// there.
    /// </summary>
    public bool SpansIndex(long lastIndex)
    {
        foreach (var skip in All)
        {
            if (skip.Index <= lastIndex && lastIndex < skip.At)
            {
                return true;
            }
        }

        return false;
    }

    private ImmutableArray<SkippedEntry> Between(long before, long commitIndex) =>
        All.RemoveAll(skip => skip.At <= before || skip.At > commitIndex);
}
