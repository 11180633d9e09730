namespace Raft.Backups.Archiving;

/// <summary>A range of a timeline in which every index can be restored: a base, and the unbroken log after it.</summary>
/// <param name="Folder">The timeline.</param>
/// <param name="Bases">The bases in the range, oldest first. There is at least one.</param>
/// <param name="Last">The last entry.</param>
internal sealed record Period(TimelineFolder Folder, ImmutableArray<StoredBase> Bases, LogPosition Last)
{
    public LogPosition First => Bases[0].Last;

    public Timeline Timeline => Folder.Timeline;
}

/// <summary>What a listing of a timeline shows. Its memory does not depend on the number of segments.</summary>
/// <param name="Periods">The periods, oldest first. A gap lies between any two.</param>
/// <param name="Segments">The number of segments that were listed.</param>
/// <param name="BytesSinceBase">The stored size of the segments after the newest base.</param>
internal sealed record TimelineSurvey(ImmutableArray<Period> Periods, long Segments, long BytesSinceBase)
{
    /// <summary>Returns whether a segment continues a log that ends at an index. Segments of two leaders may overlap.</summary>
    public static bool Continues(StoredSegment segment, long index) =>
        segment.FirstIndex <= index + 1 && segment.Last.Index > index;

    /// <param name="folder">The timeline.</param>
    /// <param name="isUnusable">Returns whether a base is known to be damaged; null if none is.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    public static async Task<TimelineSurvey> RunAsync(
        TimelineFolder folder, Predicate<StoredBase>? isUnusable, CancellationToken cancellationToken)
    {
        var bases = await folder.ListBasesAsync(cancellationToken).ConfigureAwait(false);
        bases = isUnusable is null ? bases : bases.RemoveAll(isUnusable);
        if (bases.IsEmpty)
        {
            return new([], 0, 0);
        }

        // For each base, the last entry that the segments so far reach from it.
        var ends = bases.Select(static one => one.Last).ToArray();
        var segments = 0L;
        var bytesSinceBase = 0L;
        await foreach (var segment in folder.ListSegmentsAsync(bases[0].Last, cancellationToken).ConfigureAwait(false))
        {
            segments++;
            bytesSinceBase += segment.Last.Index > bases[^1].Last.Index ? segment.Bytes : 0;
            for (var i = 0; i < ends.Length; i++)
            {
                ends[i] = Continues(segment, ends[i].Index) ? segment.Last : ends[i];
            }
        }

        var periods = new List<Period>();
        foreach (var (start, end) in bases.Zip(ends))
        {
            if (periods is [.., var previous] && start.Last.Index <= previous.Last.Index)
            {
                periods[^1] = previous with { Bases = previous.Bases.Add(start) };
            }
            else
            {
                periods.Add(new Period(folder, [start], end));
            }
        }

        return new([.. periods], segments, bytesSinceBase);
    }
}
