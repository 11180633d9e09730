namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>
/// The duties that a server may take on, and the reasons against the others. Raft's rules read this value, and need not know the
/// safeguards behind it. Every server votes and stores entries, whatever it says here.
/// </summary>
internal readonly record struct Eligibility(Impairments Impairments)
{
    private const Impairments PreventServing =
        Impairments.SafetyBroken | Impairments.MissedRecovery | Impairments.Bootstrapping | Impairments.UnsupportedVersion
        | Impairments.StateMachineStopped | Impairments.StateIsolated | Impairments.AwaitingState | Impairments.PendingSkip
        | Impairments.UncheckedReplay;

    // Such a server could not win, or would be of no use as the leader.
    private const Impairments PreventCampaigning =
        Impairments.MissedRecovery | Impairments.UnsupportedVersion | Impairments.AwaitingState
        | Impairments.StateMachineStarting | Impairments.JournalStalled;

    private const Impairments PreventLeading =
        Impairments.StateMachineStopped | Impairments.StateIsolated | Impairments.StateDamaged;

    /// <summary>Whether the server may serve clients from its own state.</summary>
    public bool MayServe => !Has(PreventServing);

    /// <summary>Whether the server may start an election.</summary>
    public bool MayCampaign => !Has(PreventCampaigning);

    /// <summary>
    /// Whether the server may stay the leader. A server that may not still campaigns, but later than the others. It may have the
    /// longest log among the live voters, in which case no other server can win. If it wins, it brings another voter up to date,
    /// and transfers the leadership to that voter.
    /// </summary>
    public bool MayLead => !Has(PreventLeading);

    /// <summary>Whether the server is healthy enough to lead, but should only if no other server can.</summary>
    public bool IsLastResort => Has(Impairments.LowestPriority | Impairments.ReleaseRefused);

    /// <summary>Returns whether any of the given impairments applies.</summary>
    public bool Has(Impairments any) => (Impairments & any) != 0;
}

/// <summary>The reasons that limit what a server may do. Several can apply at once.</summary>
[Flags]
internal enum Impairments
{
    None = 0,

    /// <summary>A leader has contradicted a committed entry, two servers have led one term, or the files are gone.</summary>
    SafetyBroken = 1 << 0,

    /// <summary>The group was recovered by force without this server.</summary>
    MissedRecovery = 1 << 1,

    /// <summary>The group's first entry is not written yet.</summary>
    Bootstrapping = 1 << 2,

    /// <summary>The group's command version is higher than the state machine supports.</summary>
    UnsupportedVersion = 1 << 3,

    /// <summary>The state machine has thrown twice at the same entry.</summary>
    StateMachineStopped = 1 << 4,

    /// <summary>The state is out of service, because it is damaged or has diverged.</summary>
    StateIsolated = 1 << 5,

    /// <summary>The state is being loaded, or only a leader's snapshot can supply it.</summary>
    AwaitingState = 1 << 6,

    /// <summary>The log has a request to skip an unapplied entry, and that request is not committed yet.</summary>
    PendingSkip = 1 << 7,

    /// <summary>The replayed state has yet to be compared with the hash from before the restart.</summary>
    UncheckedReplay = 1 << 8,

    /// <summary>The state machine is being created or opened, or a forced recovery is adopting its state.</summary>
    StateMachineStarting = 1 << 9,

    /// <summary>A journal write has exceeded <c>raft.journal.stall-timeout</c>.</summary>
    JournalStalled = 1 << 10,

    /// <summary>A read has found damage in the state. The other rows are still served.</summary>
    StateDamaged = 1 << 11,

    /// <summary>Another member's release fits the data better.</summary>
    ReleaseRefused = 1 << 12,

    /// <summary><c>raft.leader-priority</c> is 0.</summary>
    LowestPriority = 1 << 13,
}
