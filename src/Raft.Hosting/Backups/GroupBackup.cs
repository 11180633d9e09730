using Raft.Actors.Client;
using Raft.Partitions;
using Raft.Partitions.Model;

namespace Raft.Backups;

/// <summary>A restore in progress.</summary>
/// <param name="Backup">The backup's ID.</param>
/// <param name="Options">The options.</param>
/// <param name="Time">The clock.</param>
/// <param name="CancellationToken">Interrupts the restore.</param>
internal sealed record RestoreRun(Guid Backup, RestoreOptions Options, TimeProvider Time, CancellationToken CancellationToken)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Polls until a condition holds, such as one that a newly started cluster meets after a few seconds.</summary>
    /// <param name="findObstacle">Returns why the condition does not hold, or null.</param>
    /// <param name="timeout">The time limit; null for the retry timeout.</param>
    /// <exception cref="BackupException">The condition still does not hold.</exception>
    public async Task WaitAsync(Func<Task<string?>> findObstacle, TimeSpan? timeout = null)
    {
        var startedAt = Time.GetTimestamp();
        while (await findObstacle().ConfigureAwait(false) is { } obstacle)
        {
            if (Time.GetElapsedTime(startedAt) >= (timeout ?? Options.RetryTimeout))
            {
                throw new BackupException(obstacle);
            }

            await Task.Delay(PollInterval, Time, CancellationToken).ConfigureAwait(false);
        }
    }

    public Task<T> RequestAsync<T>(RaftClient client, IRaftRequest request) =>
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
                ? "its partitions have not been bootstrapped; see 'raftctl partitions'"
                : null;
        }).ConfigureAwait(false);
        return Options.Partition is not { } partition ? (map, parts)
            : map.Owners.Contains(partition) ? (map, parts.RemoveAll(part => map.Owners[part.Slot!.Value] != partition))
            : throw new BackupException($"no partition {partition} has slots; see 'raftctl partitions'");
    }
}

/// <summary>The steps that restore one group.</summary>
/// <param name="Parts">The parts that will be restored.</param>
/// <param name="RunAsync">Restores the parts, which follow the reader's position.</param>
internal sealed record RestorePlan(ImmutableArray<BackupPart> Parts, Func<ArchiveReader, Task> RunAsync)
{
    /// <summary>Runs before any group is restored.</summary>
    public Func<Task> BeginAsync { get; init; } = static () => Task.CompletedTask;
}

/// <summary>Backs up and restores one kind of group.</summary>
internal abstract class GroupBackup(string name, BackupGroupKind kind)
{
    public string Name => name;

    public BackupGroupKind Kind => kind;

    /// <summary>The client of the group, or of its partition map.</summary>
    public abstract RaftClient Client { get; }

    /// <summary>Returns the group's identity, from any of its servers.</summary>
    /// <exception cref="RaftRequestException">No server responded that knows it.</exception>
    public async Task<string> GetIdentityAsync(CancellationToken cancellationToken)
    {
        var members = await Client.RequestAsync<ConfigurationInfo>(new GetConfiguration(), null, cancellationToken)
            .ConfigureAwait(false);
        return members.Configuration.Identity is { IsNone: false } identity
            ? identity.ToString()
            : throw new RaftRequestException(new Unavailable($"group '{name}' has not been bootstrapped"));
    }

    /// <summary>Writes the group's parts.</summary>
    public abstract Task WriteAsync(BackupRun run);

    /// <summary>Checks that the parts can be restored, without changing the group.</summary>
    /// <exception cref="BackupException">They cannot.</exception>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    public abstract Task<RestorePlan> PlanRestoreAsync(ImmutableArray<BackupPart> parts, RestoreRun run);

    protected static void RequireNoPartition(RestoreRun run)
    {
        if (run.Options.Partition is { } partition)
        {
            throw new BackupException($"it is not partitioned, so it has no partition {partition}");
        }
    }
}
