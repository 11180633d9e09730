using System.Text.Json.Serialization;

namespace Raft.Partitions.Messages;

/// <summary>
/// A control command for a partition, as opposed to an application command. The result is a <see cref="StepResult"/>. A
/// delayed duplicate has no effect.
/// </summary>
[JsonDerivedType(typeof(OpenPartition), "open")]
[JsonDerivedType(typeof(StartPartitionEpoch), "epoch")]
[JsonDerivedType(typeof(ClosePartition), "close")]
[JsonDerivedType(typeof(FreezeSlots), "freeze")]
[JsonDerivedType(typeof(ConcludeMove), "conclude")]
internal abstract record PartitionCommand;

/// <summary>Assigns a new partition its initial hash slots, which have no state yet.</summary>
internal sealed record OpenPartition(ImmutableArray<int> Slots) : PartitionCommand
{
    /// <summary>
    /// The partition map's identity; set only for a fixed partition. It distinguishes this group's backups from those of
    /// another partitioned group.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Map { get; init; }

    /// <summary>
    /// For a partition that was recovered or reset, a map generation above the IDs of all its earlier moves; otherwise 0. The
    /// partition then serves exactly these slots, even if it is open already, and ignores the steps of earlier moves.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Fence { get; init; }

    public static OpenPartition Of(PartitionMap map, Partition partition) => new(map.SlotsOf(partition.Id))
    {
        Map = map.IsFixed ? map.Identity : null,
        Fence = partition.IsReset || partition.IsRecovering ? partition.Changed : 0,
    };
}

/// <summary>Starts an epoch in all slots of a partition, because another partition may have had a later state of them.</summary>
internal sealed record StartPartitionEpoch : PartitionCommand;

/// <summary>Stops serving the slots, but keeps them, until an <see cref="OpenPartition"/> with a fence.</summary>
internal sealed record ClosePartition : PartitionCommand;

/// <summary>Stops the source partition from serving these slots until the move is concluded.</summary>
internal sealed record FreezeSlots(long Move, ImmutableArray<int> Slots) : PartitionCommand;

/// <summary>
/// Delivers one chunk of the moving slots' serialized state to the target partition. The result is
/// <see cref="StepResult.IsDone"/> once the target has the complete copy.
/// </summary>
internal sealed record InstallSlotChunk(SlotChunk Chunk) : PartitionCommand;

/// <summary>
/// Delivers the decision to commit or abort a slot move, as recorded in the partition map, to the source or the target
/// partition.
/// </summary>
internal sealed record ConcludeMove(long Move, bool IsCommitted) : PartitionCommand;

/// <summary>The result of a <see cref="PartitionCommand"/>.</summary>
/// <param name="IsDone">Whether the partition has reached the state that the command asked for.</param>
/// <param name="Taken">
/// For <see cref="InstallSlotChunk"/>, the number of bytes of the slot copy that the target partition has received so far.
/// </param>
internal sealed record StepResult(bool IsDone, long Taken = 0);

[JsonDerivedType(typeof(ReadSlotChunk), "piece")]
[JsonDerivedType(typeof(ReadMembers), "members")]
[JsonDerivedType(typeof(ReadSlotChanges), "changes")]
[JsonDerivedType(typeof(CheckSlotCopy), "check")]
[JsonDerivedType(typeof(ReadOwnership), "owned")]
[JsonDerivedType(typeof(ReadSchemas), "schemas")]
internal abstract record PartitionQuery;

/// <summary>
/// Reads the change feed of one hash slot, like <see cref="ReadChanges"/> but with slot-local indexes instead of the
/// partition's log indexes. See <see cref="SlotChanges"/>.
/// </summary>
internal sealed record ReadSlotChanges(int Slot, long From, ReadOnlyMemory<byte> Prefix) : PartitionQuery;

/// <summary>
/// Reads a chunk of the serialized state of the slots that the source partition has frozen for a move. The result is a
/// <see cref="SlotChunk"/>.
/// </summary>
/// <remarks>
/// The source first serializes the slots over several reads, whose results have no bytes and a
/// <see cref="SlotCopyId.IsPartial">partial</see> ID.
/// </remarks>
internal sealed record ReadSlotChunk(long Move, long Offset, int MaxBytes) : PartitionQuery;

/// <summary>
/// Asks the target partition whether it has restored exactly this copy. The result is a <see cref="StepResult"/>; the query
/// fails if the application's restore threw.
/// </summary>
internal sealed record CheckSlotCopy(SlotCopyId Copy) : PartitionQuery;

/// <summary>Reads a partition's <see cref="Members"/>. Unlike a server's status, this read is linearizable.</summary>
internal sealed record ReadMembers : PartitionQuery;

/// <summary>Reads a partition's <see cref="Ownership"/>.</summary>
internal sealed record ReadOwnership : PartitionQuery;

/// <summary>Reads the <see cref="PartitionSchemas"/> of a typed state machine.</summary>
internal sealed record ReadSchemas : PartitionQuery;

/// <summary>The schemas of the data in a partition's slots.</summary>
/// <param name="Digest">See <see cref="RaftStatus.SchemaDigest"/>.</param>
/// <param name="Packed">See <see cref="Model.PackedSchemas"/>.</param>
internal sealed record PartitionSchemas(ulong Digest, string Packed);

/// <summary>What a partition knows of the partition map.</summary>
/// <param name="Served">The slots that it serves.</param>
/// <param name="Frozen">The slots that it has frozen for <paramref name="OpenMove"/>.</param>
/// <param name="OpenMove">The ID of the move, as source or target, whose outcome it awaits; null if there is none.</param>
/// <param name="Concluded">The ID of the last move that it has concluded.</param>
/// <param name="Members">Its committed configuration.</param>
internal sealed record Ownership(
    ImmutableArray<int> Served, ImmutableArray<int> Frozen, long? OpenMove, long Concluded, Members Members)
{
    /// <summary>The slots of which the partition has a complete copy, as the target of the open move.</summary>
    public ImmutableArray<int> Received { get; init; } = [];
}

/// <summary>
/// Identifies a serialized copy of the slots that are frozen for a move. The hash is needed because two replicas may
/// serialize the same state differently.
/// </summary>
/// <param name="Move">The ID of the move.</param>
/// <param name="Length">The length in bytes.</param>
/// <param name="Hash">The XXH128 hash of the bytes.</param>
/// <param name="Version">The state machine version that is required to read the copy.</param>
internal sealed record SlotCopyId(long Move, long Length, string Hash, int Version)
{
    /// <summary>The canonical hash of the state that was copied; null if it has none, or while the copy is partial.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StateHash? State { get; init; }

    /// <summary>Whether the source has serialized only the first <see cref="Length"/> bytes.</summary>
    [JsonIgnore]
    public bool IsPartial => Hash.Length == 0;
}

internal sealed record SlotChunk(SlotCopyId Copy, long Offset, ReadOnlyMemory<byte> Bytes);

/// <summary>A partition's committed configuration.</summary>
internal sealed record Members(long Index, ImmutableArray<Member> All)
{
    public static Members Of(long index, Configuration configuration) => new(
        index,
        [
            .. configuration.Servers
                .Select(server => new Member(server.Id.Value, server.Address, configuration.IsVoter(server.Id))),
        ]);
}

internal sealed record Member(string Id, string Address, bool IsVoter);
