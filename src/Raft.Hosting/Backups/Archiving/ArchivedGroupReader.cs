using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Replaying;

namespace Raft.Backups.Archiving;

/// <summary>A replay that has loaded its base, and the log that it has yet to apply.</summary>
internal sealed record LoadedReplay(ArchiveReplay Replay, BaseHeader Base, ArchivedLog Log, ReplayPlan Plan);

/// <summary>Finds a target in one group's archive, and starts its replay.</summary>
/// <param name="group">The group.</param>
/// <param name="environment">Returns what a replay needs of this process.</param>
internal sealed class ArchivedGroupReader(ArchivedGroup group, Func<ReplayEnvironment> environment)
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public ArchivedGroup Group => group;

    /// <summary>Runs a step, and turns its failure into a <see cref="BackupException"/> that names the group.</summary>
    public async Task<T> TranslateAsync<T>(Func<Task<T>> step)
    {
        try
        {
            return await step().ConfigureAwait(false);
        }
        catch (Exception failure)
            when (failure is BackupException or ReplayException or IOException or InvalidDataException
                or MalformedMessageException or UnauthorizedAccessException)
        {
            throw new BackupException(
                $"failed to read the log archive of group '{group.Name}': {failure.Message.TrimEnd('.')}. Nothing was changed",
                cause: failure);
        }
    }

    /// <summary>Lists the periods of all groups that have had this name, in the order of their starts.</summary>
    public async Task<List<Period>> ListPeriodsAsync(CancellationToken cancellationToken)
    {
        var periods = new List<Period>();
        foreach (var folder in await group.ListTimelinesAsync(cancellationToken).ConfigureAwait(false))
        {
            periods.AddRange((await TimelineSurvey.RunAsync(folder, null, cancellationToken).ConfigureAwait(false)).Periods);
        }

        return [.. periods.OrderBy(static period => period.First.Timestamp)];
    }

    /// <summary>Returns the group's configuration; empty if no server responds, for an archive needs no cluster.</summary>
    public async Task<Configuration> FindConfigurationAsync(CancellationToken cancellationToken) =>
        (await TryRequestAsync<ConfigurationInfo>(new GetConfiguration(), ResponseTimeout, cancellationToken)
            .ConfigureAwait(false))?.Configuration ?? Configuration.Empty;

    /// <summary>Returns the period that a target means. A running group first archives what it has acknowledged.</summary>
    /// <exception cref="BackupException">The target is not restorable, is ambiguous, or may not be the latest write.</exception>
    public async Task<Period> SelectAsync(ArchiveTarget target, CancellationToken cancellationToken)
    {
        // Only the leader knows which write is the latest, so that target waits for an election as any request does.
        var needsLeader = target == ArchiveTarget.Latest;
        var timeout = needsLeader ? group.Client.Settings.Timeout : ResponseTimeout;
        var configuration = await FindConfigurationAsync(cancellationToken).ConfigureAwait(false);
        if (needsLeader && !IsServing(configuration))
        {
            configuration = await FindCurrentConfigurationAsync(timeout, cancellationToken).ConfigureAwait(false);
        }

        var own = configuration.Identity;
        var ends = await ListEndsAsync(target, cancellationToken).ConfigureAwait(false);
        var isArchived = ends.Exists(
            end => end.Timeline.Group == own && !ArchivedLog.Includes(target, end.Last with { Index = end.Last.Index + 1 }));
        var isServing = IsServing(configuration);
        Applied? barrier = null;
        if (isServing && !isArchived)
        {
            barrier = await FlushAsync(timeout, cancellationToken).ConfigureAwait(false);
            ends = await ListEndsAsync(target, cancellationToken).ConfigureAwait(false);
        }

        var period = PeriodSelection.Select(await ListPeriodsAsync(cancellationToken).ConfigureAwait(false), own, target);
        if (target is { Time: null, Index: null })
        {
            PeriodSelection.RequireLatest(period, ends, own);
        }

        if (needsLeader && !configuration.IsAwaitingRestore)
        {
            RequireAcknowledged(period, own, barrier);
        }

        var isForeign = period.Timeline.Group != own;
        if (target is { IsForRestore: true, Timeline: null } && isServing && isForeign)
        {
            throw new BackupException(
                "that moment is of an earlier cluster, but the group already serves, and its writes would be lost. To replace "
                + $"them anyway, add --group {group.Name} --timeline {period.Timeline.Name}");
        }

        return period;
    }

    /// <summary>Loads the newest usable base that is not beyond a start, and verifies the log from there to the target.</summary>
    /// <param name="period">The period.</param>
    /// <param name="start">The base must not be beyond this, unless it is the period's first.</param>
    /// <param name="target">The target.</param>
    /// <param name="onStateBlock">Also receives the blocks of the base's state machine; null if nobody does.</param>
    /// <param name="cancellationToken">Cancels the replay.</param>
    public async Task<LoadedReplay> LoadAsync(
        Period period, ArchiveTarget start, ArchiveTarget target, Action<ReadOnlyMemory<byte>>? onStateBlock,
        CancellationToken cancellationToken)
    {
        var bases = period.Bases.Where(one => one == period.Bases[0] || ArchivedLog.Includes(start, one.Last)).Reverse();
        InvalidDataException? firstFailure = null;
        foreach (var stored in bases)
        {
            var log = new ArchivedLog(period, stored.Last, target);
            var plan = await log.PlanAsync(cancellationToken).ConfigureAwait(false);
            var replay = new ArchiveReplay(group, environment(), cancellationToken);
            LoadedReplay? loaded = null;
            try
            {
                if (plan.MayIncludeSkipped(stored.Last.Index))
                {
                    throw new InvalidDataException($"the base at {stored.Last} may include a command that the group has skipped");
                }

                var header = await replay.LoadAsync(period.Folder, stored, onStateBlock).ConfigureAwait(false);
                loaded = new LoadedReplay(replay, header, log, plan);
                return loaded;
            }
            catch (InvalidDataException unusable)
            {
                // An older base leads to the same state, with a longer replay.
                firstFailure ??= unusable;
            }
            finally
            {
                if (loaded is null)
                {
                    await replay.DisposeAsync().ConfigureAwait(false);
                }
            }
        }

        throw firstFailure!;
    }

    private static bool IsServing(Configuration configuration) => configuration is { IsEmpty: false, IsAwaitingRestore: false };

    /// <summary>Returns a configuration with every change that was committed before the call; empty without a leader.</summary>
    private async Task<Configuration> FindCurrentConfigurationAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // A deposed leader may still believe that the group waits for a restore, so a majority must confirm the leader.
        var leader = await TryRequestAsync<LeaderVerified>(new VerifyLeader(), timeout, cancellationToken).ConfigureAwait(false);
        var startedAt = group.Time.GetTimestamp();
        while (leader is not null && group.Time.GetElapsedTime(startedAt) < timeout)
        {
            // Any server may respond. Only one that has this leader's log has all committed configurations.
            var status = await TryRequestAsync<RaftStatus>(new GetStatus(), ResponseTimeout, cancellationToken)
                .ConfigureAwait(false);
            if (status?.LastLogTerm >= leader.Term && status.LastLogIndex >= leader.CommitIndex)
            {
                return status.Configuration;
            }

            await Task.Delay(PollInterval, group.Time, cancellationToken).ConfigureAwait(false);
        }

        return Configuration.Empty;
    }

    /// <summary>Refuses a period as the latest, unless it reaches an entry that the running group has just committed.</summary>
    private void RequireAcknowledged(Period period, GroupIdentity own, Applied? barrier)
    {
        if (barrier is null)
        {
            throw new BackupException(
                "no leader has confirmed that the archive has the latest writes, because the group does not respond or accepts "
                + $"no writes. See 'raftctl status'. The archive ends at {period.Last}; to replay only that far, add --group "
                + $"{group.Name} --timeline {period.Timeline.Name}");
        }

        if (!PeriodSelection.Reaches(period, own, barrier))
        {
            throw new BackupException(
                $"{group.Store.Location} lacks the running group's latest writes, and ends at {period.Last}. See 'raftctl "
                + "status', and check that all servers have this store; or choose a time or an index");
        }
    }

    private async Task<List<(Timeline Timeline, LogPosition Last)>> ListEndsAsync(
        ArchiveTarget target, CancellationToken cancellationToken)
    {
        var ends = new List<(Timeline, LogPosition)>();
        var folders = await group.ListTimelinesAsync(cancellationToken).ConfigureAwait(false);
        foreach (var folder in folders.Where(one => one.Timeline.Name == (target.Timeline ?? one.Timeline.Name)))
        {
            if (await folder.FindLastSegmentAsync(cancellationToken).ConfigureAwait(false) is { } last)
            {
                ends.Add((folder.Timeline, last.Last));
            }
        }

        return ends;
    }

    /// <summary>Appends an empty entry, and waits a while until it is archived.</summary>
    /// <returns>The entry; null if no leader has committed it within the timeout.</returns>
    private async Task<Applied?> FlushAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var barrier = await TryRequestAsync<Applied>(new ApplyBarrier(), timeout, cancellationToken).ConfigureAwait(false);
        if (barrier is null)
        {
            return null;
        }

        var startedAt = group.Time.GetTimestamp();
        while (group.Time.GetElapsedTime(startedAt) < group.Settings.MaxLag)
        {
            var status = await TryRequestAsync<RaftStatus>(new GetStatus(), ResponseTimeout, cancellationToken)
                .ConfigureAwait(false);

            // Any server may respond. A follower without an archiver knows nothing of the leader's progress.
            var isHopeless = status is null or { Role: RaftRole.Leader, Archive: null or { Lag: null } };
            var archive = status?.Archive;
            if (isHopeless || (archive?.LastIndex >= barrier.Index && archive.Lag <= group.Time.GetElapsedTime(startedAt)))
            {
                break;
            }

            await Task.Delay(PollInterval, group.Time, cancellationToken).ConfigureAwait(false);
        }

        return barrier;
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
}
