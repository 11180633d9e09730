using System.Runtime.CompilerServices;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;

namespace Raft.Backups.Archiving;

/// <summary>What a replay must know before it applies the first entry.</summary>
/// <param name="Last">The last entry to apply; the base's own if there is none.</param>
/// <param name="Skips">The skips of entries up to there.</param>
internal sealed record ReplayPlan(LogPosition Last, ImmutableArray<SkippedEntry> Skips)
{
    /// <summary>The newest hash on which the replicas have agreed; null if they were not compared since the base.</summary>
    public RecordedHash? Expected { get; init; }

    /// <summary>Describes the last consistency check if it found no majority; otherwise null.</summary>
    public string? Dispute { get; init; }

    /// <summary>A state between a command and its skip may be that of a server on which the command did not throw.</summary>
    public bool MayIncludeSkipped(long index) => Skips.Any(skip => skip.Index <= index && index < skip.At);
}

/// <summary>Reads the log of a period from one of its bases to a target, with a few segments in memory at a time.</summary>
/// <param name="period">The period.</param>
/// <param name="start">The last entry that the base includes.</param>
/// <param name="target">The target, which lies in the period.</param>
internal sealed class ArchivedLog(Period period, LogPosition start, ArchiveTarget target)
{
    // Most segments are small, and a store needs tens of milliseconds for each.
    private const int MaxReadsInFlight = 8;
    private const long MaxBytesInFlight = 2 * 1024 * 1024;

    /// <summary>Returns whether an entry is not beyond a target.</summary>
    public static bool Includes(ArchiveTarget target, LogPosition entry) =>
        !(entry.Index > target.Index) && !(entry.Timestamp > target.Time?.ToUnixTimeMilliseconds());

    /// <summary>Reads and verifies all entries up to the target, without applying any.</summary>
    /// <exception cref="InvalidDataException">A segment is missing, damaged or foreign.</exception>
    public async Task<ReplayPlan> PlanAsync(CancellationToken cancellationToken)
    {
        var plan = new ReplayPlan(start, []);
        await foreach (var segment in ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            plan = plan with { Last = LogPosition.Of(segment.Entries[^1]), Skips = [.. plan.Skips.Union(segment.Skips)] };
            foreach (var entry in segment.Entries.Where(static entry => entry.Kind == EntryKind.CheckResult))
            {
                plan = WithCheck(plan, (ConsistencyCheck)IntegrityFormat.Decode(entry));
            }
        }

        return plan.Expected is { } expected && plan.MayIncludeSkipped(expected.Index) ? plan with { Expected = null } : plan;
    }

    /// <summary>Enumerates the entries after the base, up to the target, each once.</summary>
    /// <exception cref="InvalidDataException">A segment is missing, damaged or foreign.</exception>
    public async IAsyncEnumerable<ArchiveSegment> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var previous = start;
        await foreach (var segment in ReadSegmentsAsync(cancellationToken).ConfigureAwait(false))
        {
            var overlap = (int)(previous.Index + 1 - segment.Entries[0].Index);
            var agrees = overlap == 0
                ? segment.PreviousTerm == previous.Term
                : LogPosition.Of(segment.Entries[overlap - 1]) == previous;
            if (!agrees)
            {
                throw new InvalidDataException(
                    $"two objects of timeline {period.Timeline.Name} disagree about entry {previous.Index}, so two copies of the "
                    + "cluster have written to it");
            }

            var end = segment.Entries.Length;
            while (end > overlap && !IsWanted(LogPosition.Of(segment.Entries[end - 1])))
            {
                end--;
            }

            if (end > overlap)
            {
                previous = LogPosition.Of(segment.Entries[end - 1]);
                yield return segment with { Entries = segment.Entries[overlap..end] };
            }
        }
    }

    private bool IsWanted(LogPosition entry) => entry.Index <= period.Last.Index && Includes(target, entry);

    private ReplayPlan WithCheck(ReplayPlan plan, ConsistencyCheck check)
    {
        plan = plan with { Dispute = check.Outcome == CheckOutcome.NoMajority ? check.Summary : null };

        // Replicas hash their states before they apply the check's first entry.
        var index = check.Index - 1;
        var agreeing = check.Replicas.FirstOrDefault(static replica => replica.Outcome == ReplicaOutcome.Agrees);
        return agreeing?.Hash is { } hash && index > start.Index ? plan with { Expected = new(index, 0, hash) } : plan;
    }

    private async IAsyncEnumerable<ArchiveSegment> ReadSegmentsAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var reads = new Queue<(Task<ArchiveSegment> Read, long Bytes)>();
        try
        {
            await foreach (var stored in ListChainAsync(cancellationToken).ConfigureAwait(false))
            {
                reads.Enqueue((period.Folder.ReadAsync(stored, cancellationToken), stored.Bytes));
                while (reads.Count >= MaxReadsInFlight || reads.Sum(static one => one.Bytes) > MaxBytesInFlight)
                {
                    yield return await reads.Dequeue().Read.ConfigureAwait(false);
                }
            }

            while (reads.TryDequeue(out var next))
            {
                yield return await next.Read.ConfigureAwait(false);
            }
        }
        finally
        {
            // The first failure has been thrown, and the reads behind it no longer matter.
            await Task.WhenAll(reads.Select(static Task (one) => one.Read))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Lists the segments that lead from the base to the target.</summary>
    private async IAsyncEnumerable<StoredSegment> ListChainAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var reached = start;
        var segments = period.Folder.ListSegmentsAsync(start, cancellationToken).GetAsyncEnumerator(cancellationToken);
        await using var disposal = segments.ConfigureAwait(false);
        while (IsWanted(reached with { Index = reached.Index + 1 }))
        {
            if (!await segments.MoveNextAsync().ConfigureAwait(false))
            {
                throw new InvalidDataException(
                    $"timeline {period.Timeline.Name} no longer has entry {reached.Index + 1}; it may have expired meanwhile");
            }

            if (TimelineSurvey.Continues(segments.Current, reached.Index))
            {
                reached = segments.Current.Last;
                yield return segments.Current;
            }
        }
    }
}
