namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>What the snapshots and the compaction of the log ask the services.</summary>
internal interface ILogPolicy
{
    /// <summary>Whether the state comes from a replay that is not checked yet, so that no snapshot may keep it.</summary>
    bool IsReplayUnchecked { get; }

    /// <summary>Whether a server without a state should not ask for the leader's snapshot yet.</summary>
    bool DefersRepair { get; }

    /// <summary>The index at which the replicas' states disagree without a majority; null if there is none.</summary>
    long? DisputedIndex { get; }

    /// <summary>Whether the log must not be compacted now, although a snapshot covers it.</summary>
    bool KeepsLog { get; }

    /// <summary>The size up to which the log keeps entries that a snapshot covers.</summary>
    long TrailingBytes { get; }

    /// <summary>Returns whether another snapshot of this size might fill a disk that is low already.</summary>
    bool MayFillDisk(long snapshotBytes);

    /// <summary>Returns whether the older snapshots must go, to leave room for the next one of this size.</summary>
    bool NeedsRoom(long snapshotBytes);
}
