using System.Text.Json.Serialization;

namespace Raft.Partitions.Model;

/// <summary>The place of each slot and of each partition. A group of its own replicates it.</summary>
public sealed record PartitionMap
{
    /// <summary>The most partitions of one state.</summary>
    public const int MaxPartitions = 256;

    /// <summary>The identity of the map's group.</summary>
    public string Identity { get; init; } = string.Empty;

    /// <summary>Rises with each change.</summary>
    public long Generation { get; init; }

    /// <summary>The last id that a partition got. No id is used twice.</summary>
    public int LastId { get; init; }

    /// <summary>The members of the map's group, and former members that still have replicas.</summary>
    public ImmutableArray<PartitionServer> Servers { get; init; } = [];

    /// <summary>The partitions, by rising id.</summary>
    public ImmutableArray<Partition> Partitions { get; init; } = [];

    /// <summary>The id of each slot's partition; empty until the state has begun.</summary>
    public ImmutableArray<int> Owners { get; init; } = [];

    /// <summary>Whether the slots never move, because each partition keeps one state on disk. Its replicas still move.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsFixed { get; init; }

    /// <summary>The rest of a split or a merge; null if none is under way.</summary>
    public Reshaping? Reshaping { get; init; }

    /// <summary>The slots that are moving just now; null if none are.</summary>
    public SlotMove? Move { get; init; }

    /// <summary>The partition with an id, or null.</summary>
    public Partition? Find(int id) => Partitions.FirstOrDefault(partition => partition.Id == id);

    /// <summary>The server with an id, or null.</summary>
    public PartitionServer? FindServer(string id) => Servers.FirstOrDefault(server => server.Id == id);

    /// <summary>A partition's slots, in their order.</summary>
    public ImmutableArray<int> SlotsOf(int id) => [.. Enumerable.Range(0, Owners.Length).Where(slot => Owners[slot] == id)];

    /// <summary>Whether a partition has no slot, and neither gets one nor gives one up.</summary>
    internal bool IsUnused(int id) => !Owners.Contains(id) && Reshaping?.To != id && Move?.From != id && Move?.To != id;

    internal ImmutableArray<string> AddressesOf(IEnumerable<string> servers) =>
        [.. servers.Select(id => FindServer(id)!.Address)];
}

/// <summary>A Raft group that serves some slots.</summary>
/// <param name="Id">From 1 on.</param>
public sealed record Partition(int Id)
{
    /// <summary>Stands for the map's own group among the ids.</summary>
    internal const int OfMap = 0;

    /// <summary>The servers that run a replica; none until it is placed.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];

    /// <summary>Those of them that are to stay. The others go once all of these vote.</summary>
    public ImmutableArray<string> Wanted { get; init; } = [];

    /// <summary>Whether its group has begun. Before that it serves nobody; afterwards no empty server begins it anew.</summary>
    public bool IsFounded { get; init; }

    /// <summary>The generation of its last change.</summary>
    public long Changed { get; init; }

    /// <summary>The name of a partition's group, such as <c>stock.p7</c>.</summary>
    internal static string GroupOf(string state, int id) => id == OfMap ? state : $"{state}.p{id}";
}

/// <summary>A server that may hold replicas.</summary>
/// <param name="Id">Its id, the same in all groups.</param>
/// <param name="Address">The address of its actor system.</param>
public sealed record PartitionServer(string Id, string Address)
{
    /// <summary>Whether it is a member of the map's group. Replicas leave all others.</summary>
    public bool IsMember { get; init; } = true;

    /// <summary>Its rack or zone; null until it has said so, empty if it has none.</summary>
    public string? Zone { get; init; }

    /// <summary>The work that an operator allows it.</summary>
    public ServerUse Use { get; init; }

    /// <summary>The partitions whose replicas it has yet to delete. A server deletes nothing without this order.</summary>
    public ImmutableArray<int> Discards { get; init; } = [];

    /// <summary>The generation of the last such order.</summary>
    public long Ordered { get; init; }
}

/// <summary>The work that a server may have.</summary>
public enum ServerUse
{
    /// <summary>Replicas and leaders.</summary>
    Full,

    /// <summary>Replicas, but no leaders: before a restart.</summary>
    NoLeaders,

    /// <summary>Nothing: before its removal.</summary>
    None,
}

/// <summary>A split or a merge.</summary>
/// <param name="From">The partition that gives.</param>
/// <param name="To">The partition that takes.</param>
/// <param name="Slots">The slots that have not moved yet.</param>
public sealed record Reshaping(int From, int To, ImmutableArray<int> Slots);

/// <summary>A few slots on their way: a two-phase commit of two partitions, which the map decides.</summary>
/// <param name="Id">The generation in which it began.</param>
/// <param name="From">The partition that gives.</param>
/// <param name="To">The partition that takes.</param>
/// <param name="Slots">The slots.</param>
/// <param name="IsCommitted">The decision; null while they are copied.</param>
public sealed record SlotMove(long Id, int From, int To, ImmutableArray<int> Slots, bool? IsCommitted);
