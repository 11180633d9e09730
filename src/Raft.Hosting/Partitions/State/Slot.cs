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

    /// <summary>
    /// The index of its last command, by its own count; 0 if that is not known. Its state is that of this index on every replica,
    /// so a watcher that has come so far misses nothing by a restore or a move.
    /// </summary>
    public long LastIndex { get; set; }

    public Slot Shift(long index, long time) =>
        Machine is null ? this : this with { IndexOffset = IndexOffset + index, TimeOffset = TimeOffset + time };

    /// <summary>Tells its state machine that it was restored, at an index of the partition.</summary>
    public void OnRestored(long index) =>
        (Machine as IRestoreObserver)?.OnRestored(LastIndex > 0 ? LastIndex : index + IndexOffset);
}
