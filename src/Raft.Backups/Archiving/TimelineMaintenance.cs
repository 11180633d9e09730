using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Services.Archive;

namespace Raft.Backups.Archiving;

/// <summary>A leader's view of the timeline that it writes.</summary>
/// <param name="Base">The base from which the latest write can be restored; null if none is known.</param>
/// <param name="From">The start of that base's period, in milliseconds since the Unix epoch.</param>
internal sealed record TimelineCoverage(StoredBase? Base, long From)
{
    /// <summary>Why the last round of the maintenance has failed; null if it has not.</summary>
    public string? Failure { get; init; }

    /// <inheritdoc cref="ArchiveStatus.RetentionProblem"/>
    public string? RetentionProblem { get; init; }

    /// <summary>The group's other timelines that are open; null if they have not been listed yet.</summary>
    public ImmutableArray<TimelineEnd>? Rivals { get; init; }

    /// <summary>Whether the timeline has entries of another history, so that the leader must leave it.</summary>
    public bool IsForeign { get; init; }
}

/// <summary>
/// Checks the timeline that this leader writes, gives it a base whenever it needs one, and deletes what has expired. That may
/// take minutes, so it runs beside the <see cref="LogArchiver"/>.
/// </summary>
/// <remarks>
/// A base is due if the timeline has none from which the segments reach the last written entry, if <c>raft.backup.interval</c>
/// has passed in log time, if the log since the last base is large, or if an operator or a failed replay has asked for one.
/// <para>A base is also due if the leader runs another build of a low-level state machine than the last base's writer, because
/// this build may be unable to replay the earlier commands. A typed state machine's log has only rows, so it needs no such
/// base.</para>
/// </remarks>
/// <param name="group">The group.</param>
/// <param name="folder">The timeline.</param>
/// <param name="server">The log of this server.</param>
/// <param name="term">The term that it leads.</param>
/// <param name="getProgress">Returns the last index that the segments must reach, and the log as last seen.</param>
/// <param name="previous">What earlier leaders knew of their timeline, which may be another; null if nothing.</param>
internal sealed class TimelineMaintenance(
    ArchivedGroup group, TimelineFolder folder, ServerLog server, long term, Func<(long Written, AppliedEntries Log)> getProgress,
    ArchiveRecord? previous)
{
    // A replay of this much log takes seconds. Beyond it, a base is due once the log is twice as large as the last base.
    private const long MinBytesBetweenBases = 256 * 1024 * 1024;

    // Every so many checks list all that was listed before. By default, that is every half hour.
    private const int ChecksPerFullCheck = 45;

    // A timeline that its cluster still writes grows within its idle interval, and is then open again.
    private const int ChecksOfClosedTimeline = 6;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly TimelineInventory _inventory = new(
        group,
        previous?.Timeline == folder.Timeline.Name
            ? previous
            : new(folder.Timeline.Name, [], [], ExpiredBefore: 0, previous?.Loss, previous?.LossLogTime ?? 0)
            {
                Missing = previous?.Missing ?? [],
            },
        () => getProgress().Log.LogTime);

    // The other timelines that had objects when they were last seen.
    private readonly HashSet<string> _others =
        previous is { Periods.IsEmpty: false } && previous.Timeline != folder.Timeline.Name ? [previous.Timeline] : [];

    // For each other timeline, the number of checks in a row that have not found it open.
    private readonly Dictionary<string, int> _closedChecks = [];
    private volatile TimelineCoverage _coverage = new(null, 0);
    private Func<Task> _stopAsync = static () => Task.CompletedTask;
    private (long At, long Written, long WakeRequests) _checked;
    private long _checks;
    private bool _isPruneDue = true;
    private volatile bool _isCheckRequested;

    public TimelineCoverage Coverage => _coverage;

    public ArchiveRecord Record => _inventory.Describe(getProgress().Written);

    // The status offers nothing until the check has found out what remains.
    private TimelineCheck Check => field ??= new(
        group, folder, server, term, _inventory, onLoss: () => _coverage = _coverage with { Base = null });

    /// <summary>Starts a check without waiting for its interval.</summary>
    public void RequestCheck() => _isCheckRequested = true;

    /// <param name="inherited">What the previous leader knew. It holds until this leader has checked it.</param>
    public void Start(TimelineCoverage inherited)
    {
        _coverage = inherited;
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
        var retryDelay = PollInterval;

        // The store may complete its calls at once, and the caller must not wait for a whole base.
        var pause = TimeSpan.FromMilliseconds(1);
        while (!_coverage.IsForeign)
        {
            await group.Time.DelayAsync(pause, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                stopping.ThrowIfCancellationRequested();
                await MaintainIfDueAsync(stopping).ConfigureAwait(false);
                retryDelay = PollInterval;
            }
            catch (Exception) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure)
            {
                // Whatever has failed, the maintenance must go on. The health check reports it.
                Report(failure);
                retryDelay = TimeSpan.FromTicks(Math.Min(2 * retryDelay.Ticks, group.Settings.CheckInterval.Ticks));
            }

            pause = retryDelay;
        }
    }

    private void Report(Exception failure)
    {
        var reason = failure is BackupException { InnerException: { } cause }
            ? $"no base can be taken: {cause.Message}"
            : failure.Message;
        if (_coverage.Failure is null && failure is not TimelineLostException)
        {
            group.Log.Warning("Failed to maintain the log archive of {Group}: {Reason}", group.Name, reason);
        }

        _coverage = _coverage with
        {
            Failure = $"the log archive cannot be maintained: {reason}",
            IsForeign = failure is TimelineLostException { IsForeign: true },
        };
    }

    private async Task MaintainIfDueAsync(CancellationToken stopping)
    {
        var (written, log) = getProgress();
        var isUrgent = _coverage.Failure is not null || log.WakeRequests != _checked.WakeRequests || IsBaseDue(log)
            || _isCheckRequested || _inventory.IsOutdated;
        if (!isUrgent && group.Time.GetElapsedTime(_checked.At) < group.Settings.CheckInterval)
        {
            return;
        }

        _isCheckRequested = false;

        // An idle group has written one empty entry at most, and should send few requests.
        var isFull = ++_checks % ChecksPerFullCheck == 0;
        var isBusy = isUrgent || written > _checked.Written + 1;
        var startedAt = group.Time.GetTimestamp();
        var isListed = await CheckTimelinesAsync(includesClosed: isFull || isBusy, stopping).ConfigureAwait(false);

        // Only a download shows that a damaged object was replaced, and a base may have gigabytes.
        if (!_inventory.HasSuspects || isFull || log.WakeRequests != _checked.WakeRequests)
        {
            _inventory.RequestSearch();
        }

        if (isFull || isBusy || !isListed || written != _checked.Written || _inventory.IsOutdated)
        {
            await CheckOwnTimelineAsync(written, log, isFull, stopping).ConfigureAwait(false);
        }

        if (IsBaseDue(log))
        {
            await WriteBaseAsync(stopping).ConfigureAwait(false);
        }

        // A restore finds the timeline only by this listing.
        if (!isListed && !await CheckTimelinesAsync(includesClosed: false, stopping).ConfigureAwait(false))
        {
            throw new IOException($"a listing of {group.Store.Location} does not show the timeline {folder.Timeline.Name}");
        }

        Publish();
        _coverage = _coverage with { Failure = null };
        if (_isPruneDue && _coverage.Rivals is [])
        {
            await TryPruneAsync(stopping).ConfigureAwait(false);
        }

        _checked = (startedAt, written, log.WakeRequests);
    }

    private void Publish() => _coverage = _coverage with { Base = Check.Base, From = Check.PeriodStart.UnixMilliseconds };

    private bool IsBaseDue(AppliedEntries log) => Check.Base is not { } newest
        || newest.Build != log.Build
        || newest.Last.Index <= log.BaseRequest.BaseAfter
        || log.LogTime - newest.LogTime >= group.Settings.BaseInterval.TotalMilliseconds
        || Check.BytesSinceBase > Math.Max(MinBytesBetweenBases, 2 * newest.Bytes);

    private async Task CheckOwnTimelineAsync(long written, AppliedEntries log, bool isFull, CancellationToken stopping)
    {
        var isRepairDue = log.BaseRequest.IsRepair && Check.Base?.Last.Index <= log.BaseRequest.BaseAfter;
        if (Check.Base is null || isRepairDue)
        {
            await Check.FindBaseAsync(written, stopping).ConfigureAwait(false);
        }

        // Later checks begin at the new base, so this one must miss no entry of another history before it.
        if (Check.Base is not null)
        {
            await Check.CheckLogAsync(written, isFull || IsBaseDue(log), stopping).ConfigureAwait(false);
        }

        if (Check.Base is null)
        {
            Publish();
        }

        await Check.CheckOlderLogAsync(written, stopping).ConfigureAwait(false);
        if (Check.Base is null || _coverage.Base is null)
        {
            Publish();
        }
    }

    private async Task WriteBaseAsync(CancellationToken stopping)
    {
        // After a gap, the older objects may be another cluster's. Its next segment will show that.
        var followsGap = Check.Base is null;
        Check.Use(await new BaseWriter(group, folder, getProgress().Log).WriteAsync(stopping).ConfigureAwait(false));
        _isPruneDue = !followsGap;
        await Check.CheckLogAsync(getProgress().Written, isFull: true, stopping).ConfigureAwait(false);
        if (Check.Base is null)
        {
            Publish();
            throw new IOException($"{group.Store.Location} has lost or damaged objects that were just written to it");
        }
    }

    /// <summary>Finds the other open timelines, and returns whether this one is listed too.</summary>
    private async Task<bool> CheckTimelinesAsync(bool includesClosed, CancellationToken stopping)
    {
        var timelines = await group.ListTimelinesAsync(stopping).ConfigureAwait(false);
        var rivals = new List<TimelineEnd>();
        var gone = _others.Except(timelines.Select(static listed => listed.Timeline.Name)).ToHashSet();
        foreach (var other in timelines.Where(candidate => candidate.Timeline != folder.Timeline))
        {
            var closedChecks = _closedChecks.GetValueOrDefault(other.Timeline.Name);
            if (includesClosed || closedChecks < ChecksOfClosedTimeline
                || _inventory.Missing.Contains(new(other.Timeline.Name, Indexes: null)))
            {
                var end = await other.FindEndAsync(stopping).ConfigureAwait(false);
                _ = end is null ? gone.Add(other.Timeline.Name) : _others.Add(other.Timeline.Name);
                if (end is not null)
                {
                    _inventory.ObserveTimeline(other.Timeline.Name);
                }

                var open = end is { IsOpen: true } ? end : null;
                _closedChecks[other.Timeline.Name] = open is null ? closedChecks + 1 : 0;
                rivals.AddRange(open is null ? [] : [open]);
            }
        }

        foreach (var name in gone.Where(_others.Remove))
        {
            _inventory.Report([new(name, Indexes: null)]);
        }

        if (rivals.Exists(rival => !(_coverage.Rivals ?? []).Any(known => known.Timeline == rival.Timeline)))
        {
            Reopen();
        }

        _coverage = _coverage with { Rivals = [.. rivals] };
        return timelines.Any(candidate => candidate.Timeline == folder.Timeline);
    }

    /// <summary>
    /// Lets the timeline grow. A cluster that was restored from it has closed it, and a restore would choose that cluster's
    /// timeline for as long as this group is idle.
    /// </summary>
    private void Reopen()
    {
        group.Client.Actor.Tell(new ApplyBarrier(), ActorRefs.Nobody);
        if (!group.HasLog && Check.Base is { } newest)
        {
            group.Client.Actor.Tell(new WakeArchiver(newest.Last.Index), ActorRefs.Nobody);
        }
    }

    /// <summary>Prunes once. A store that keeps objects loses no write, so a failure waits for the next base.</summary>
    private async Task TryPruneAsync(CancellationToken stopping)
    {
        try
        {
            await PruneAsync(stopping).ConfigureAwait(false);
            _coverage = _coverage with { RetentionProblem = null };
        }
        catch (IOException failure)
        {
            if (_coverage.RetentionProblem is null)
            {
                group.Log.Warning(
                    "Failed to delete expired objects from the log archive of {Group}, and tries again after each base: {Reason}",
                    group.Name, failure.Message);
            }

            _isPruneDue = false;
            _coverage = _coverage with { RetentionProblem = $"expired objects are kept: {failure.Message}" };
        }
    }

    /// <summary>Deletes what precedes the newest intact base that is as old as the retention, in this timeline only.</summary>
    private async Task PruneAsync(CancellationToken stopping)
    {
        var listed = await folder.ListAsync(stopping).ConfigureAwait(false);
        var bases = listed.Bases.RemoveAll(stored => stored.Last.Index > Check.Base!.Last.Index);
        var expired = BaseRetention.CountExpired(bases, group.Settings);

        // A store that refuses deletions presents the same base again, and one read of it is enough.
        while (expired > 0 && bases[expired].Last.Index != _inventory.ExpiredBefore
            && !await Check.IsIntactAsync(bases[expired], stopping).ConfigureAwait(false))
        {
            expired--;
        }

        if (expired > 0)
        {
            // Reading that base may have taken minutes. While a copy of the cluster is at work, either may be the original.
            await CheckTimelinesAsync(includesClosed: true, stopping).ConfigureAwait(false);
            var contents = await Check.CheckLogAsync(getProgress().Written, isFull: true, stopping).ConfigureAwait(false);
            var oldest = bases[expired].Moment;
            if (Check.Base is null || _coverage.Rivals is not [])
            {
                Publish();
                return;
            }

            Check.PeriodStart = Check.PeriodStart.Index < oldest.Index ? oldest : Check.PeriodStart;
            _inventory.Expire(oldest.Index);
            Publish();
            await BaseRetention.DeleteBeforeAsync(folder, contents, oldest.Index, stopping).ConfigureAwait(false);
        }

        _isPruneDue = false;
    }
}
