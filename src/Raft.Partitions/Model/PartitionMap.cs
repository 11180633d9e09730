using System.Globalization;
using System.Text.Json.Serialization;
using Raft.Partitions.Model;

namespace Raft.Partitions;

/// <summary>
/// The assignment of hash slots to partitions, and of partitions to servers. A dedicated Raft group replicates it. Immutable.
/// </summary>
public sealed record PartitionMap
{
    /// <summary>The maximum number of partitions in a partitioned group.</summary>
    public const int MaxPartitions = 256;

    internal const string RebuildAdvice = "the map was lost or recovered; add all servers that have replicas to its group, and "
        + "run 'raftctl partition rebuild'";

    /// <summary>The identity of the Raft group that replicates this map.</summary>
    public string Identity { get; init; } = string.Empty;

    /// <summary>The map's version, which increases with each change.</summary>
    public long Generation { get; init; }

    /// <summary>The highest partition ID assigned so far. IDs are never reused.</summary>
    public int LastId { get; init; }

    /// <summary>
    /// The members of the Raft group that replicates this map, and former members that still host partition replicas.
    /// </summary>
    public ImmutableArray<PartitionServer> Servers { get; init; } = [];

    /// <summary>
    /// The latest servers that left before they had deleted their replicas. One that returns must still do so, because a forced
    /// recovery may have abandoned the history in them.
    /// </summary>
    [JsonInclude]
    internal ImmutableArray<PartitionServer> Departed { get; init; } = [];

    /// <summary>
    /// The command version up to which the partitions of a typed state machine may migrate. It is null, and limits nothing, until
    /// the first partition of a new group has a leader.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal int? ApprovedVersion { get; init; }

    /// <summary>The <see cref="PackedSchemas"/> of the data in all partitions; null until they are known.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? Schemas { get; init; }

    /// <summary>The generation in which a partition's forced recovery or the map's rebuild last began; 0 if none has.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal long LastRecovery { get; init; }

    /// <summary>The partitions, ordered by ID.</summary>
    public ImmutableArray<Partition> Partitions { get; init; } = [];

    /// <summary>
    /// The ID of the partition that owns each slot, indexed by slot number; empty until the map is initialized.
    /// </summary>
    public ImmutableArray<int> Owners { get; init; } = [];

    /// <summary>
    /// Whether slots can never move between partitions, because each partition keeps a single state on disk. Replicas can
    /// still move between servers.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsFixed { get; init; }

    /// <summary>The remaining work of a split or merge; null if none is in progress.</summary>
    public Reshaping? Reshaping { get; init; }

    /// <summary>The batch of slots that is currently moving; null if there is none.</summary>
    public SlotMove? Move { get; init; }

    /// <summary>
    /// Why the servers gave up the last split or merge; null if they did not. The next split, merge or
    /// cancellation clears it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ReshapingError { get; init; }

    /// <summary>
    /// While a lost map is being rebuilt, the number of partitions that the group was configured to begin with; otherwise 0.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int RebuildingFrom { get; init; }

    /// <summary>Whether the map's group was recovered, so that the map places no partition until it is rebuilt.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRecovered { get; init; }

    /// <summary>Whether nothing is served until an operator has rebuilt the map.</summary>
    internal bool NeedsRebuild => IsRecovered || IsRebuilding || Servers.Any(static server => server.Found is not null);

    /// <summary>Whether the partitions of a lost map are running again, but the owners of the slots are unknown.</summary>
    internal bool IsRebuilding => RebuildingFrom > 0;

    /// <summary>Returns the partition with the given ID, or null if there is none.</summary>
    public Partition? Find(int id) => Partitions.FirstOrDefault(partition => partition.Id == id);

    /// <summary>Returns the server with the given ID, or null if there is none.</summary>
    public PartitionServer? FindServer(string id) => Servers.FirstOrDefault(server => server.Id == id);

    /// <summary>Returns the slots of the partition with the given ID, in ascending order.</summary>
    public ImmutableArray<int> SlotsOf(int id) => [.. Enumerable.Range(0, Owners.Length).Where(slot => Owners[slot] == id)];

    /// <summary>Whether a partition owns no slots, and is not receiving or giving up any.</summary>
    internal bool IsUnused(int id) => !Owners.Contains(id) && Reshaping?.To != id && Move?.From != id && Move?.To != id
        && !AwaitsTarget(id) && !IsRebuilding;

    /// <summary>
    /// Whether a partition must be repaired if it is lost. A merge's source has no slots once its last move is committed, but
    /// that move cannot end without it.
    /// </summary>
    internal bool IsNeeded(Partition partition) => partition.IsBootstrapped && !IsUnused(partition.Id);

    /// <summary>
    /// Whether a partition is the source of a committed, cancelled move whose target has not taken over yet. Until then the
    /// source keeps its data.
    /// </summary>
    internal bool AwaitsTarget(int id) => Find(id)?.UnfinishedMove is { IsCommitted: true } move && move.From == id
        && Find(move.To)?.UnfinishedMove?.Id == move.Id;

    /// <summary>Whether slots may start to move out of or into a partition.</summary>
    internal bool CanMoveSlots(int id) => Find(id) is { IsBootstrapped: true, UnfinishedMove: null, IsRecovering: false };

    internal ImmutableArray<string> AddressesOf(IEnumerable<string> servers) =>
        [.. servers.Select(id => FindServer(id)!.Address)];
}

/// <summary>A Raft group that serves a subset of a partitioned group's hash slots.</summary>
/// <param name="Id">The partition's ID, starting at 1.</param>
public sealed record Partition(int Id)
{
    /// <summary>The reserved partition ID that denotes the Raft group of the partition map itself.</summary>
    internal const int MapId = 0;

    /// <summary>The IDs of the servers that run a replica; empty until the partition is placed.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];

    /// <summary>
    /// The target set of servers, a subset of <see cref="Replicas"/>. The other replicas are removed once all of these are
    /// voters.
    /// </summary>
    public ImmutableArray<string> Wanted { get; init; } = [];

    /// <summary>
    /// Whether the partition's group has been bootstrapped. Until then it serves no requests; afterwards, a server with an
    /// empty disk never bootstraps it again.
    /// </summary>
    public bool IsBootstrapped { get; init; }

    /// <summary>The map generation in which the partition last changed.</summary>
    public long Changed { get; init; }

    /// <summary>
    /// The last move of a cancelled split or merge, until this partition has received its outcome; null otherwise. Meanwhile
    /// the partition takes part in no other move, but other partitions do.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SlotMove? UnfinishedMove { get; init; }

    /// <summary>Whether the partition is being recovered from the replica of the only server in <see cref="Wanted"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRecovering { get; init; }

    /// <summary>Whether the partition began empty in place of a lost one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsReset { get; init; }

    /// <summary>The replica that a recovery must find; null if the operator named a server without seeing it.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal ChosenReplica? Chosen { get; init; }

    /// <summary>The name of a partition's group, such as <c>stock.p7</c>.</summary>
    internal static string GroupOf(string group, int id) => id == MapId ? group : $"{group}.p{id}";

    /// <summary>Returns the partitioned group's name in a partition's group name, or null if the name has another form.</summary>
    internal static string? ParentOf(string group) =>
        group.LastIndexOf(".p", StringComparison.Ordinal) is > 0 and var end
        && int.TryParse(group.AsSpan(end + 2), NumberStyles.None, CultureInfo.InvariantCulture, out _)
            ? group[..end]
            : null;
}

/// <summary>A server that can host replicas.</summary>
/// <param name="Id">The server's ID, which is the same in all groups.</param>
/// <param name="Address">The address of its actor system.</param>
public sealed record PartitionServer(string Id, string Address)
{
    /// <summary>
    /// Whether the server is a member of the Raft group that replicates the partition map. Replicas are moved off servers
    /// that are not.
    /// </summary>
    public bool IsMember { get; init; } = true;

    /// <summary>The server's rack or zone; null until the server has reported it, and empty if it has none.</summary>
    public string? Zone { get; init; }

    /// <summary>Whether an operator allows the server to host replicas and to lead partitions.</summary>
    public ServerUse Use { get; init; }

    /// <summary>
    /// The IDs of the partitions whose replicas the server must still delete. A server deletes only replicas that are listed
    /// here.
    /// </summary>
    public ImmutableArray<int> Discards { get; init; } = [];

    /// <summary>The map generation in which a partition was last added to <see cref="Discards"/>.</summary>
    public long Ordered { get; init; }

    /// <summary>The replicas of a lost map that the server has found on its disk; null if there are none.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal FoundReplicas? Found { get; init; }
}

/// <summary>The replicas on a server's disk that belong to a lost partition map.</summary>
/// <param name="Map">The identity of the lost map.</param>
/// <param name="Partitions">The IDs of the partitions, in ascending order.</param>
internal sealed record FoundReplicas(string Map, ImmutableArray<int> Partitions)
{
    /// <summary>The term of each replica's last entry, in the same order; 0 for one that has never joined its group.</summary>
    public ImmutableArray<long> Terms { get; init; } = [];
}

/// <summary>The roles that a server may have in a partitioned group.</summary>
public enum ServerUse
{
    /// <summary>The server hosts replicas and may lead partitions.</summary>
    Full,

    /// <summary>The server hosts replicas, but leadership is transferred away from it. Use this before a restart.</summary>
    NoLeaders,

    /// <summary>All replicas are moved off the server. Use this before removing it.</summary>
    None,
}

/// <summary>A split or merge in progress.</summary>
/// <param name="From">The ID of the source partition.</param>
/// <param name="To">The ID of the target partition.</param>
/// <param name="Slots">The slots that have not moved yet.</param>
public sealed record Reshaping(int From, int To, ImmutableArray<int> Slots);

/// <summary>
/// The move of one batch of hash slots: a two-phase commit between two partitions, coordinated through the partition map.
/// </summary>
/// <param name="Id">The map generation in which the move started.</param>
/// <param name="From">The ID of the source partition.</param>
/// <param name="To">The ID of the target partition.</param>
/// <param name="Slots">The slots that are moving.</param>
/// <param name="IsCommitted">
/// True if the move was committed, false if it was aborted; null while the slots are being copied.
/// </param>
public sealed record SlotMove(long Id, int From, int To, ImmutableArray<int> Slots, bool? IsCommitted);
