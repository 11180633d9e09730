using Raft.Actors.Client;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;
using Raft.Partitions;

namespace Raft.Backups;

/// <summary>A restore in progress. Disposing it discards the uploads that were not completed.</summary>
internal sealed class RestoreRun(BackupManifest manifest, RestoreOptions options, TimeProvider time, CancellationToken token)
    : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMilliseconds(StateReplacement.IdleTimeoutMilliseconds / 3);

    // A newly bootstrapped group raises its version almost immediately.
    private static readonly TimeSpan VersionTimeout = TimeSpan.FromSeconds(5);

    private readonly List<GroupRestore> _uploads = [];
    private readonly List<IDisposable> _connections = [];
    private readonly double _totalBytes = Math.Max(1, manifest.Groups.Sum(static group => (double)group.Bytes));
    private long _renewedAt = time.GetTimestamp();

    /// <summary>The backup's ID.</summary>
    public Guid Backup => manifest.Id;

    public RestoreOptions Options => options;

    public CancellationToken CancellationToken => token;

    public RestoreChecks Checks { get; } = new(options.RetryTimeout, token);

    /// <summary>The names of the groups for which <see cref="BackupGroup.IsForeign"/> holds.</summary>
    public HashSet<string> ForeignGroups { get; } = [];

    /// <inheritdoc cref="BackupProgress.Activity" />
    public string Activity { get; set; } = string.Empty;

    /// <summary>Returns a reader that reports progress, and keeps the uploads of earlier groups from expiring.</summary>
    public ArchiveReader Read(Stream archive) => new(archive) { OnRecord = OnRecordAsync };

    /// <summary>Returns a client of a partition, which lasts as long as this restore.</summary>
    public RaftClient Connect(PartitionClient client, PartitionMap map, int partition)
    {
        var connection = client.Connect(map, partition);
        _connections.Add(connection);
        return connection.Client;
    }

    /// <summary>Plans the restore of snapshots: one upload to each Raft group that receives parts.</summary>
    /// <param name="source">The parts to restore.</param>
    /// <param name="clientOf">Returns a part's Raft group; the same instance for the same group.</param>
    public async Task<RestorePlan> PlanUploadsAsync(BackupGroup source, Func<BackupPart, RaftClient> clientOf)
    {
        var uploads = new OrderedDictionary<RaftClient, GroupRestore>();
        foreach (var parts in source.Parts.GroupBy(clientOf))
        {
            await RequireVersionAsync(parts.Key, parts.Max(static part => part.Version)).ConfigureAwait(false);
            var digest = parts.Aggregate(default(BlockDigest), static (sum, part) => sum.Add(part.Digest));
            uploads.Add(parts.Key, new GroupRestore(parts.Key, digest, Checks, options.RetryTimeout, token)
            {
                LogTime = parts.Max(static part => part.LogTime),
                IsDryRun = options.IsDryRun,
                IsForWaitingGroup = source.IsForWaitingGroup,
            });
        }

        _uploads.AddRange(uploads.Values);
        await ForAllAsync(upload => upload.CheckAsync(source.StateMachine)).ConfigureAwait(false);
        return new RestorePlan(source.Parts, PrepareAsync, _ => ForAllAsync(CompleteAsync))
        {
            ConfirmAsync = () => ForAllAsync(static upload => upload.RenewAsync()),
        };

        Task ForAllAsync(Func<GroupRestore, Task> step) => Task.WhenAll(uploads.Values.Select(step));

        Task CompleteAsync(GroupRestore upload) => upload.CompleteAsync(ForeignGroups.Contains(source.Name));

        async Task PrepareAsync(ArchiveReader archive)
        {
            foreach (var part in source.Parts)
            {
                await foreach (var block in archive.BlocksOfAsync(part, token).ConfigureAwait(false))
                {
                    await uploads[clientOf(part)].WriteAsync(block).ConfigureAwait(false);
                }
            }

            // Trying a state on disk can take longer than an upload may be idle.
            var preparing = ForAllAsync(static upload => upload.PrepareAsync());
            while (await Task.WhenAny(preparing, Task.Delay(RenewalInterval, time, token)).ConfigureAwait(false) != preparing)
            {
                token.ThrowIfCancellationRequested();
                await RenewAllAsync().ConfigureAwait(false);
            }

            await preparing.ConfigureAwait(false);
        }
    }

    /// <summary>Polls until a condition holds, such as one that a newly started cluster meets after a few seconds.</summary>
    /// <param name="findObstacle">Returns why the condition does not hold, or null.</param>
    /// <param name="timeout">The time limit; null for the retry timeout.</param>
    /// <exception cref="BackupException">The condition still does not hold.</exception>
    private async Task WaitAsync(Func<Task<string?>> findObstacle, TimeSpan? timeout = null)
    {
        var startedAt = time.GetTimestamp();
        while (await findObstacle().ConfigureAwait(false) is { } obstacle)
        {
            if (time.GetElapsedTime(startedAt) >= (timeout ?? Options.RetryTimeout))
            {
                throw new BackupException(obstacle);
            }

            await Task.Delay(PollInterval, time, CancellationToken).ConfigureAwait(false);
        }
    }

    private Task<T> RequestAsync<T>(RaftClient client, IRaftRequest request) =>
        client.RequestAsync<T>(request, Options.RetryTimeout, CancellationToken);

    /// <summary>Waits until all partitions serve, and returns the map with the parts that are to be restored.</summary>
    /// <exception cref="BackupException">The map is not ready, or does not have the selected partition.</exception>
    public async Task<(PartitionMap Map, ImmutableArray<BackupPart> Parts)> SelectAsync(
        PartitionClient client, ImmutableArray<BackupPart> parts)
    {
        await RequestAsync<LeaderVerified>(client.MapGroup, new VerifyLeader()).ConfigureAwait(false);
        var map = new PartitionMap();
        await WaitAsync(async () =>
        {
            map = await client.GetMapAsync(CancellationToken).ConfigureAwait(false);
            return map.Owners.IsEmpty || !map.Owners.Distinct().All(owner => map.Find(owner)!.IsBootstrapped)
                ? "its partitions have not been bootstrapped; see 'raftctl partition'"
                : null;
        }).ConfigureAwait(false);
        if (Options.Partition is not { } partition)
        {
            return (map, parts);
        }

        if (map.Owners.Contains(partition))
        {
            return (map, parts.RemoveAll(part => map.Owners[part.Slot!.Value] != partition));
        }

        throw new BackupException($"no partition {partition} has slots; see 'raftctl partition'");
    }

    public async ValueTask DisposeAsync()
    {
        var cancelled = await Task.WhenAll(_uploads.Select(static upload => upload.TryCancelAsync())).ConfigureAwait(false);
        _connections.ForEach(static connection => connection.Dispose());
        if (cancelled.Contains(false))
        {
            options.Progress?.Report(new BackupProgress("failed to discard an upload, which will expire instead", 0, 1));
        }
    }

    /// <summary>Requires that all members of a group support a state machine version. The others would halt.</summary>
    private async Task RequireVersionAsync(RaftClient client, int version)
    {
        await RequestAsync<LeaderVerified>(client, new VerifyLeader()).ConfigureAwait(false);
        await WaitAsync(FindObstacleAsync, VersionTimeout).ConfigureAwait(false);

        async Task<string?> FindObstacleAsync() =>
            await RequestAsync<ConfigurationInfo>(client, new GetConfiguration()).ConfigureAwait(false)
                is { Configuration.StateMachineVersion: var current } && current < version
                ? $"the restore needs state machine version {version}, but '{client.Settings.Group}' is at version {current}. "
                    + "Start all of its servers, with software that supports it, and check their readiness"
                : null;
    }

    private async ValueTask OnRecordAsync(ArchiveReader archive)
    {
        if (archive.Kind == RecordKind.Header && ArchiveFormat.Read<Guid>(archive.Payload) != Backup)
        {
            throw new InvalidDataException($"the archive is not that of backup {Backup}");
        }

        options.Progress?.Report(new BackupProgress(Activity, archive.Bytes, Math.Min(1, archive.Bytes / _totalBytes)));
        if (time.GetElapsedTime(_renewedAt) >= RenewalInterval)
        {
            await RenewAllAsync().ConfigureAwait(false);
        }
    }

    private async Task RenewAllAsync()
    {
        await Task.WhenAll(_uploads.Select(static upload => upload.RenewAsync())).ConfigureAwait(false);
        _renewedAt = time.GetTimestamp();
    }
}
