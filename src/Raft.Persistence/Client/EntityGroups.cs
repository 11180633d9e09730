using Akka.Actor;
using Akka.Persistence;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol;
using Raft.Partitions;
using Raft.Partitions.Model;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// The clients of the groups that store the entities, and the state that a process's plugins share. Thread-safe.
/// </summary>
/// <param name="all">The only group, or the partitions in slot order.</param>
/// <param name="partitions">The partition client; null if there are no partitions.</param>
internal sealed class EntityGroups(ImmutableArray<EntityClient> all, PartitionClient? partitions)
{
    // A partition has three or five replicas, so while a majority is running, any three replicas include a running one.
    private const int ReplicasToPoll = 3;

    private static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(3);

    public ImmutableArray<EntityClient> All => all;

    public PartitionClient? Partitions => partitions;

    public EntitySettings Settings => all[0].Settings;

    public EntityMetrics Metrics => all[0].Metrics;

    /// <inheritdoc cref="EntityClient.Now"/>
    public TimeSpan Now => all[0].Now;

    public LoadedSnapshots Loaded { get; } = new();

    public UnstoredSequenceNumbers Unstored { get; } = new();

    public static EntityGroups Start(ActorSystem system, EntitySettings settings, ImmutableArray<string> addresses)
    {
        var logger = Akka.Event.Logging.GetLogger(system, typeof(EntityGroups));
        var client = new RaftClientSettings
        {
            Group = settings.Group,
            Contacts = addresses,
            AttemptTimeout = settings.ResendAfter,
            MaxBackoff = TimeSpan.FromMilliseconds(200),
        };
        if (settings.Partitions == 0)
        {
            var provider = ((ExtendedActorSystem)system).Provider;
            var path = $"/user/{ServerPath.NameOf(settings.Group)}";
            var localServer = settings.HasServer ? provider.ResolveCurrent(addresses[0] + path) : null;
            var group = RaftClient.Start(system, client, "entity-client");
            var servers = Enumerable.Range(0, ReplicasToPoll).Select(group.ServerAt);
            return new(
                [new(settings, group, [.. servers], system.Scheduler, ownServer: localServer) { Logger = logger }],
                null);
        }

        // Only administrative commands use a session. Entity commands are sent as idempotent.
        var router = PartitionClient.Start(system, client, "entity-router");
        return new([.. Enumerable.Range(0, settings.Partitions).Select(PartitionAt)], router);

        EntityClient PartitionAt(int index)
        {
            var slots = SlotRange.Of(index, settings.Partitions);
            var replicas = Enumerable.Range(0, ReplicasToPoll).Select(replica => router.ReplicaOf(slots.First, replica));
            return new EntityClient(settings, router.ForSlot(slots.First), [.. replicas], system.Scheduler, index)
            {
                Logger = logger,
            };
        }
    }

    /// <summary>Returns the index of an entity's group in <see cref="All"/>.</summary>
    public int IndexOf(string entity) => all.Length == 1 ? 0 : SlotRange.PositionOf(Slots.Of(entity), all.Length);

    public EntityClient For(string entity) => all[IndexOf(entity)];

    /// <summary>Reads the statistics of each group, linearizably.</summary>
    public Task<EntityStatistics[]> ReadStatisticsAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(StartStatisticsReads(null, cancellationToken));

    /// <summary>
    /// Checks health with a linearizable read of each group, which requires a leader and a quorum. The result is degraded if
    /// only some reads succeed, because the process still serves the entities of those groups.
    /// </summary>
    public async Task<PersistenceHealthCheckResult> CheckAsync(CancellationToken cancellationToken)
    {
        var reads = StartStatisticsReads(Now + HealthTimeout, cancellationToken);
        try
        {
            var statistics = await Task.WhenAll(reads).ConfigureAwait(false);
            return new PersistenceHealthCheckResult(
                PersistenceHealthStatus.Healthy,
                $"Group '{Settings.Group}' is responding",
                Data: new Dictionary<string, object>
                {
                    ["entities"] = statistics.Sum(static group => group.Entities),
                    ["last-offset"] = statistics.Sum(static group => group.LastPosition),
                    ["bytes"] = statistics.Sum(static group => group.Bytes),
                });
        }
        catch (Exception failure) when (failure is RaftPersistenceException or OperationCanceledException)
        {
            var anySucceeded = reads.Exists(static read => read.IsCompletedSuccessfully);
            return new PersistenceHealthCheckResult(
                anySucceeded ? PersistenceHealthStatus.Degraded : PersistenceHealthStatus.Unhealthy, failure.Message, failure);
        }
    }

    /// <summary>Wakes all live queries when the actor system has terminated. Their next read then fails.</summary>
    public void Close()
    {
        foreach (var group in all)
        {
            group.Changes.Close();
        }
    }

    private List<Task<EntityStatistics>> StartStatisticsReads(TimeSpan? deadline, CancellationToken cancellationToken) =>
        [.. all.Select(group => group.ReadAsync<EntityStatistics>(new ReadStatistics(), deadline, cancellationToken))];
}
