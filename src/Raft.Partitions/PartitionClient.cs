using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Common;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Serialization;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Planning;
using Raft.Settings;

namespace Raft.Partitions;

/// <summary>
/// The client of a partitioned group. It routes each request by key, and tracks changes of the partition map and of each
/// partition's leader. Thread-safe.
/// </summary>
/// <example><code>await stock.For("apples").ApplyAsync(new Reserve("apples", 3));</code></example>
[Experimental(Preview.Partitions)]
public sealed partial class PartitionClient
{
    private readonly ActorSystem _system;
    private readonly RaftClient[] _slots;
    private readonly GroupAccess _groups;
    private long _connections;

    private PartitionClient(ActorSystem system, RaftClient router, GroupAccess groups)
    {
        _system = system;
        MapGroup = router;
        _groups = groups;
        _slots = [.. Enumerable.Range(0, Slots.Count).Select(ClientOf)];
    }

    /// <summary>
    /// The client of the group that replicates the partition map. Add or remove servers through it; the partitions' replicas
    /// are then rebalanced automatically.
    /// </summary>
    public RaftClient MapGroup { get; }

    /// <summary>Starts a client in an actor system, which need not run a server.</summary>
    /// <param name="system">The actor system, such as one from <c>RaftSystem.CreateClient</c>.</param>
    /// <param name="settings">The partitioned group's name, and some of its servers as contacts.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static PartitionClient Start(ActorSystem system, RaftClientSettings settings) =>
        Start(system, settings, $"partition-client-{settings.Group}");

    /// <summary>
    /// Returns the client for a key's commands and queries. They go to the state machine of the key's hash slot, which other
    /// keys share. The index and term in a response are those of the partition that served the request.
    /// </summary>
    /// <param name="key">The key, which is hashed to a slot by <see cref="Slots.Of"/>.</param>
    public RaftClient For(string key) => _slots[Slots.Of(key)];

    /// <summary>Returns the client of one hash slot of the key space, for example to send a query to every slot.</summary>
    /// <param name="slot">The slot number, from 0 to 1,023.</param>
    /// <exception cref="ArgumentOutOfRangeException">The slot number is out of range.</exception>
    public RaftClient ForSlot(int slot) =>
        Slots.Exists(slot) ? _slots[slot] : throw new ArgumentOutOfRangeException(nameof(slot), slot, "Use 0 to 1023.");

    /// <summary>
    /// Reads the partition map. The read is linearizable: it reflects all changes that completed before the call.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="RaftRequestException">The map's group did not respond.</exception>
    public Task<PartitionMap> GetMapAsync(CancellationToken cancellationToken = default) =>
        GetMapAsync(ReadConsistency.Linearizable, cancellationToken);

    internal async Task<PartitionMap> GetMapAsync(ReadConsistency consistency, CancellationToken cancellationToken)
    {
        var query = PartitionJson.Write(new ReadMap(Known: -1));
        var read = await MapGroup.ReadAsync(query, consistency, cancellationToken: cancellationToken).ConfigureAwait(false);
        return MapOf(read.Result);
    }

    /// <summary>
    /// Polls all replicas, and reports each partition's leader, load and planned changes. Takes one to two seconds.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="RaftRequestException">The map's group did not respond.</exception>
    public async Task<PartitionReport> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        var map = await GetMapAsync(cancellationToken).ConfigureAwait(false);
        var survey = await ClientSurvey.RunAsync(_groups, map, MapGroup.Time, cancellationToken).ConfigureAwait(false);
        return SurveyReport.Of(map, survey);
    }

    /// <summary>
    /// Compares the state of one partition's replicas, as <see cref="RaftClient.VerifyReplicasAsync"/> does.
    /// </summary>
    /// <param name="partition">The partition's ID in the map.</param>
    /// <param name="source">See <see cref="VerifyReplicas.Source"/>; none by default.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the comparison.</param>
    /// <exception cref="RaftRequestException">
    /// The partition does not exist, or there was no result within 10 minutes.
    /// </exception>
    public async Task<ConsistencyCheck> VerifyReplicasAsync(
        int partition, ServerId source = default, CancellationToken cancellationToken = default)
    {
        var map = await GetMapAsync(cancellationToken).ConfigureAwait(false);
        using var group = Connect(map, partition);
        return await group.Client.VerifyReplicasAsync(source, cancellationToken: cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Starts moving the upper half of a partition's slots to a new partition. The servers complete the split in the
    /// background.
    /// </summary>
    /// <param name="partition">The ID of the partition to split.</param>
    /// <param name="cancellationToken">Cancels the wait. The split may still start.</param>
    /// <returns>
    /// The updated map. The operation has finished when <see cref="PartitionMap.Reshaping"/> and
    /// <see cref="PartitionMap.Move"/> are both null, and has failed if <see cref="PartitionMap.ReshapingError"/> is set.
    /// </returns>
    /// <exception cref="RaftRequestException">The request was refused, or its outcome is unknown.</exception>
    public Task<PartitionMap> SplitAsync(int partition, CancellationToken cancellationToken = default) =>
        ChangeAsync(new SplitPartition(partition), cancellationToken);

    /// <summary>Starts moving all slots of a partition to another one. The empty partition is retired afterwards.</summary>
    /// <param name="from">The ID of the partition to empty.</param>
    /// <param name="into">The ID of the partition that receives the slots.</param>
    /// <param name="cancellationToken">Cancels the wait. The merge may still start.</param>
    /// <returns>
    /// The updated map. The operation has finished when <see cref="PartitionMap.Reshaping"/> and
    /// <see cref="PartitionMap.Move"/> are both null, and has failed if <see cref="PartitionMap.ReshapingError"/> is set.
    /// </returns>
    /// <exception cref="RaftRequestException">The request was refused, or its outcome is unknown.</exception>
    public Task<PartitionMap> MergeAsync(int from, int into, CancellationToken cancellationToken = default) =>
        ChangeAsync(new MergePartitions(from, into), cancellationToken);

    /// <summary>
    /// Cancels the split or merge in progress, also if one of its partitions is down. Slots that have already moved are not
    /// moved back.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. The request may still be applied.</param>
    /// <returns>
    /// The updated map. The slots of the last move may be unavailable until <see cref="PartitionMap.Move"/> and each
    /// <see cref="Partition.UnfinishedMove"/> are null.
    /// </returns>
    /// <exception cref="RaftRequestException">The request was refused, or its outcome is unknown.</exception>
    public Task<PartitionMap> CancelReshapingAsync(CancellationToken cancellationToken = default) =>
        ChangeAsync(new CancelReshaping(), cancellationToken);

    /// <summary>
    /// Drains leaders or replicas from a server, or returns it to full service. The transfers and moves run in the
    /// background. Idempotent.
    /// </summary>
    /// <param name="server">The server's ID.</param>
    /// <param name="use">Whether the server may host replicas and lead partitions from now on.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still be applied.</param>
    /// <returns>The updated map.</returns>
    /// <exception cref="RaftRequestException">The request was refused, or its outcome is unknown.</exception>
    public Task<PartitionMap> SetUseAsync(string server, ServerUse use, CancellationToken cancellationToken = default) =>
        ChangeAsync(new SetUse(server, use), cancellationToken);

    internal static PartitionClient Start(ActorSystem system, RaftClientSettings settings, string actorName)
    {
        var groups = GroupsOf(system, settings);
        var codec = RaftSerialization.CodecOf(system);
        var props = Props.Create(() => new RouterActor(groups, codec)).On(system.Settings.Config.GetString("raft.dispatcher"));
        return new(system, new RaftClient(system.ActorOf(props, actorName), settings), groups);
    }

    internal static GroupAccess GroupsOf(ActorSystem system, RaftClientSettings settings)
    {
        _ = RaftExtension.Get(system);
        RaftSettings.Check(
            settings.Validate().ClusterRole is null, nameof(settings.ClusterRole), settings.ClusterRole ?? string.Empty,
            $"a partitioned group can be located only through {nameof(settings.Contacts)}");
        return new GroupAccess(
            settings,
            (partition, address) => RaftClient.ResolveServer(system, address, Partition.GroupOf(settings.Group, partition)),
            ClientEnvironment.Of(system).NewSeed());
    }

    /// <summary>
    /// Returns a proxy for one replica of the partition that owns a hash slot, selected by its position in the partition's
    /// replica list. The proxy drops messages while no such replica exists.
    /// </summary>
    internal IActorRef ReplicaOf(int slot, int position) =>
        new WrappingRef(
            MapGroup.Actor, $"slot-{slot}-replica-{position}", request => new ReplicaRequest(slot, position, request));

    /// <summary>Starts a client of one partition's own group, for requests that are not about a slot.</summary>
    /// <exception cref="RaftRequestException">The map has no such partition, or has not placed it yet.</exception>
    internal Connection Connect(PartitionMap map, int partition)
    {
        var replicas = map.Find(partition) is { Replicas.IsEmpty: false } found
            ? found.Replicas
            : throw new RaftRequestException(new InvalidRequest($"there is no partition {partition}; see raftctl partition"));
        var group = Partition.GroupOf(_groups.Client.Group, partition);
        var settings = _groups.Client with { Group = group, Contacts = [.. map.AddressesOf(replicas)] };
        var name = $"{MapGroup.Actor.Path.Name}-p{partition}-{Interlocked.Increment(ref _connections)}";
        return new(_system, RaftClient.Start(_system, settings, name));
    }

    private static PartitionMap MapOf(object? result) => PartitionJson.Read<MapResult>(result) switch
    {
        { Refusal: { } reason } => throw Refused(reason),
        var response => response.Map!,
    };

    private RaftClient ClientOf(int slot) => new(MapGroup, new WrappingRef(MapGroup.Actor, $"slot-{slot}", sent => sent switch
    {
        ClientRequest request => new SlotRequest(slot, request),
        IRaftRequest request => new SlotRequest(slot, new ClientRequest(request)),
        _ => sent,
    }));

    private async Task<PartitionMap> ChangeAsync(MapCommand command, CancellationToken cancellationToken) =>
        MapOf(
            (await MapGroup.ApplyAsync(PartitionJson.Write(command), cancellationToken: cancellationToken).ConfigureAwait(false))
                .Result);

    /// <summary>A temporary client, which stops when it is disposed.</summary>
    internal sealed record Connection(ActorSystem System, RaftClient Client) : IDisposable
    {
        public void Dispose() => System.Stop(Client.Actor);
    }
}
