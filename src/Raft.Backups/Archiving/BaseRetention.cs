namespace Raft.Backups.Archiving;

/// <summary>
/// Decides which of a timeline's bases have expired, and deletes them. It reads no clock (docs/internals/archive.md, Retention).
/// <see cref="TimelineMaintenance"/> calls it once it has checked that the remaining bases and their log are intact.
/// </summary>
internal static class BaseRetention
{
    /// <summary>
    /// Returns the number of bases, from the oldest, that may be deleted with the log up to the next base. That next base must
    /// be as old as the retention, because the oldest moments are replayed from it.
    /// </summary>
    /// <param name="bases">The bases, oldest first.</param>
    /// <param name="settings">The current settings.</param>
    public static int CountExpired(ImmutableArray<StoredBase> bases, ArchiveSettings settings)
    {
        var ages = AgesOf(bases, settings);
        var expired = 0;
        var retention = (long)settings.Retention.TotalMilliseconds;
        while (expired + 1 < bases.Length && ages[expired + 1] >= Math.Max(retention, bases[expired].Retention))
        {
            expired++;
        }

        return expired;
    }

    /// <summary>Returns the index before which a leader with any of the bases' retentions may have deleted; 0 if none.</summary>
    public static long FindHorizon(ImmutableArray<StoredBase> bases, ArchiveSettings settings)
    {
        var shortest = bases.Select(static stored => stored.Retention).Append((long)settings.Retention.TotalMilliseconds).Min();
        var position = Array.FindLastIndex(AgesOf(bases, settings), age => age >= shortest);
        return position < 0 ? 0 : bases[position].Last.Index;
    }

    /// <summary>Deletes the bases before an index, and then the segments that only they need.</summary>
    /// <exception cref="IOException">The store has kept an object. It is not asked for the later ones.</exception>
    public static async Task DeleteBeforeAsync(
        TimelineFolder folder, TimelineContents contents, long index, CancellationToken cancellationToken)
    {
        foreach (var expired in contents.Bases.Where(stored => stored.Last.Index < index))
        {
            try
            {
                await folder.DeleteAsync(expired, cancellationToken).ConfigureAwait(false);
            }
            catch (IOException)
            {
                // A lock that outlasts the retention always holds some base, but it has released the segments before that one.
                await DeleteSegmentsAsync(folder, contents, expired.Last.Index, cancellationToken).ConfigureAwait(false);
                throw;
            }
        }

        await DeleteSegmentsAsync(folder, contents, index, cancellationToken).ConfigureAwait(false);
    }

    private static long[] AgesOf(ImmutableArray<StoredBase> bases, ArchiveSettings settings)
    {
        // A restore can make log time jump, so no gap counts for more than the usual one.
        var maxGap = (long)settings.BaseInterval.TotalMilliseconds;
        var ages = new long[bases.Length];
        for (var i = bases.Length - 2; i >= 0; i--)
        {
            ages[i] = ages[i + 1] + Math.Clamp(bases[i + 1].LogTime - bases[i].LogTime, 0, maxGap);
        }

        return ages;
    }

    private static async Task DeleteSegmentsAsync(
        TimelineFolder folder, TimelineContents contents, long index, CancellationToken cancellationToken)
    {
        var segments = folder.ListSegmentsAsync(contents, default, cancellationToken)
            .TakeWhile(segment => segment.First.Index < index);
        await foreach (var expired in segments.Where(segment => segment.Last.Index < index).ConfigureAwait(false))
        {
            await folder.DeleteAsync(expired, cancellationToken).ConfigureAwait(false);
        }
    }
}
