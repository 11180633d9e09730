using Akka.Event;
using Raft.Actors.StateMachine.Exporting;

namespace Raft.Backups.Archiving;

/// <summary>What a leader knows of the timeline that it writes. Times are in milliseconds since the Unix epoch.</summary>
/// <param name="RestorableFrom">The start of the period that reaches the last segment; null if none is known to.</param>
/// <param name="RestorableTo">A time up to which that period is known to reach.</param>
/// <param name="Failure">Why the last round of the maintenance has failed; null if it has not.</param>
internal sealed record TimelineCoverage(long? RestorableFrom, long RestorableTo, string? Failure);

/// <summary>
/// Checks the timeline that this leader writes, gives it a base whenever it needs one, and deletes what has expired. That may
/// take minutes, so it runs beside the <see cref="LogArchiver"/>.
/// </summary>
/// <param name="group">The group.</param>
/// <param name="folder">The timeline.</param>
/// <param name="term">The term that this server leads.</param>
/// <param name="lastIndex">Returns the last index of the segments that have been written.</param>
internal sealed class TimelineMaintenance(ArchivedGroup group, TimelineFolder folder, long term, Func<long> lastIndex)
{
    // A store charges for each page of a listing, so a long timeline is listed less often.
    private const double SegmentsListedPerSecond = 100;

    // A replay of this much log takes seconds. Beyond it, a base is due once the log is twice as large as the last base.
    private const long MinBytesBetweenBases = 256 * 1024 * 1024;

    private static readonly TimeSpan SurveyInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(500);

    // For each base that this leader has read, whether it is intact.
    private readonly Dictionary<(Timeline, StoredBase), bool> _isIntact = [];
    private volatile TimelineCoverage _coverage = new(null, 0, null);
    private Func<Task> _stopAsync = static () => Task.CompletedTask;
    private bool _isPruneDue = true;
    private (StoredBase Base, long At, TimeSpan ValidFor)? _surveyed;

    public TimelineCoverage Coverage => _coverage;

    /// <param name="restorableFrom">The start of the period as the previous leader knew it; null if that is unknown.</param>
    public void Start(long? restorableFrom)
    {
        _coverage = new(restorableFrom, 0, null);
        var stopping = new CancellationTokenSource();
        var running = RunAsync(stopping.Token);
        _stopAsync = async () =>
        {
            _stopAsync = static () => Task.CompletedTask;
            using (stopping)
            {
                // The simulation has one thread, and CancelAsync would use another.
                stopping.Cancel();
                await running.ConfigureAwait(false);
            }
        };
    }

    public Task StopAsync() => _stopAsync();

    private async Task RunAsync(CancellationToken stopping)
    {
        var retryDelay = FirstRetryDelay;

        // The store may complete its calls at once, and the caller must not wait for a whole base.
        var pause = TimeSpan.FromMilliseconds(1);
        while (true)
        {
            await group.Time.DelayAsync(pause, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                stopping.ThrowIfCancellationRequested();
                pause = await MaintainAsync(stopping).ConfigureAwait(false);
                retryDelay = FirstRetryDelay;
                _coverage = _coverage with { Failure = null };
            }
            catch (Exception) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure)
            {
                // Whatever has failed, the maintenance must go on. The health check reports it.
                var reason = failure is BackupException { InnerException: { } cause }
                    ? $"no base can be taken: {cause.Message}"
                    : failure.Message;
                if (_coverage.Failure is null)
                {
                    group.Log.Warning("Failed to maintain the log archive of {Group}: {Reason}", group.Name, reason);
                }

                _coverage = _coverage with { Failure = $"the log archive cannot be maintained: {reason}" };
                pause = retryDelay;
                retryDelay = TimeSpan.FromTicks(Math.Min(2 * retryDelay.Ticks, SurveyInterval.Ticks));
            }
        }
    }

    /// <summary>Runs one round, and returns the time until the next.</summary>
    private async Task<TimeSpan> MaintainAsync(CancellationToken stopping)
    {
        // Between two surveys of a long timeline, a short listing notices that the whole archive was deleted.
        if (_surveyed is { } last && last.ValidFor - group.Time.GetElapsedTime(last.At) is { TotalSeconds: >= 1 } left
            && (await folder.ListBasesAsync(stopping).ConfigureAwait(false)).Contains(last.Base))
        {
            return left < SurveyInterval ? left : SurveyInterval;
        }

        _surveyed = null;
        var (survey, period) = await SurveyAsync(stopping).ConfigureAwait(false);
        if (period is null || TimeUntilBase(survey, period) <= TimeSpan.Zero)
        {
            await WriteBaseAsync(stopping).ConfigureAwait(false);
            _isPruneDue = true;
            (survey, period) = await SurveyAsync(stopping).ConfigureAwait(false);
        }

        if (period is null)
        {
            throw new IOException($"{group.Store.Location} has lost or damaged objects that were just written to it");
        }

        if (_isPruneDue)
        {
            await PruneAsync(stopping).ConfigureAwait(false);
            _isPruneDue = false;
        }

        var surveyInterval = Math.Max(SurveyInterval.TotalSeconds, survey.Segments / SegmentsListedPerSecond);
        var validFor = TimeSpan.FromSeconds(Math.Clamp(TimeUntilBase(survey, period).TotalSeconds, 1, surveyInterval));
        _surveyed = (period.Bases[^1], group.Time.GetTimestamp(), validFor);
        return validFor < SurveyInterval ? validFor : SurveyInterval;
    }

    /// <summary>Lists the timeline, and finds the period that reaches the last segment from a base that can be read.</summary>
    private async Task<(TimelineSurvey Survey, Period? Period)> SurveyAsync(CancellationToken stopping)
    {
        while (true)
        {
            var written = lastIndex();
            var survey = await TimelineSurvey.RunAsync(folder, IsKnownDamaged, stopping).ConfigureAwait(false);
            var period = survey.Periods.LastOrDefault(one => one.Last.Index >= written);
            if (period is null)
            {
                if (_coverage.RestorableFrom is not null)
                {
                    group.Log.Warning(
                        "The log archive of {Group} has lost objects, so its latest writes cannot be restored until it has a new "
                        + "base. Check what deletes or changes objects in {Store}",
                        group.Name, group.Store.Location);
                }

                _coverage = _coverage with { RestorableFrom = null };
                return (survey, null);
            }

            // Reading a base may take minutes. The first one counts only afterwards, and any other is not the only one.
            if (await IsIntactAsync(folder, period.Bases[^1], stopping).ConfigureAwait(false))
            {
                _coverage = _coverage with { RestorableFrom = period.First.Timestamp, RestorableTo = period.Last.Timestamp };
                return (survey, period);
            }
        }

        bool IsKnownDamaged(StoredBase stored) => !_isIntact.GetValueOrDefault((folder.Timeline, stored), true);
    }

    private TimeSpan TimeUntilBase(TimelineSurvey survey, Period period)
    {
        var newest = period.Bases[^1];
        if (survey.BytesSinceBase > Math.Max(MinBytesBetweenBases, 2 * newest.Bytes))
        {
            return TimeSpan.Zero;
        }

        // The log's timestamps never go back, so they stay ahead of the clock after a leader whose own was fast.
        var now = Math.Max(group.Time.GetUtcNow().ToUnixTimeMilliseconds(), period.Last.Timestamp);
        return group.Settings.BaseInterval - TimeSpan.FromMilliseconds(now - newest.Last.Timestamp);
    }

    private async Task<bool> IsIntactAsync(TimelineFolder owner, StoredBase stored, CancellationToken stopping)
    {
        if (_isIntact.TryGetValue((owner.Timeline, stored), out var isIntact))
        {
            return isIntact;
        }

        try
        {
            await owner.ReadAsync(stored, onBlock: null, stopping).ConfigureAwait(false);
            isIntact = true;
        }
        catch (InvalidDataException invalid)
        {
            // It stays until it expires, because this server may only lack its key.
            group.Log.Warning("A base in the log archive of {Group} does not count: {Reason}", group.Name, invalid.Message);
        }

        _isIntact[(owner.Timeline, stored)] = isIntact;
        return isIntact;
    }

    /// <summary>Copies one replica as a backup does, and stores the copy only if the other replicas do not doubt it.</summary>
    private Task WriteBaseAsync(CancellationToken stopping)
    {
        var options = new BackupOptions { RetryTimeout = SurveyInterval };
        var run = new BackupRun(new ArchiveWriter(Stream.Null), options, groups: 1, group.Time, stopping) { Group = group.Name };
        return run.RetryAsync(async attempt =>
        {
            var export = await StateExport.OpenAsync(group.System, group.Client, includesSessions: true, attempt, run)
                .ConfigureAwait(false);
            var blocks = export.BlocksAsync(stopping).GetAsyncEnumerator(stopping);
            await using var disposal = blocks.ConfigureAwait(false);
            await blocks.MoveNextAsync().ConfigureAwait(false);
            var head = ImageHead.Read(blocks.Current);

            // The client has followed another leader, whose log need not be this timeline's after a forced recovery.
            if (head.Term != term || export.Group != folder.Timeline.Group)
            {
                throw new BackupException($"the copied state is from term {head.Term}, but this server has led term {term}");
            }

            var last = new LogPosition(head.Index, head.Term, head.Timestamp);
            await folder.WriteBaseAsync(last, export.StateMachine, FromCurrent(blocks), () => ConfirmAsync(export), stopping)
                .ConfigureAwait(false);
            group.Log.Info("Wrote a base at index {Index} to the log archive of {Group}", head.Index, group.Name);
        });

        async Task<string?> ConfirmAsync(StateExport export)
        {
            var (verdict, reason) = await export.Confirmation.WaitAsync(stopping).ConfigureAwait(false);
            return verdict switch
            {
                CopyVerdict.Confirmed => null,
                CopyVerdict.NotHashable => reason,
                _ => throw new RaftRequestException(new SnapshotNotFound(reason)),
            };
        }

        static async IAsyncEnumerable<ReadOnlyMemory<byte>> FromCurrent(IAsyncEnumerator<ReadOnlyMemory<byte>> blocks)
        {
            do
            {
                yield return blocks.Current;
            }
            while (await blocks.MoveNextAsync().ConfigureAwait(false));
        }
    }

    /// <summary>
    /// Deletes what precedes the anchor: the newest intact base that is older than the retention. It needs enough newer bases
    /// too, so that neither a clock that jumps nor a long shutdown expires them all. Other groups' timelines are never deleted.
    /// </summary>
    private async Task PruneAsync(CancellationToken stopping)
    {
        var timelines = await group.ListTimelinesAsync(stopping).ConfigureAwait(false);

        // A timeline with more recoveries has replaced this one, whose servers were abandoned but still run.
        var own = timelines.RemoveAll(
            one => one.Timeline.Group != folder.Timeline.Group || one.Timeline.Recoveries > folder.Timeline.Recoveries);
        var bases = new List<(TimelineFolder Folder, StoredBase Base)>();
        foreach (var timeline in own)
        {
            bases.AddRange((await timeline.ListBasesAsync(stopping).ConfigureAwait(false)).Select(one => (timeline, one)));
        }

        var cutoff = (group.Time.GetUtcNow() - group.Settings.Retention).ToUnixTimeMilliseconds();
        var candidates = bases.OrderByDescending(static one => one.Base.Last.Timestamp)
            .Skip(group.Settings.Keep)
            .Where(one => one.Base.Last.Timestamp <= cutoff);
        foreach (var (owner, anchor) in candidates)
        {
            if (await IsIntactAsync(owner, anchor, stopping).ConfigureAwait(false))
            {
                await DeleteBeforeAsync(own, owner, anchor.Last, stopping).ConfigureAwait(false);
                break;
            }
        }

        var listed = bases.Select(static one => (one.Folder.Timeline, one.Base));
        _isIntact.Keys.Except(listed).ToList().ForEach(deleted => _isIntact.Remove(deleted));
    }

    private async Task DeleteBeforeAsync(
        ImmutableArray<TimelineFolder> timelines, TimelineFolder owner, LogPosition anchor, CancellationToken stopping)
    {
        await owner.DeleteBeforeAsync(anchor.Index, stopping).ConfigureAwait(false);
        if (owner.Timeline == folder.Timeline && _coverage.RestorableFrom < anchor.Timestamp)
        {
            _coverage = _coverage with { RestorableFrom = anchor.Timestamp };
        }

        foreach (var other in timelines.Where(one => one != owner && one.Timeline != folder.Timeline))
        {
            var end = await other.FindLastSegmentAsync(stopping).ConfigureAwait(false);
            var bases = await other.ListBasesAsync(stopping).ConfigureAwait(false);
            if (!(end?.Last.Timestamp >= anchor.Timestamp) && bases.All(one => one.Last.Timestamp < anchor.Timestamp))
            {
                await other.DeleteBeforeAsync(long.MaxValue, stopping).ConfigureAwait(false);
            }
        }
    }
}
