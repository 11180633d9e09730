namespace Raft.Actors.Node.Consensus.State;

/// <summary>
/// The violations of Raft's safety properties that this server has detected. They stop it from serving clients.
/// </summary>
internal sealed class SafetyStatus
{
    /// <summary>
    /// The violation that excludes this server from its group until an operator readmits it; null if there is none.
    /// </summary>
    public string? Violation { get; private set; }

    /// <summary>
    /// A suspected violation: an unauthenticated message from the current leader contradicted a committed entry. Null if
    /// there is none.
    /// </summary>
    public string? Contradiction { get; private set; }

    /// <summary>Describes the loss of the files that hold what this server has acknowledged; null if it has them.</summary>
    public string? LostFiles { get; private set; }

    /// <summary>Whether the server has left its group, and must neither acknowledge nor store anything.</summary>
    public bool IsExcluded => Violation is not null || LostFiles is not null;

    /// <summary>The last entry when an operator readmitted the server, and so gave up what the group lacks of its log.</summary>
    public (long Term, long Index)? ReadmittedAt { get; private set; }

    /// <summary>A description of the violation for clients and operators; null if there is none.</summary>
    public string? NotServing
    {
        get
        {
            if (LostFiles is not null)
            {
                return LostFiles;
            }

            if (Violation is { } broken)
            {
                return $"it is excluded from its group because the group's safety is broken: {broken}. It stays excluded until "
                    + "an operator readmits it (raftctl offline readmit)";
            }

            if (Contradiction is { } contradiction)
            {
                return $"it waits for its leader to agree with its committed entries: {contradiction}. Either the leader's "
                    + "message was forged, or the group's safety is broken";
            }

            return null;
        }
    }

    /// <summary>Records a safety violation.</summary>
    public void RecordViolation(string reason) => Violation = reason;

    public void RecordLostFiles(string reason) => LostFiles = reason;

    /// <summary>Clears the violation after an operator has readmitted the server.</summary>
    public void ClearViolation(long lastLogTerm, long lastLogIndex)
    {
        Violation = null;
        ReadmittedAt = (lastLogTerm, lastLogIndex);
    }

    /// <summary>Records that an unauthenticated message from the leader contradicted a committed entry.</summary>
    public void RecordContradiction(string contradiction) => Contradiction = contradiction;

    /// <summary>
    /// Clears a suspected violation, because the leader agrees with the committed entries or the leader has changed.
    /// </summary>
    public void ClearContradiction() => Contradiction = null;
}
