using System.Text.Json.Serialization;

namespace Raft.Partitions.Messages;

/// <summary>A command to a partition itself, answered by <see cref="StepAnswer"/>. A late copy changes nothing.</summary>
[JsonDerivedType(typeof(OpenPartition), "open")]
[JsonDerivedType(typeof(FreezeSlots), "freeze")]
[JsonDerivedType(typeof(TakePiece), "take")]
[JsonDerivedType(typeof(ConcludeMove), "conclude")]
[JsonDerivedType(typeof(RunTimedCommand), "timed")]
internal abstract record PartitionCommand;

/// <summary>Gives a new partition its first slots, without any state.</summary>
internal sealed record OpenPartition(ImmutableArray<int> Slots) : PartitionCommand
{
    /// <summary>For a fixed partition: the map's identity, which tells its backups from those of another state.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Map { get; init; }
}

/// <summary>The source serves these slots no more, until the move is concluded.</summary>
internal sealed record FreezeSlots(long Move, ImmutableArray<int> Slots) : PartitionCommand;

/// <summary>Done once the target has the whole copy.</summary>
internal sealed record TakePiece(Piece Piece) : PartitionCommand;

/// <summary>The map's decision, for source and target.</summary>
internal sealed record ConcludeMove(long Move, bool IsCommitted) : PartitionCommand;

internal sealed record RunTimedCommand(int Slot, ReadOnlyMemory<byte> Bytes) : PartitionCommand;

/// <param name="IsDone">Whether the partition is where the command wanted it.</param>
/// <param name="Taken">After a piece: the bytes that the target has of that copy.</param>
internal sealed record StepAnswer(bool IsDone, int Taken = 0);

[JsonDerivedType(typeof(ReadPiece), "piece")]
[JsonDerivedType(typeof(ReadMembers), "members")]
[JsonDerivedType(typeof(ReadSlotChanges), "changes")]
internal abstract record PartitionQuery;

/// <summary><see cref="ReadChanges"/> for a slot, by the slot's own indexes. See <see cref="SlotChanges"/>.</summary>
internal sealed record ReadSlotChanges(int Slot, long From, ReadOnlyMemory<byte> Prefix) : PartitionQuery;

/// <summary>Answered by <see cref="Piece"/>.</summary>
internal sealed record ReadPiece(long Move, int Offset, int MaxBytes) : PartitionQuery;

/// <summary>Answered by <see cref="Members"/>. Unlike a server's status, this read is linearizable.</summary>
internal sealed record ReadMembers : PartitionQuery;

/// <summary>Names a copy of frozen slots. Two replicas may write the same state as different bytes.</summary>
/// <param name="Move">The move.</param>
/// <param name="Length">Its bytes.</param>
/// <param name="Hash">Their SHA-256.</param>
/// <param name="Version">The version of the state machine that its reader needs.</param>
internal sealed record CopyName(long Move, int Length, string Hash, int Version);

internal sealed record Piece(CopyName Copy, int Offset, ReadOnlyMemory<byte> Bytes);

/// <summary>A partition's committed configuration.</summary>
internal sealed record Members(long Index, ImmutableArray<Member> All)
{
    public static Members Of(long index, Configuration configuration) => new(
        index, [.. configuration.Servers.Select(one => new Member(one.Id.Value, one.Address, configuration.IsVoter(one.Id)))]);
}

internal sealed record Member(string Id, string Address, bool IsVoter);
