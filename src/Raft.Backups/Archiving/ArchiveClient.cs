using Raft.Actors.Common.Dispatch;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>
/// Reads the log archive, which can rebuild a group as it was at any moment of the last days (docs/operations/backup.md). Inject
/// it, or use <c>RaftRuntime.Archive</c>, in a server or a client that has the groups' state machines. Thread-safe.
/// </summary>
/// <remarks>A replay builds a second copy of a group's state in this process, so only one runs at a time.</remarks>
/// <example><code>
/// await using var file = File.Create("before.raftbackup");
/// await archive.ExportAsync(file, new ArchiveTarget { Time = DateTimeOffset.UtcNow.AddMinutes(-5) });
/// </code></example>
public sealed class ArchiveClient
{
    /// <summary>The most commands that <c>ListCommandsAsync</c> returns.</summary>
    public const int MaxCommands = 10_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly ImmutableArray<GroupBackup> _groups;
    private readonly ImmutableArray<ArchivedGroupReader> _readers;
    private readonly Func<string, string> _whyNotArchived;
    private int _isReplaying;

    internal ArchiveClient(
        IEnumerable<GroupBackup> groups, IEnumerable<ArchivedGroupReader> readers, Func<string, string> whyNotArchived)
    {
        _groups = [.. groups];
        _readers = [.. readers];
        _whyNotArchived = whyNotArchived;
    }

    /// <summary>Compresses and encrypts an exported backup.</summary>
    internal ObjectCodec Codec { get; init; } = ObjectCodec.Unencrypted;

    /// <summary>Returns the path or URL of an object.</summary>
    internal Func<string, string> Locate { get; init; } = static key => key;

    /// <summary>Lists what the archive can restore, including the periods of this cluster's predecessors.</summary>
    /// <param name="groups">The names of the groups; null or empty for all that are archived.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <returns>The periods of each group and timeline, oldest first. No object is read, so damage is not noticed.</returns>
    /// <exception cref="BackupException">A group is unknown or not archived, or the store has failed.</exception>
    public async Task<IReadOnlyList<ArchivePeriod>> ListPeriodsAsync(
        IReadOnlyList<string>? groups = null, CancellationToken cancellationToken = default)
    {
        var listed = new List<ArchivePeriod>();
        foreach (var reader in Select(groups ?? []))
        {
            listed.AddRange(await reader.TranslateAsync(() => ListPeriodsAsync(reader, cancellationToken)).ConfigureAwait(false));
        }

        return listed;
    }

    /// <summary>
    /// Replays the archive to a target, and writes the result as an ordinary backup. The cluster does not change. Pass the backup
    /// to <see cref="BackupClient.RestoreAsync(Stream, RestoreOptions?, CancellationToken)"/>, or take single rows from it.
    /// </summary>
    /// <param name="backup">The stream, which need not be seekable.</param>
    /// <param name="target">The moment to replay to.</param>
    /// <param name="options">The groups, by default all that are archived, and the receiver of the progress.</param>
    /// <param name="cancellationToken">Cancels the replay.</param>
    /// <returns>The backup's contents. Each part has the index and the time of its last entry.</returns>
    /// <exception cref="BackupException">
    /// The target is not covered or is ambiguous; an object is missing, damaged or foreign, or needs another key; the replay
    /// fails, differs from the replicas' hash, or does not fit; or another replay is running. Discard what was written.
    /// </exception>
    public async Task<BackupManifest> ExportAsync(
        Stream backup, ArchiveTarget target, BackupOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(backup);
        ArgumentNullException.ThrowIfNull(target);
        BackupManifest manifest = null!;
        await Codec.EncodeAsync(backup, WriteAsync, cancellationToken).ConfigureAwait(false);
        return manifest;

        async Task WriteAsync(Stream output) =>
            manifest = await ExportAsync(new BackupWriter(output), target, options ?? new(), cancellationToken)
                .ConfigureAwait(false);
    }

    /// <summary>Lists a group's commands around a time, oldest first, to find the moment before a mistake.</summary>
    /// <param name="group">The group's name; null if only one is archived.</param>
    /// <param name="around">A target with a <see cref="ArchiveTarget.Time"/>. The listing stays within one timeline.</param>
    /// <param name="within">How far before and after that time to list, at most 30 days.</param>
    /// <param name="match">A text that a command's description must contain, in any case; null for all commands.</param>
    /// <param name="limit">The maximum number of commands, at most <see cref="MaxCommands"/>; 100 by default.</param>
    /// <param name="cancellationToken">Cancels the replay.</param>
    /// <exception cref="BackupException">An argument is invalid, or as for <c>ExportAsync</c>.</exception>
    /// <remarks>It omits the library's own bookkeeping, such as delivery attempts and the renewals of locks.</remarks>
    public Task<IReadOnlyList<ArchivedCommand>> ListCommandsAsync(
        string? group, ArchiveTarget around, TimeSpan within, string? match = null, int limit = 100,
        CancellationToken cancellationToken = default) =>
        ListCommandsAsync(group, around, within, includesBookkeeping: false, match, limit, cancellationToken);

    /// <summary>Lists a group's commands around a time, oldest first, with or without the library's own.</summary>
    /// <param name="group">The group's name; null if only one is archived.</param>
    /// <param name="around">A target with a <see cref="ArchiveTarget.Time"/>. The listing stays within one timeline.</param>
    /// <param name="within">How far before and after that time to list, at most 30 days.</param>
    /// <param name="includesBookkeeping">Whether to list the commands that the library sends by itself too.</param>
    /// <param name="match">A text that a command's description must contain, in any case; null for all commands.</param>
    /// <param name="limit">The maximum number of commands, at most <see cref="MaxCommands"/>; 100 by default.</param>
    /// <param name="cancellationToken">Cancels the replay.</param>
    /// <exception cref="BackupException">An argument is invalid, or as for <c>ExportAsync</c>.</exception>
    public async Task<IReadOnlyList<ArchivedCommand>> ListCommandsAsync(
        string? group, ArchiveTarget around, TimeSpan within, bool includesBookkeeping, string? match = null, int limit = 100,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(around);
        Require(around is { Time: not null, Index: null }, "commands are listed around a time");
        Require(within >= TimeSpan.Zero && within.TotalDays <= 30, $"the span must be between 0 and 30 days, but is {within}");
        Require(limit is > 0 and <= MaxCommands, $"the limit must be between 1 and {MaxCommands}, but is {limit}");
        var reader = RequireOne(Select(group is null ? [] : [group]), "commands are listed for one group");
        var listing = new CommandListing(reader, match, limit, includesBookkeeping);
        return await ReplayAsync(() => reader.TranslateAsync(() => listing.RunAsync(around, within, cancellationToken)))
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Closes a timeline that is not the running group's, so that a restore never chooses it by itself. Nothing is deleted, and
    /// the timeline is open again if its cluster goes on writing. Idempotent.
    /// </summary>
    /// <param name="group">The group's name; null if only one is archived.</param>
    /// <param name="timeline">An <see cref="ArchivePeriod.Timeline"/>, or the one that the health check names.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="BackupException">The timeline is unknown or may be the group's own, or the store has failed.</exception>
    public Task CloseTimelineAsync(string? group, string timeline, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(timeline);
        var reader = RequireOne(Select(group is null ? [] : [group]), "a timeline belongs to one group");
        return reader.TranslateAsync(async () =>
        {
            var leader = await WakeAsync(reader.Group, new WakeArchiver(), cancellationToken).ConfigureAwait(false);
            Require(
                leader.Configuration.IsWaiting || (leader.Archive?.Timeline ?? timeline) != timeline,
                $"timeline {timeline} is the running group's own, or its leader has not found its own yet; see 'raftctl status'");
            var ends = await reader.Group.ListEndsAsync(static _ => true, cancellationToken).ConfigureAwait(false);
            await TimelineChoice.ToRead(ends, timeline).CloseAsync(cancellationToken).ConfigureAwait(false);
            return await WakeAsync(reader.Group, new WakeArchiver(), cancellationToken).ConfigureAwait(false);
        });
    }

    /// <summary>Lets the leaders write a base now, and waits until they have read it back.</summary>
    /// <param name="groups">The names of the groups; null or empty for all that are archived.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the bases.</param>
    /// <returns>The path or URL of each base, an ordinary backup with every write acknowledged before the call.</returns>
    /// <exception cref="BackupException">A group is unknown, not archived or leaderless, or its base has failed.</exception>
    public async Task<IReadOnlyList<string>> WriteBasesAsync(
        IReadOnlyList<string>? groups = null, CancellationToken cancellationToken = default)
    {
        var written = new List<string>();
        foreach (var reader in Select(groups ?? []))
        {
            written.Add(await reader.TranslateAsync(() => WriteBaseAsync(reader.Group, cancellationToken)).ConfigureAwait(false));
        }

        return written;
    }

    /// <summary>
    /// Returns how long the archive keeps a value that is deleted now: until the next base is older than the retention, and the
    /// base after that is written. It is null if none of the groups is archived.
    /// </summary>
    internal TimeSpan? FindRetention(IReadOnlyList<string> groups) =>
        _readers.FirstOrDefault(reader => groups.Contains(reader.Group.Name))?.Group.Settings is { } settings
            ? settings.Retention + (2 * settings.BaseInterval)
            : null;

    /// <summary>Returns the folders of the timelines that no running group writes, and which therefore never expire.</summary>
    /// <exception cref="BackupException">The store has failed, or a leader does not know its timeline.</exception>
    internal async Task<List<string>> LocateOtherTimelinesAsync(IReadOnlyList<string> groups, CancellationToken cancellationToken)
    {
        var folders = new List<string>();
        foreach (var group in _readers.Select(static reader => reader.Group).Where(group => groups.Contains(group.Name)))
        {
            try
            {
                var status = (await WakeAsync(group, new WakeArchiver(), cancellationToken).ConfigureAwait(false)).Archive;
                Require(status is not { NotArchived: null, Timeline: null }, "its leader has not found its own timeline yet");
                var others = await group.ListEndsAsync(timeline => timeline.Name != status?.Timeline, cancellationToken)
                    .ConfigureAwait(false);
                folders.AddRange(others.Select(end => Locate(end.Folder.Key)));
            }
            catch (Exception failure) when (failure is BackupException or IOException or InvalidDataException
                or UnauthorizedAccessException or RaftRequestException)
            {
                throw new BackupException(
                    $"failed to find out what the archive of group '{group.Name}' keeps: {failure.Message.TrimEnd('.')}. Run it "
                    + "again once that is resolved",
                    RaftOutcome.Unknown,
                    failure);
            }
        }

        return folders;
    }

    internal async Task<BackupManifest> ExportAsync(
        BackupWriter backup, ArchiveTarget target, BackupOptions options, CancellationToken cancellationToken)
    {
        var (readers, waiting) = await SelectAsync(target, options.Groups, cancellationToken).ConfigureAwait(false);
        var export = new ArchiveExport(backup, target, options.Progress, readers[0].Group.Time, cancellationToken)
        {
            Waiting = waiting,
        };
        return await ReplayAsync(() => export.RunAsync(readers)).ConfigureAwait(false);
    }

    /// <summary>
    /// Replays the archive into a temporary backup, and restores that. Each replay is discarded before the upload begins, so this
    /// process never holds the replayed state and the uploaded one together.
    /// </summary>
    /// <exception cref="BackupException">As for an export or a restore.</exception>
    internal async Task<BackupManifest> RestoreAsync(
        ArchiveTarget target, RestoreOptions options, CancellationToken cancellationToken)
    {
        using var replayed = Select(options.Groups)[0].CreateScratchFile();
        BackupManifest manifest;
        try
        {
            // The file is encrypted if the archive is.
            manifest = await ExportAsync(replayed, target with { IsForRestore = true }, options, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new BackupException(
                $"failed to store the replayed state: {failure.Message.TrimEnd('.')}. Nothing was changed", cause: failure);
        }

        // This process has just written the manifest, and the restore verifies every record before it changes anything.
        using var decoded = Codec.Decode(replayed.OpenRead());
        return await new BackupClient(_groups).RestoreAsync(manifest, decoded, options with { Groups = [] }, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Returns what <see cref="RestoreAsync"/> would restore, without a replay.</summary>
    /// <exception cref="BackupException">The restore would refuse the target, or the store has failed.</exception>
    internal async Task<RestorePreview[]> PreviewAsync(
        ArchiveTarget target, IReadOnlyList<string> groups, CancellationToken cancellationToken)
    {
        target = target with { IsForRestore = true };
        var (readers, waiting) = await SelectAsync(target, groups, cancellationToken).ConfigureAwait(false);
        return await Task.WhenAll(readers.Select(reader =>
            reader.TranslateAsync(() => reader.PreviewAsync(target, waiting.Contains(reader), cancellationToken))))
            .ConfigureAwait(false);
    }

    /// <summary>Returns the groups to replay, and for a restore those of them that wait for it.</summary>
    private async Task<(ImmutableArray<ArchivedGroupReader> Readers, ImmutableArray<ArchivedGroupReader> Waiting)> SelectAsync(
        ArchiveTarget target, IReadOnlyList<string> groups, CancellationToken cancellationToken)
    {
        Require(target.Time is null || target.Index is null, "a target has a time or an index, but not both");
        var readers = Select(groups);
        if (target.Index is not null || target.Timeline is not null)
        {
            RequireOne(readers, "an index and a timeline belong to one group");
        }

        ImmutableArray<ArchivedGroupReader> waiting = [];
        if (target.IsForRestore)
        {
            waiting = await FindWaitingAsync(readers, cancellationToken).ConfigureAwait(false);
            readers = SelectForRestore(readers, waiting, target, areNamed: groups.Count > 0);
        }

        return (readers, waiting);
    }

    private static Task<RaftStatus> WakeAsync(ArchivedGroup group, WakeArchiver request, CancellationToken cancellationToken) =>
        group.Client.RequestAsync<RaftStatus>(request, null, cancellationToken);

    /// <summary>Returns the groups that wait for a restore. The response may be outdated, so their leaders check again.</summary>
    private static async Task<ImmutableArray<ArchivedGroupReader>> FindWaitingAsync(
        ImmutableArray<ArchivedGroupReader> readers, CancellationToken cancellationToken)
    {
        var waiting = new List<ArchivedGroupReader>();
        foreach (var reader in readers)
        {
            var configuration = await reader.FindConfigurationAsync(cancellationToken).ConfigureAwait(false);
            Require(!configuration.IsEmpty, $"group '{reader.Group.Name}' has not been bootstrapped, or does not respond");
            if (configuration.IsWaiting)
            {
                waiting.Add(reader);
            }
        }

        return [.. waiting];
    }

    /// <summary>
    /// Leaves out the groups that an interrupted restore has finished, because they may have new writes. A group's own latest
    /// state is never restored: that could only lose what is written during the replay.
    /// </summary>
    private static ImmutableArray<ArchivedGroupReader> SelectForRestore(
        ImmutableArray<ArchivedGroupReader> readers, ImmutableArray<ArchivedGroupReader> waiting, ArchiveTarget target,
        bool areNamed)
    {
        if (!areNamed && !waiting.IsEmpty)
        {
            return waiting;
        }

        var serving = readers.RemoveRange(waiting);
        Require(
            serving.IsEmpty || target is not { Time: null, Index: null, Timeline: null },
            $"nothing waits for a restore: {string.Join(", ", serving.Select(static reader => reader.Group.Name))} "
            + "already serve. If an earlier restore was interrupted, it has finished. To roll back, use --time or --index; "
            + "to replace the state with an earlier cluster's, use --group and --timeline");
        return readers;
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new BackupException(problem);
        }
    }

    private static ArchivedGroupReader RequireOne(ImmutableArray<ArchivedGroupReader> readers, string reason)
    {
        Require(
            readers.Length == 1,
            $"{reason}; name one of {string.Join(", ", readers.Select(static reader => reader.Group.Name))}");
        return readers[0];
    }

    private async Task<List<ArchivePeriod>> ListPeriodsAsync(ArchivedGroupReader reader, CancellationToken cancellationToken)
    {
        var listed = new List<ArchivePeriod>();
        var status = await reader.FindStatusAsync(cancellationToken).ConfigureAwait(false);
        foreach (var end in await reader.Group.ListEndsAsync(static _ => true, cancellationToken).ConfigureAwait(false))
        {
            var name = end.Timeline.Name;
            var damaged = status?.Record is { } record && record.Timeline == name ? record.Damaged : [];
            var timeline = await ArchivedTimeline.ListAsync(end.Folder, [], cancellationToken, [.. damaged])
                .ConfigureAwait(false);
            listed.AddRange(timeline.Periods.Select(period => new ArchivePeriod(
                reader.Group.Name, name, period.First.Index, period.First.Time, period.Last.Index, period.Last.Time)
            {
                IsCurrent = name == status?.Timeline,
                IsOpen = end.IsOpen,
                NewestBase = Locate(end.Folder.KeyOf(period.Bases[^1])),
            }));
        }

        return [.. listed.OrderBy(static period => period.From)];
    }

    private async Task<string> WriteBaseAsync(ArchivedGroup group, CancellationToken cancellationToken)
    {
        var barrier = await group.Client.RequestAsync<Applied>(new ApplyBarrier(), null, cancellationToken).ConfigureAwait(false);
        var startedAt = group.Time.GetTimestamp();
        while (true)
        {
            // The request is repeated, because a new leader does not know of it.
            var leader = await WakeAsync(group, new WakeArchiver(barrier.Index), cancellationToken).ConfigureAwait(false);
            if (leader.Archive is { Timeline: { } name } status && StoredBase.TryParse($"{status.Base}") is { } stored
                && stored.Last.Index > barrier.Index)
            {
                return Locate(group.FolderOf(Timeline.Parse(name)).KeyOf(stored));
            }

            var isWorking = leader.Archive is { Timeline: not null, Failure: null };
            Require(
                isWorking || group.Time.GetElapsedTime(startedAt) < group.Client.Settings.Timeout,
                leader.Archive?.Problem ?? $"its leader {leader.ServerId} does not archive it");
            await group.Time.DelayAsync(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private ImmutableArray<ArchivedGroupReader> Select(IReadOnlyList<string> names)
    {
        var groups = new BackupClient(_groups).Select(new BackupOptions { Groups = names });
        var readers = _readers.RemoveAll(reader => !groups.Contains(reader.Group.Backup));
        var missing = groups.FirstOrDefault(group => !readers.Any(reader => reader.Group.Backup == group));
        if (missing is not null && (names.Count > 0 || readers.IsEmpty))
        {
            throw new BackupException($"group '{missing.Name}' is not archived: {_whyNotArchived(missing.Name)}");
        }

        return readers;
    }

    private async Task<T> ReplayAsync<T>(Func<Task<T>> replay)
    {
        Require(Interlocked.Exchange(ref _isReplaying, 1) == 0, "this process is already replaying the archive; try again later");
        try
        {
            return await replay().ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _isReplaying, 0);
        }
    }
}
