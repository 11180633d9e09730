namespace Raft.Messages;

/// <summary>Where a group is between its bootstrap and its service. <c>PhaseRules</c> says what each phase allows.</summary>
internal enum GroupPhase : byte
{
    /// <summary>The group serves, and no restore is in progress.</summary>
    Serving = 0,

    /// <summary>The group is new, and may replace a lost one. It waits for <c>init</c> or a restore.</summary>
    Waiting = 1,

    /// <summary>The group waits, and a backup is being uploaded to it.</summary>
    FirstRestore = 2,

    /// <summary>The group serves, and a backup is being uploaded to it.</summary>
    Restoring = 3,

    /// <summary>The group serves only reads, while a restore saves the state that it is about to replace.</summary>
    Paused = 4,
}

/// <summary>The leader's view of its group's phase.</summary>
/// <param name="Current">The phase.</param>
/// <param name="LastWrite">The leader's term, and the index of its last entry that may have changed the state.</param>
/// <param name="IsUnused">Whether the log proves that no command of the application and no restore has reached the group.</param>
internal sealed record PhaseStatus(GroupPhase Current, SavedIndex LastWrite, bool IsUnused);

/// <summary>An index of the log, as the leader of a term knows it.</summary>
internal sealed record SavedIndex(long Term, long Index)
{
    /// <summary>Returns whether the state at this index has a leader's last write. Another term may have another log.</summary>
    public bool Covers(SavedIndex lastWrite) => Term == lastWrite.Term && Index >= lastWrite.Index;
}
