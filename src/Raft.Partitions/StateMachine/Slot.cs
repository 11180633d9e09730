namespace Raft.Partitions.StateMachine;

/// <summary>
/// One hash slot's own instance of the application's state machine. A slot moves between partitions as a snapshot, so any
/// in-memory state machine can be partitioned. After a move, the slot's index and log time continue from their values in the
/// previous partition, because fencing tokens and expiry times depend on them.
/// </summary>
/// <param name="Machine">The state machine; null until the slot's first command.</param>
/// <param name="IndexOffset">The slot-local index minus the partition's log index.</param>
/// <param name="TimeOffset">The slot's log time minus the partition's.</param>
internal sealed record Slot(IStateMachine? Machine, long IndexOffset, long TimeOffset)
{
    public static readonly Slot Empty = new(null, 0, 0);

    /// <summary>
    /// The slot-local index of the last command or epoch. Every replica has the same slot state at this index, so a
    /// watcher that has reached it misses nothing after a restore or a move.
    /// </summary>
    public long LastIndex { get; set; }

    public Slot Shift(long index, long time) =>
        Machine is null ? this : this with { IndexOffset = IndexOffset + index, TimeOffset = TimeOffset + time };

    /// <summary>Starts an epoch in a slot that has a state machine. The slot's index is its revision.</summary>
    /// <param name="epoch">The epoch, with the partition's index and log time.</param>
    public Slot StartEpoch(Epoch epoch)
    {
        var revision = epoch.ContinueAfter(LastIndex);
        var local = epoch with { Index = revision, Revision = revision, LogTime = epoch.LogTime + TimeOffset };
        local.StartIn(Machine!);
        return this with { IndexOffset = revision - epoch.Index, LastIndex = revision };
    }

    /// <summary>Notifies the slot's state machine that it was restored from a snapshot.</summary>
    public void OnRestored() => (Machine as IRestoreObserver)?.OnRestored(LastIndex);
}
