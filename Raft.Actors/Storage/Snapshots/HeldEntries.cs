namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Limits log compaction while followers still need entries, because they are receiving a snapshot or catching up after one.
/// Without these entries, a large snapshot under load would always be stale by the time it is installed.
/// </summary>
internal static class HeldEntries
{
    /// <summary>Returns the index up to which the log may be compacted.</summary>
    /// <param name="index">The compaction index if no follower needs entries.</param>
    /// <param name="baseIndex">The index before the first entry that the log still has.</param>
    /// <param name="needed">For each follower that needs entries, the index before the first needed entry.</param>
    /// <param name="limit">
    /// The maximum number of bytes to retain. A follower that needs more is sent another snapshot.
    /// </param>
    /// <param name="sizeOf">Returns the size of the entry at an index, in bytes.</param>
    public static long Boundary(long index, long baseIndex, IEnumerable<long> needed, long limit, Func<long, long> sizeOf)
    {
        // Ignore followers that need entries that were already compacted.
        var neededIndexes = needed.Where(from => from >= baseIndex && from < index).Order().ToArray();
        if (neededIndexes.Length == 0)
        {
            return index;
        }

        var lowestRetainable = index;
        var bytes = 0L;
        while (lowestRetainable > neededIndexes[0] && (bytes += sizeOf(lowestRetainable)) <= limit)
        {
            lowestRetainable--;
        }

        return neededIndexes.FirstOrDefault(from => from >= lowestRetainable, index);
    }
}
