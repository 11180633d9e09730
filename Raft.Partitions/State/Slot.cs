using Raft.Actors.StateMachine;

namespace Raft.Partitions.State;

/// <summary>
/// A slot's own instance of the application's state machine. So its snapshot is the slice that moves, and any state machine can
/// be split. Its index and its time go on where they stood in the partition before: tokens and leases rest on them.
/// </summary>
/// <param name="Machine">Null until the slot's first command.</param>
/// <param name="IndexOffset">Its index less the partition's.</param>
/// <param name="TimeOffset">Its log time less the partition's.</param>
internal sealed record Slot(IStateMachine? Machine, long IndexOffset, long TimeOffset)
{
    public static readonly Slot Empty = new(null, 0, 0);

    public Slot Shift(long index, long time) => Machine is null ? this : new(Machine, IndexOffset + index, TimeOffset + time);
}
