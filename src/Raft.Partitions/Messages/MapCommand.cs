using System.Text.Json.Serialization;
using Raft.Partitions.Model;

namespace Raft.Partitions.Messages;

/// <summary>
/// A command that changes the partition map. The result is a <see cref="MapResult"/>. Commands sent by servers name the state
/// that they are based on, so a delayed duplicate or a command from a deposed planner has no effect.
/// </summary>
[JsonDerivedType(typeof(InitializeMap), "begin")]
[JsonDerivedType(typeof(SplitPartition), "split")]
[JsonDerivedType(typeof(MergePartitions), "merge")]
[JsonDerivedType(typeof(CancelReshaping), "cancel")]
[JsonDerivedType(typeof(SetUse), "use")]
[JsonDerivedType(typeof(SetZone), "zone")]
[JsonDerivedType(typeof(ConfirmDiscards), "discarded")]
[JsonDerivedType(typeof(WantReplicas), "want")]
[JsonDerivedType(typeof(ConfirmReplicas), "placed")]
[JsonDerivedType(typeof(ConfirmBootstrap), "founded")]
[JsonDerivedType(typeof(RestartBootstrap), "refound")]
[JsonDerivedType(typeof(RetirePartition), "retire")]
[JsonDerivedType(typeof(BeginMove), "move")]
[JsonDerivedType(typeof(DecideMove), "decide")]
[JsonDerivedType(typeof(EndMove), "moved")]
[JsonDerivedType(typeof(AbandonReshaping), "abandon")]
[JsonDerivedType(typeof(FinishMove), "finish")]
[JsonDerivedType(typeof(RecoverPartition), "recover")]
[JsonDerivedType(typeof(ResetPartition), "reset")]
[JsonDerivedType(typeof(ReportReplicas), "found")]
[JsonDerivedType(typeof(AdoptReplicas), "adopt")]
[JsonDerivedType(typeof(CompleteRebuild), "rebuilt")]
[JsonDerivedType(typeof(ApproveVersion), "version")]
[JsonDerivedType(typeof(PublishSchemas), "schemas")]
internal abstract record MapCommand;

internal sealed record InitializeMap(int Partitions) : MapCommand
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsFixed { get; init; }
}

internal sealed record SplitPartition(int Id) : MapCommand;

internal sealed record MergePartitions(int From, int Into) : MapCommand;

internal sealed record CancelReshaping : MapCommand;

internal abstract record ServerChange(string Server) : MapCommand;

internal sealed record SetUse(string Server, ServerUse Use) : ServerChange(Server);

internal sealed record SetZone(string Server, string Zone) : ServerChange(Server)
{
    /// <summary>The identity of the map to which all of the server's replicas belong.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Map { get; init; }
}

internal sealed record ConfirmDiscards(string Server, long Ordered) : ServerChange(Server);

/// <summary>
/// A change to one partition in the map. It applies only if the partition was last changed in map generation <c>Changed</c>.
/// </summary>
internal abstract record PartitionChange(int Id, long Changed) : MapCommand;

internal sealed record WantReplicas(int Id, long Changed, ImmutableArray<string> Servers) : PartitionChange(Id, Changed);

/// <summary>
/// Records that a partition's target servers (<see cref="Partition.Wanted"/>) are now its committed Raft configuration, so
/// that other servers may delete their replicas of it.
/// </summary>
internal sealed record ConfirmReplicas(int Id, long Changed) : PartitionChange(Id, Changed);

internal sealed record ConfirmBootstrap(int Id, long Changed) : PartitionChange(Id, Changed);

/// <summary>Replaces a partition that failed to bootstrap with one that has a new ID.</summary>
internal sealed record RestartBootstrap(int Id, long Changed) : PartitionChange(Id, Changed);

internal sealed record RetirePartition(int Id, long Changed) : PartitionChange(Id, Changed);

internal sealed record BeginMove(int Slots) : MapCommand;

internal sealed record DecideMove(long Move, bool Commits) : MapCommand;

internal sealed record EndMove(long Move) : MapCommand;

/// <summary>Ends the split or merge that the given aborted move belongs to, because retrying cannot succeed.</summary>
internal sealed record AbandonReshaping(long Move, string Reason) : MapCommand;

/// <summary>Records that a partition has received the outcome of its <see cref="Partition.UnfinishedMove"/>.</summary>
internal sealed record FinishMove(int Partition, long Move) : MapCommand;

/// <summary>Orders a server to make its replica the only member of a partition that has lost its majority.</summary>
internal sealed record RecoverPartition(int Id, long Changed, string Server, ChosenReplica? Chosen = null)
    : PartitionChange(Id, Changed);

/// <summary>Replaces a lost partition with an empty one that has a new ID.</summary>
internal sealed record ResetPartition(int Id, long Changed) : PartitionChange(Id, Changed);

/// <summary>Records that a server cannot serve this map, because it has replicas of a lost one.</summary>
internal sealed record ReportReplicas(string Server, FoundReplicas Found) : ServerChange(Server);

/// <summary>Begins a rebuild: an unused map takes the identity and the partitions that its servers have reported.</summary>
internal sealed record AdoptReplicas : MapCommand;

/// <summary>Ends a rebuild with what the partitions have reported (<see cref="Ownership"/>).</summary>
internal sealed record CompleteRebuild(ImmutableArray<int> Owners, ImmutableArray<Partition> Partitions) : MapCommand
{
    /// <summary>The fence that the partitions were given, and so the lowest generation with which the map may continue.</summary>
    public long Fence { get; init; }
}

/// <summary>Sets <see cref="PartitionMap.ApprovedVersion"/>, if the map still has a generation.</summary>
internal sealed record ApproveVersion(long Generation, int Version) : MapCommand;

/// <summary>Sets <see cref="PartitionMap.Schemas"/>, if the map still has a generation.</summary>
internal sealed record PublishSchemas(long Generation, string Packed) : MapCommand;

/// <summary>Reads the partition map. The result contains the map only if it differs from the caller's cached one.</summary>
/// <param name="Known">The generation of the cached map.</param>
internal sealed record ReadMap(long Known)
{
    /// <summary>The identity of the cached map. Generations restart when a lost map is bootstrapped again.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Identity { get; init; }

    /// <summary>
    /// Whether a partition map differs from the cached one. A newer map can have a lower generation if its Raft group was
    /// recovered from older data.
    /// </summary>
    public bool Differs(PartitionMap map) => map.Generation != Known || IsOtherIncarnation(map);

    /// <summary>Whether a map belongs to another incarnation of the partitioned group.</summary>
    public bool IsOtherIncarnation(PartitionMap map) =>
        Identity is not null && map.Identity.Length > 0 && map.Identity != Identity;
}

internal sealed record MapResult(PartitionMap? Map, string? Refusal = null);
