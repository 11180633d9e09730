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
        (await TryRequestAsync<ConfigurationInfo>(new GetConfiguration(), cancellationToken).ConfigureAwait(false))?.Configuration
        ?? Configuration.Empty;

    /// <summary>Returns the period that a target means. A running group first archives what it has acknowledged.</summary>
    /// <exception cref="BackupException">The target is not restorable, or is ambiguous.</exception>
    public async Task<Period> SelectAsync(ArchiveTarget target, CancellationToken cancellationToken)
    {
        var configuration = await FindConfigurationAsync(cancellationToken).ConfigureAwait(false);
        var own = configuration.Identity;
        var ends = await ListEndsAsync(target, cancellationToken).ConfigureAwait(false);
        var isArchived = ends.Exists(
            end => end.Timeline.Group == own && !ArchivedLog.Includes(target, end.Last with { Index = end.Last.Index + 1 }));
        var isServing = configuration is { IsEmpty: false, IsAwaitingRestore: false };
        long? acknowledged = null;
        if (isServing && !isArchived)
        {
            acknowledged = await FlushAsync(cancellationToken).ConfigureAwait(false);
            ends = await ListEndsAsync(target, cancellationToken).ConfigureAwait(false);
        }

        var period = PeriodSelection.Select(await ListPeriodsAsync(cancellationToken).ConfigureAwait(false), own, target);
        if (target is { Time: null, Index: null })
        {
            PeriodSelection.RequireLatest(period, ends, own);
        }

        var isForeign = period.Timeline.Group != own;
        if (target == ArchiveTarget.Latest && acknowledged is { } index && (isForeign || period.Last.Index < index))
        {
            throw new BackupException(
                $"{group.Store.Location} lacks the running group's latest writes, and ends at {period.Last}. See 'raftctl "
                + "status', and check that all servers have this store; or choose a time or an index");
        }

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
    /// <returns>Its index; null if the group has no leader.</returns>
    private async Task<long?> FlushAsync(CancellationToken cancellationToken)
    {
        if (await TryRequestAsync<Applied>(new ApplyBarrier(), cancellationToken).ConfigureAwait(false) is not { } barrier)
        {
            return null;
        }

        var startedAt = group.Time.GetTimestamp();
        while (group.Time.GetElapsedTime(startedAt) < group.Settings.MaxLag)
        {
            var status = await TryRequestAsync<RaftStatus>(new GetStatus(), cancellationToken).ConfigureAwait(false);

            // Any server may respond. A follower without an archiver knows nothing of the leader's progress.
            var isHopeless = status is null or { Role: RaftRole.Leader, Archive: null or { Lag: null } };
            var archive = status?.Archive;
            if (isHopeless || (archive?.LastIndex >= barrier.Index && archive.Lag <= group.Time.GetElapsedTime(startedAt)))
            {
                break;
            }

            await Task.Delay(PollInterval, group.Time, cancellationToken).ConfigureAwait(false);
        }

        return barrier.Index;
    }

    private async Task<T?> TryRequestAsync<T>(IRaftRequest request, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await group.Client.RequestAsync<T>(request, ResponseTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftRequestException)
        {
            return null;
        }
    }
}
