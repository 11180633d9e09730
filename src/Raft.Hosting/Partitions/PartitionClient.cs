using Raft.Actors;
using Raft.Actors.Client;
using Raft.Actors.Dispatch;
using Raft.Actors.Node;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Partitions.Planning;

namespace Raft.Partitions;

/// <summary>The client of a partitioned state. It follows the map and each partition's leader by itself.</summary>
/// <example><code>await stock.For("apples").ApplyAsync(new Reserve("apples", 3));</code></example>
public sealed class PartitionClient
{
    private readonly ActorSystem _system;
    private readonly RaftClient[] _slots;
    private readonly GroupAccess _groups;
    private long _verifications;

    private PartitionClient(ActorSystem system, RaftClient router, GroupAccess groups)
    {
        (_system, MapGroup, _groups) = (system, router, groups);
        _slots = [.. Enumerable.Range(0, Slots.Count).Select(ClientOf)];
    }

    /// <summary>A client of the map's group. Add or remove a member there, and all partitions follow.</summary>
    public RaftClient MapGroup { get; }

    /// <summary>Starts a client in an actor system, which need not have a server.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="settings">The state's name as the group, and some of its servers as contacts.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong.</exception>
    internal static PartitionClient Start(ActorSystem system, RaftClientSettings settings) =>
        Start(system, settings, $"partition-client-{settings.Group}");

    /// <summary>
    /// The client for a key's commands and queries. They reach the state machine of the key's slot, which has other keys too. The
    /// index and the term of an answer are those of the partition that gave it.
    /// </summary>
    public RaftClient For(string key) => _slots[Slots.Of(key)];

    /// <summary>The same for a slot from 0 to 1,023, such as for a query that goes to all of them.</summary>
    public RaftClient ForSlot(int slot) =>
        Slots.Exists(slot) ? _slots[slot] : throw new ArgumentOutOfRangeException(nameof(slot), slot, "Use 0 to 1023.");

    /// <summary>Reads the map, with all changes that were done before.</summary>
    /// <exception cref="RaftRequestException">The map's group does not answer.</exception>
    public async Task<PartitionMap> GetMapAsync(CancellationToken cancellation = default)
    {
        var query = PartitionJson.Write(new ReadMap(Known: -1));
        return MapOf((await MapGroup.ReadAsync(query, cancellation: cancellation).ConfigureAwait(false)).Result);
    }

    /// <summary>Asks all replicas for leaders and load, and says what the planner wants. It takes one to two seconds.</summary>
    /// <inheritdoc cref="GetMapAsync" path="/exception"/>
    public async Task<PartitionReport> GetStatusAsync(CancellationToken cancellation = default)
    {
        var map = await GetMapAsync(cancellation).ConfigureAwait(false);
        return SurveyReport.Of(map, await ClientSurvey.TakeAsync(_groups, map, cancellation).ConfigureAwait(false));
    }

    /// <summary>Compares the replicas of one partition now, as <see cref="RaftClient.VerifyReplicasAsync"/> does.</summary>
    /// <param name="partition">The partition's id in the map.</param>
    /// <param name="source">See <see cref="Actors.Protocol.VerifyReplicas.Source"/>; none by default.</param>
    /// <param name="cancellation">Stops waiting. The check goes on.</param>
    /// <exception cref="RaftRequestException">There is no such partition, or no result within 10 minutes.</exception>
    public async Task<ConsistencyCheck> VerifyReplicasAsync(
        int partition, ServerId source = default, CancellationToken cancellation = default)
    {
        var map = await GetMapAsync(cancellation).ConfigureAwait(false);
        var replicas = map.Find(partition)?.Replicas
            ?? throw new RaftRequestException(new InvalidRequest($"there is no partition {partition}; see raftctl partitions"));
        var group = Partition.GroupOf(_groups.Client.Group, partition);
        var client = RaftClient.Start(
            _system,
            _groups.Client with { Group = group, Contacts = [.. map.AddressesOf(replicas)] },
            $"verify-{group}-{Interlocked.Increment(ref _verifications)}");
        try
        {
            return await client.VerifyReplicasAsync(source, cancellation: cancellation).ConfigureAwait(false);
        }
        finally
        {
            _system.Stop(client.Actor);
        }
    }

    /// <summary>Orders the upper half of a partition's slots to a new one. The servers carry it out.</summary>
    /// <returns>The map with the order. It is done when the map has neither a reshaping nor a move.</returns>
    /// <exception cref="RaftRequestException">The order was refused, or its outcome is not known.</exception>
    public Task<PartitionMap> SplitAsync(int partition, CancellationToken cancellation = default) =>
        ChangeAsync(new SplitPartition(partition), cancellation);

    /// <summary>Orders all of a partition's slots to another one. The empty partition is retired afterwards.</summary>
    /// <inheritdoc cref="SplitAsync" path="/returns|/exception"/>
    public Task<PartitionMap> MergeAsync(int from, int into, CancellationToken cancellation = default) =>
        ChangeAsync(new MergePartitions(from, into), cancellation);

    /// <summary>Ends a split or a merge. The slots that have moved stay where they are.</summary>
    /// <inheritdoc cref="SplitAsync" path="/returns|/exception"/>
    public Task<PartitionMap> CancelReshapingAsync(CancellationToken cancellation = default) =>
        ChangeAsync(new CancelReshaping(), cancellation);

    /// <summary>Has a server emptied of leaders or of replicas, or filled again. You may repeat it.</summary>
    /// <inheritdoc cref="SplitAsync" path="/exception"/>
    public Task<PartitionMap> SetUseAsync(string server, ServerUse use, CancellationToken cancellation = default) =>
        ChangeAsync(new SetUse(server, use), cancellation);

    internal static PartitionClient Start(ActorSystem system, RaftClientSettings settings, string actorName)
    {
        var (groups, codec) = (GroupsOf(system, settings), RaftSerialization.CodecOf(system));
        var props = Props.Create(() => new RouterActor(groups, codec)).On(system.Settings.Config.GetString("raft.dispatcher"));
        return new(system, new RaftClient(system.ActorOf(props, actorName), settings), groups);
    }

    /// <summary>Whether a client is one of <see cref="For"/>. Only those have an actor that wraps each request.</summary>
    internal static bool IsSlotClient(RaftClient client) => client.Actor is WrappingRef;

    internal static GroupAccess GroupsOf(ActorSystem system, RaftClientSettings settings)
    {
        _ = RaftExtension.Get(system);
        RaftSettings.Check(
            settings.Validate().ClusterRole is null, nameof(settings.ClusterRole), settings.ClusterRole ?? string.Empty,
            $"a partitioned state is found by {nameof(settings.Contacts)}");
        return new GroupAccess(
            settings,
            (partition, address) => ((ExtendedActorSystem)system).Provider.ResolveActorRef(
                $"{address}/user/{RaftSupervisor.NameOf(Partition.GroupOf(settings.Group, partition))}"),
            RaftExtension.NewSeed());
    }

    /// <summary>Stands for a replica of a slot's partition, by its place in the map. It is silent while there is none.</summary>
    internal IActorRef ReplicaOf(int slot, int place) =>
        new WrappingRef(MapGroup.Actor, $"slot-{slot}-replica-{place}", question => new ReplicaQuestion(slot, place, question));

    private static PartitionMap MapOf(object? result) => PartitionJson.Read<MapAnswer>(result) switch
    {
        { Refusal: { } reason } => throw new RaftRequestException(new ConfigurationRefused(reason)),
        var answer => answer.Map!,
    };

    private RaftClient ClientOf(int slot) => new(MapGroup, new WrappingRef(
        MapGroup.Actor, $"slot-{slot}", sent => sent is ClientRequest request ? new SlotRequest(slot, request) : sent));

    private async Task<PartitionMap> ChangeAsync(MapCommand command, CancellationToken cancellation) =>
        MapOf((await MapGroup.ApplyAsync(PartitionJson.Write(command), cancellation: cancellation).ConfigureAwait(false)).Result);
}
