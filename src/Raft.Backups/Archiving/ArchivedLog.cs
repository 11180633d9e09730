using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;

namespace Raft.Backups.Archiving;

/// <summary>The end of a replay, and its skipped entries, which it must know before it applies the first entry.</summary>
/// <param name="Last">The last entry to apply; the base's own if there is none.</param>
/// <param name="Skips">The skips of entries up to there.</param>
internal sealed record ReplayPlan(Moment Last, ImmutableArray<SkippedEntry> Skips)
{
    /// <summary>The newest hash on which the replicas have agreed; null if they were not compared since the base.</summary>
    public RecordedHash? Expected { get; init; }

    /// <summary>Describes the last consistency check if it found no majority; otherwise null.</summary>
    public string? Dispute { get; init; }

    /// <summary>A state between a command and its skip may be that of a server on which the command did not throw.</summary>
    public bool MayIncludeSkipped(long index) => Skips.Any(skip => skip.Index <= index && index < skip.At);
}

/// <summary>Reads a range of a timeline's log, with a few segments in memory at a time.</summary>
/// <param name="folder">The timeline.</param>
/// <param name="segments">Lists its segments, at least those of the range.</param>
/// <param name="start">The entry before the range.</param>
/// <param name="lastIndex">The range's last entry.</param>
internal sealed class ArchivedLog(
    TimelineFolder folder, IAsyncEnumerable<StoredSegment> segments, LogPosition start, long lastIndex)
{
    /// <summary>The limits of a replay, for which an operator waits. Most segments are small.</summary>
    public static readonly ReadAhead ForReplay = new(MaxRequests: 64, MaxBytes: 8 * 1024 * 1024);

    /// <summary>The limits of the downloads. The default leaves the store and its threads to a leader's archiver.</summary>
    public ReadAhead ReadAhead { get; init; } = new(MaxRequests: 8, MaxBytes: 2 * 1024 * 1024);

    /// <summary>Reads and verifies all entries after a base, without applying any.</summary>
    /// <param name="stored">The base.</param>
    /// <param name="copies">Receives the segments.</param>
    /// <param name="onRead">Receives the share of the entries that has been read.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="InvalidDataException">A segment is missing, damaged or foreign.</exception>
    public async Task<ReplayPlan> PlanAsync(
        StoredBase stored, SegmentCopies copies, Action<double> onRead, CancellationToken cancellationToken)
    {
        var plan = new ReplayPlan(stored.Moment, []);
        var downloads = DownloadAsync(cancellationToken).Select(downloaded =>
        {
            copies.Add(downloaded);
            return downloaded;
        });
        await foreach (var segment in ReadAsync(downloads, cancellationToken).ConfigureAwait(false))
        {
            onRead(ShareUpTo(segment.Entries[^1].Index));
            plan = plan with { Last = Moment.Of(segment.Entries[^1]), Skips = [.. plan.Skips.Union(segment.Skips)] };
            foreach (var entry in segment.Entries.Where(static entry => entry.Kind == EntryKind.CheckResult))
            {
                plan = WithCheck(plan, (ConsistencyCheck)IntegrityFormat.Decode(entry));
            }
        }

        return plan.Expected is { } expected && plan.MayIncludeSkipped(expected.Index) ? plan with { Expected = null } : plan;
    }

    /// <summary>Enumerates the entries, each once.</summary>
    /// <exception cref="InvalidDataException">A segment is missing, damaged or foreign.</exception>
    public IAsyncEnumerable<ArchiveSegment> ReadAsync(CancellationToken cancellationToken) =>
        ReadAsync(DownloadAsync(cancellationToken), cancellationToken);

    /// <summary>Enumerates the entries after <see cref="PlanAsync"/>, from its copies unless the disk had no room.</summary>
    public IAsyncEnumerable<ArchiveSegment> ReadAgainAsync(SegmentCopies copies, CancellationToken cancellationToken) =>
        copies.IsComplete ? ReadAsync(copies.Read().ToAsyncEnumerable(), cancellationToken) : ReadAsync(cancellationToken);

    /// <summary>Returns the share of the range that ends with one of its entries.</summary>
    public double ShareUpTo(long index) => (double)(index - start.Index) / (lastIndex - start.Index);

    private async IAsyncEnumerable<ArchiveSegment> ReadAsync(
        IAsyncEnumerable<DownloadedSegment> downloads, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var previous = start;
        ExceptionDispatchInfo? damage = null;
        await foreach (var downloaded in downloads.ConfigureAwait(false))
        {
            if (!downloaded.Stored.Continues(previous.Index))
            {
                damage?.Throw();
            }

            ArchiveSegment segment;
            try
            {
                segment = await folder.ReadAsync(downloaded, cancellationToken).ConfigureAwait(false);
                damage = null;
            }
            catch (InvalidDataException invalid)
            {
                // A failed upload may arrive damaged, after its retry was checked. That one is next, and has the same entries.
                damage ??= ExceptionDispatchInfo.Capture(invalid);
                continue;
            }

            var overlap = (int)(previous.Index + 1 - segment.Entries[0].Index);
            var expected = overlap == 0 ? segment.Previous : LogPosition.Of(segment.Entries[overlap - 1]);

            // The first segment of a period does not know the entry before it, which may be its base's.
            if (expected == default ? previous.Contradicts(LogPosition.Of(segment.Entries[0])) : previous != expected)
            {
                throw new InvalidDataException(
                    $"two objects of timeline {folder.Timeline.Name} disagree about entry {previous.Index}, so two copies of the "
                    + "cluster have written to it");
            }

            var end = (int)Math.Min(segment.Entries.Length, lastIndex + 1 - segment.Entries[0].Index);
            previous = LogPosition.Of(segment.Entries[end - 1]);
            yield return segment with { Entries = segment.Entries[overlap..end] };
        }

        damage?.Throw();
    }

    private ReplayPlan WithCheck(ReplayPlan plan, ConsistencyCheck check)
    {
        plan = plan with { Dispute = check.Outcome == CheckOutcome.NoMajority ? check.Summary : null };

        // Replicas hash their states before they apply the check's first entry.
        var index = check.Index - 1;
        var agreeing = check.Replicas.FirstOrDefault(static replica => replica.Outcome == ReplicaOutcome.Agrees);
        return agreeing?.Hash is { } hash && index > start.Index ? plan with { Expected = new(index, 0, hash) } : plan;
    }

    // Segments are decoded one at a time, because the listing does not show how large that makes them.
    private IAsyncEnumerable<DownloadedSegment> DownloadAsync(CancellationToken cancellationToken) => ReadAhead.RunAsync(
        ListChainAsync(cancellationToken), stored => folder.DownloadAsync(stored, cancellationToken),
        static stored => stored.Bytes);

    /// <summary>Lists the segments that lead through the range.</summary>
    private async IAsyncEnumerable<StoredSegment> ListChainAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var reached = start.Index;
        var listed = segments.GetAsyncEnumerator(cancellationToken);
        await using var disposal = listed.ConfigureAwait(false);
        while (reached < lastIndex)
        {
            if (!await listed.MoveNextAsync().ConfigureAwait(false))
            {
                throw new InvalidDataException(
                    $"timeline {folder.Timeline.Name} no longer has entry {reached + 1}; it may have expired meanwhile");
            }

            if (listed.Current.Continues(reached))
            {
                reached = listed.Current.Last.Index;
                yield return listed.Current;
            }
        }
    }
}
