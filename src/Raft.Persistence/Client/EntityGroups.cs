using Akka.Actor;
using Akka.Persistence;
using Raft.Actors.Client;
using Raft.Actors.Node;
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
    // A partition has three or five replicas, so at least one of any three is running while it has a majority.
    private const int ReplicasToListenTo = 3;

    private static readonly TimeSpan HealthPatience = TimeSpan.FromSeconds(3);

    public ImmutableArray<EntityClient> All => all;

    public PartitionClient? Partitions => partitions;

    public EntitySettings Settings => all[0].Settings;

    public EntityMetrics Metrics => all[0].Metrics;

    /// <inheritdoc cref="EntityClient.Now"/>
    public TimeSpan Now => all[0].Now;

    public LoadedSnapshots Loaded { get; } = new();

    public UnstoredNumbers Unstored { get; } = new();

    public static EntityGroups Start(ActorSystem system, EntitySettings settings, ImmutableArray<string> addresses)
    {
        var client = new RaftClientSettings
        {
            Group = settings.Group,
            Contacts = addresses,
            ExactlyOnce = false,
            AttemptTimeout = settings.ResendAfter,
            MaxBackoff = TimeSpan.FromMilliseconds(200),
        };
        if (settings.Partitions == 0)
        {
            var provider = ((ExtendedActorSystem)system).Provider;
            var path = $"/user/{RaftSupervisor.NameOf(settings.Group)}";
            var own = settings.HasServer ? provider.ResolveActorRef(addresses[0] + path) : null;
            var group = RaftClient.Start(system, client, "entity-client");
            var servers = Enumerable.Range(0, ReplicasToListenTo).Select(group.ServerAt);
            return new([new(settings, group, [.. servers], system.Scheduler, ownServer: own) { Logger = system.Log }], null);
        }

        // Only administrative commands use a session. Entity commands are sent as idempotent.
        var router = PartitionClient.Start(system, client with { ExactlyOnce = true }, "entity-router");
        return new([.. Enumerable.Range(0, settings.Partitions).Select(PartitionAt)], router);

        EntityClient PartitionAt(int place)
        {
            var slots = SlotRange.Of(place, settings.Partitions);
            var replicas = Enumerable.Range(0, ReplicasToListenTo).Select(replica => router.ReplicaOf(slots.First, replica));
            return new EntityClient(settings, router.ForSlot(slots.First), [.. replicas], system.Scheduler, place)
            {
                Logger = system.Log,
            };
        }
    }

    /// <summary>Returns the index of an entity's group in <see cref="All"/>.</summary>
    public int PlaceOf(string entity) => all.Length == 1 ? 0 : SlotRange.PlaceOf(Slots.Of(entity), all.Length);

    public EntityClient For(string entity) => all[PlaceOf(entity)];

    /// <summary>Reads the statistics of each group, linearizably.</summary>
    public Task<EntityStatistics[]> ReadStatisticsAsync(CancellationToken cancellation) =>
        Task.WhenAll(BeginStatistics(null, cancellation));

    /// <summary>
    /// Checks health with a linearizable read of each group, which requires a leader and a quorum. The result is degraded if
    /// only some reads succeed, because the process still serves the entities of those groups.
    /// </summary>
    public async Task<PersistenceHealthCheckResult> CheckAsync(CancellationToken cancellation)
    {
        var reads = BeginStatistics(Now + HealthPatience, cancellation);
        try
        {
            var held = await Task.WhenAll(reads).ConfigureAwait(false);
            return new PersistenceHealthCheckResult(
                PersistenceHealthStatus.Healthy,
                $"Group '{Settings.Group}' is responding",
                Data: new Dictionary<string, object>
                {
                    ["entities"] = held.Sum(static one => one.Entities),
                    ["last-offset"] = held.Sum(static one => one.LastPosition),
                    ["bytes"] = held.Sum(static one => one.Bytes),
                });
        }
        catch (Exception failure) when (failure is RaftPersistenceException or OperationCanceledException)
        {
            var answers = reads.Exists(static read => read.IsCompletedSuccessfully);
            return new PersistenceHealthCheckResult(
                answers ? PersistenceHealthStatus.Degraded : PersistenceHealthStatus.Unhealthy, failure.Message, failure);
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

    private List<Task<EntityStatistics>> BeginStatistics(TimeSpan? deadline, CancellationToken cancellation) =>
        [.. all.Select(group => group.ReadAsync<EntityStatistics>(new ReadStatistics(), deadline, cancellation))];
}
