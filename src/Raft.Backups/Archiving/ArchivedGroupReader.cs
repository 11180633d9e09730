using Raft.Actors.Client;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Replaying;

namespace Raft.Backups.Archiving;

/// <summary>A replay that has loaded its base, and the log that it has yet to apply.</summary>
internal sealed record LoadedReplay(
    ArchiveReplay Replay, BackupGroup Base, ArchivedLog Log, SegmentCopies Copies, ReplayPlan Plan) : IAsyncDisposable
{
    public IAsyncEnumerable<ArchiveSegment> ReadLogAsync(CancellationToken cancellationToken) =>
        Log.ReadAgainAsync(Copies, cancellationToken);

    public ValueTask DisposeAsync()
    {
        Copies.Dispose();
        return Replay.DisposeAsync();
    }
}

/// <summary>Finds a target in one group's archive, and starts its replay.</summary>
/// <param name="group">The group.</param>
/// <param name="environment">Returns what a replay needs of this process.</param>
internal sealed class ArchivedGroupReader(ArchivedGroup group, Func<ReplayEnvironment> environment)
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public ArchivedGroup Group => group;

    public ScratchFile CreateScratchFile() => new(environment());

    /// <summary>Runs a step, and turns its failure into a <see cref="BackupException"/> that names the group.</summary>
    public async Task<T> TranslateAsync<T>(Func<Task<T>> step)
    {
        try
        {
            return await step().ConfigureAwait(false);
        }
        catch (Exception failure)
            when (failure is BackupException or ReplayException or IOException or InvalidDataException
                or MalformedMessageException or UnauthorizedAccessException or RaftRequestException)
        {
            throw new BackupException(
                $"failed to use the log archive of group '{group.Name}': {failure.Message.TrimEnd('.')}. Nothing was changed",
                cause: failure);
        }
    }

    /// <summary>Returns the group's configuration; empty if no server responds, for an archive needs no cluster.</summary>
    public async Task<Configuration> FindConfigurationAsync(CancellationToken cancellationToken) =>
        (await TryRequestAsync<ConfigurationInfo>(new GetConfiguration(), ResponseTimeout, cancellationToken)
            .ConfigureAwait(false))?.Configuration ?? Configuration.Empty;

    /// <summary>Returns what any server knows of the archive; null if none responds.</summary>
    public async Task<ArchiveStatus?> FindStatusAsync(CancellationToken cancellationToken) =>
        (await TryRequestAsync<RaftStatus>(new GetStatus(), ResponseTimeout, cancellationToken).ConfigureAwait(false))?.Archive;

    /// <summary>Returns the index that a target means. A running group first archives what it has acknowledged.</summary>
    /// <exception cref="BackupException">The target is not restorable, is ambiguous, or may not be the latest write.</exception>
    public async Task<RestorePoint> SelectAsync(ArchiveTarget target, CancellationToken cancellationToken)
    {
        TimeSearch[] searches = target.Time is { } time ? [new(time)] : [];
        var timeline = await ListTimelineAsync(target, searches, cancellationToken).ConfigureAwait(false);
        if (searches is [var search])
        {
            return group.HasLog
                ? await timeline.FindTimeAsync(search, cancellationToken).ConfigureAwait(false)
                : timeline.FindBase(search.Time);
        }

        try
        {
            return target.Index is { } index ? timeline.FindIndex(index) : timeline.FindLatest();
        }
        catch (InvalidDataException)
        {
            await RequestRepairAsync(timeline, timeline.Periods[^1].Bases[^1], cancellationToken).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Lists the timeline that a target means: the named one, the running group's own, or the only open one.</summary>
    /// <param name="target">The target.</param>
    /// <param name="searches">The searches that receive its segments.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    public async Task<ArchivedTimeline> ListTimelineAsync(
        ArchiveTarget target, TimeSearch[] searches, CancellationToken cancellationToken)
    {
        // Only the leader knows which write is the latest, so that target waits for an election as any request does.
        var needsLeader = target is { Time: null, Index: null, Timeline: null };

        // The checks below keep a restore from choosing an abandoned timeline, but only if it knows that the group serves.
        var choosesForRestore = target is { IsForRestore: true, Timeline: null };
        var timeout = needsLeader || choosesForRestore ? group.Client.Settings.Timeout : ResponseTimeout;
        var configuration = await FindConfigurationAsync(cancellationToken).ConfigureAwait(false);
        if ((needsLeader || choosesForRestore) && !IsServing(configuration))
        {
            configuration = await FindCurrentConfigurationAsync(timeout, cancellationToken).ConfigureAwait(false);
        }

        if (choosesForRestore && configuration.IsEmpty)
        {
            throw new BackupException("no leader has responded, so it is unknown which timeline is meant; see 'raftctl status'");
        }

        var status = IsServing(configuration) ? await FindStatusAsync(cancellationToken).ConfigureAwait(false) : null;
        var isOwn = target.Timeline is null || target.Timeline == status?.Timeline;
        var isArchived = status?.LastIndex >= target.Index || status?.RestorableTo > target.Time;
        Applied? barrier = null;
        if (IsServing(configuration) && isOwn && !isArchived)
        {
            barrier = await TryRequestAsync<Applied>(new ApplyBarrier(), timeout, cancellationToken).ConfigureAwait(false);
            status = barrier is null ? status : await FlushAsync(barrier.Index, cancellationToken).ConfigureAwait(false);
        }

        var ends = await group.ListEndsAsync(static _ => true, cancellationToken).ConfigureAwait(false);
        if (target.Timeline is null && configuration.IsWaiting)
        {
            TimelineChoice.RequireOneCluster(ends);
        }

        var end = TimelineChoice.ToRead(ends, target.Timeline ?? status?.Timeline);
        if (target.Timeline is null && IsServing(configuration) && end.Timeline.Group != configuration.Identity)
        {
            throw new BackupException(
                "the group already serves, but the archive has only another cluster's timeline. To use that anyway, add --group "
                + $"{group.Name} --timeline {end.Timeline.Name}");
        }

        if (needsLeader && !configuration.IsWaiting)
        {
            RequireAcknowledged(end, status, barrier);
        }

        // Just after a forced recovery or a rollback, the only open timeline is the abandoned one.
        if (target.Timeline is null && IsServing(configuration) && status?.Timeline is null)
        {
            throw new BackupException(
                "the running group does not know its timeline yet; see 'raftctl status'. To choose one, add --group "
                + $"{group.Name} and --timeline: {string.Join("; ", ends)}");
        }

        var timeline = await ArchivedTimeline.ListAsync(end.Folder, searches, cancellationToken).ConfigureAwait(false);
        timeline.Others = ends.FindAll(other => other != end);
        return timeline;
    }

    /// <summary>
    /// Tells the leader that a replay from a base has failed, if the latest write depends on that base. The leader then reports
    /// the archive as unhealthy until it has written a new one.
    /// </summary>
    public async Task RequestRepairAsync(ArchivedTimeline timeline, StoredBase stored, CancellationToken cancellationToken)
    {
        var status = await FindStatusAsync(cancellationToken).ConfigureAwait(false);
        if (status?.Timeline == timeline.Folder.Timeline.Name && StoredBase.TryParse($"{status.Base}") is { } current
            && current.Last.Index <= stored.Last.Index)
        {
            var request = new WakeArchiver(stored.Last.Index, IsRepair: true);
            await TryRequestAsync<RaftStatus>(request, ResponseTimeout, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Loads the newest usable base that is not beyond a start, and verifies the log from there to the target.</summary>
    /// <param name="point">The target.</param>
    /// <param name="start">The base must not be beyond this index, unless it is the period's first.</param>
    /// <param name="onStateBlock">Also receives the blocks of the base's state machine; null if nobody does.</param>
    /// <param name="onProgress">Receives the share that is done, from several threads.</param>
    /// <param name="cancellationToken">Cancels the replay.</param>
    public async Task<LoadedReplay> LoadAsync(
        RestorePoint point, long start, Action<ReadOnlyMemory<byte>>? onStateBlock, Action<double> onProgress,
        CancellationToken cancellationToken)
    {
        var bases = point.Period.Bases.Where((candidate, position) => position == 0 || candidate.Last.Index <= start).Reverse();
        InvalidDataException? firstFailure = null;
        foreach (var stored in bases)
        {
            var log = point.Timeline.ReadLog(stored.Last, point.Index);
            var replay = new ArchiveReplay(group, environment(), cancellationToken);
            var copies = new SegmentCopies(CreateScratchFile());
            var progress = new LoadProgress(stored.Bytes, hasLog: stored.Last.Index < point.Index, onProgress);
            var loading = replay.LoadAsync(point.Timeline.Folder, stored, onStateBlock, progress.OnBaseRead);
            var planning = log.PlanAsync(stored, copies, progress.OnLogRead, cancellationToken);
            await Task.WhenAll(loading, planning as Task).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            LoadedReplay? loaded = null;
            try
            {
                var plan = await planning.ConfigureAwait(false);
                if (plan.MayIncludeSkipped(stored.Last.Index))
                {
                    throw new InvalidDataException($"the base at {stored.Moment} may include a command that was skipped");
                }

                loaded = new LoadedReplay(replay, await loading.ConfigureAwait(false), log, copies, plan);
                return loaded;
            }
            catch (InvalidDataException unusable) when (planning.IsCompletedSuccessfully)
            {
                // An older base leads to the same state, with a longer replay. It would not help with a damaged log.
                firstFailure ??= unusable;
                await RequestRepairAsync(point.Timeline, stored, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                if (loaded is null)
                {
                    copies.Dispose();
                    await replay.DisposeAsync().ConfigureAwait(false);
                }
            }
        }

        throw firstFailure!;
    }

    /// <summary>Describes what a restore of a target would do. It replays nothing, so it does not notice damage.</summary>
    public async Task<RestorePreview> PreviewAsync(ArchiveTarget target, bool isWaiting, CancellationToken cancellationToken)
    {
        var point = await SelectAsync(target, cancellationToken).ConfigureAwait(false);
        var moment = await point.Timeline.FindMomentAsync(point, cancellationToken).ConfigureAwait(false);
        var configuration = await group.Backup.GetConfigurationAsync(cancellationToken).ConfigureAwait(false);
        var timeline = point.Timeline.Folder.Timeline;
        var isForeign = timeline.Group != configuration.Identity;
        return new RestorePreview(group.Name, moment.Index, moment.Time, timeline.Name)
        {
            OtherTimelines = point.Timeline.OtherTimelines,
            IsWaiting = isWaiting,
            IsForeign = isForeign,
            IsPausedAsCopy = isForeign && group.Backup.IsTyped(),
            IsStale = !group.HasLog,
        };
    }

    private static bool IsServing(Configuration configuration) => configuration is { IsEmpty: false, IsWaiting: false };

    /// <summary>Returns a configuration with every change that was committed before the call; empty without a leader.</summary>
    private async Task<Configuration> FindCurrentConfigurationAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await group.Client.GetCurrentConfigurationAsync(timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftRequestException)
        {
            return Configuration.Empty;
        }
    }

    /// <summary>Refuses a timeline as the latest, unless it has an entry that the running group has just committed.</summary>
    private void RequireAcknowledged(TimelineEnd end, ArchiveStatus? status, Applied? barrier)
    {
        if (barrier is null)
        {
            throw new BackupException(
                "no leader has confirmed that the archive has the latest writes, because the group does not respond or accepts "
                + $"no writes. See 'raftctl status'. The archive ends at {end.End}; to replay only that far, add --group "
                + $"{group.Name} --timeline {end.Timeline.Name}");
        }

        // The listing alone could show the entries of a copy, and the leader alone could have another store.
        var isListed = !group.HasLog || (end.Last.Index >= barrier.Index && end.Last.Term >= barrier.Term);
        if (!isListed || status?.Timeline != end.Timeline.Name || !(status.LastIndex >= barrier.Index))
        {
            throw new BackupException(
                $"{group.Store.Location} lacks the running group's latest writes, and ends at {end.End}. See 'raftctl "
                + "status', and check that all servers have this store; or choose a time or an index");
        }
    }

    /// <summary>Waits a while until the leader has archived an entry. Returns its status; null if there is no leader.</summary>
    private async Task<ArchiveStatus?> FlushAsync(long index, CancellationToken cancellationToken)
    {
        var startedAt = group.Time.GetTimestamp();
        var status = await TryRequestAsync<RaftStatus>(new WakeArchiver(), ResponseTimeout, cancellationToken)
            .ConfigureAwait(false);
        var archive = status?.Archive;
        while (group.Time.GetElapsedTime(startedAt) < FlushTimeout)
        {
            // Any server may respond. A follower without an archiver knows nothing of the leader's progress.
            var isHopeless = status is null or { Role: RaftRole.Leader, Archive: null or { NotArchived: not null } };
            if (isHopeless || (archive is { Base: not null } && archive.LastIndex >= index))
            {
                break;
            }

            await Task.Delay(PollInterval, group.Time, cancellationToken).ConfigureAwait(false);
            status = await TryRequestAsync<RaftStatus>(new GetStatus(), ResponseTimeout, cancellationToken).ConfigureAwait(false);
            archive = status?.Archive ?? archive;
        }

        return archive;
    }

    private async Task<T?> TryRequestAsync<T>(IRaftRequest request, TimeSpan timeout, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await group.Client.RequestAsync<T>(request, timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftRequestException)
        {
            return null;
        }
    }

    /// <summary>The base and the log are read at the same time, so the one that is behind decides how long it takes.</summary>
    private sealed class LoadProgress(long baseBytes, bool hasLog, Action<double> report)
    {
        private double _baseShare;
        private double _logShare = hasLog ? 0 : 1;

        public void OnBaseRead(long bytes)
        {
            _baseShare = (double)bytes / Math.Max(1, baseBytes);
            report(Math.Min(_baseShare, _logShare));
        }

        public void OnLogRead(double share)
        {
            _logShare = share;
            report(Math.Min(_baseShare, _logShare));
        }
    }
}
