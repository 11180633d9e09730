using Raft.Actors.StateMachine;

namespace Raft.Partitions.State;

/// <summary>Blocks that are at hand, and then those of another snapshot.</summary>
internal sealed class BlockSnapshot(IEnumerable<ReadOnlyMemory<byte>> first, IStateMachineSnapshot? rest = null)
    : IStateMachineSnapshot
{
    public static NotSupportedException NotByHand() => new(
        "one group of a partitioned state cannot go back alone: a slot could have two partitions then, or none");

    public IEnumerable<ReadOnlyMemory<byte>> Blocks() => first.Concat(rest?.Blocks() ?? []);

    public void Dispose() => rest?.Dispose();
}
