namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>A report of the state machine's actor that only changes what the node knows about its replica's integrity.</summary>
internal interface IIntegrityReport;

/// <summary>From the state machine's actor to the node: the state machine was created.</summary>
internal sealed record StateMachineCreated(
    ServerBuild Build, IOperatorRule? OperatorRule = null, ITypedSource? CommandFilter = null, bool HasTransactions = false)
{
    /// <summary>Whether the state is in memory, and a restart rebuilds it by running the logged commands again.</summary>
    public bool ReplaysCommands { get; init; }

    /// <summary>Whether the state is on disk, so that <see cref="StateOpened"/> follows.</summary>
    public bool IsDurable { get; init; }

    public RequestContract? Contract { get; init; }

    public ILevelRule? LevelRule { get; init; }

    /// <summary>Whether it is an <see cref="IClockObserver"/>.</summary>
    public bool ObservesClocks { get; init; }

    /// <summary>The hash at the last graceful stop; null if there is none.</summary>
    public RecordedHash? LastStop { get; init; }
}

/// <summary>From the node to the state machine's actor: report whether the state has a canonical snapshot.</summary>
internal sealed record ProbeHashing
{
    public static readonly ProbeHashing Instance = new();
}

/// <summary>The response to <see cref="ProbeHashing"/>; null if the state could not be probed this time.</summary>
internal sealed record HashingProbed(bool? IsHashable) : IIntegrityReport;

/// <summary>To the node: the state machine has reached the entry that starts a consistency check.</summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Source">The server that the operator chose to trust; none in an automatic check.</param>
internal sealed record HashStarted(long Index, ServerId Source) : IIntegrityReport;

/// <summary>To the node: the state machine has finished hashing its state for a consistency check.</summary>
/// <param name="Index">The index of the entry that started the check.</param>
/// <param name="Hash">The hash; null if the state has no canonical snapshot, or if reading it failed.</param>
/// <param name="IsHashable">Whether the state has a canonical snapshot; null if taking a snapshot failed.</param>
internal sealed record HashComputed(long Index, StateHash? Hash, bool? IsHashable) : IIntegrityReport;

/// <summary>
/// Reports whether the state is a copy of another replica's. The node sends it to the state machine's actor, which stores the
/// flag and sends it back after a restart.
/// </summary>
internal sealed record CopyMarked(bool IsCopy) : IIntegrityReport;

/// <summary>
/// From the node to the state machine's actor: clear the stored flag that says the state was outvoted in a consistency check,
/// and stop.
/// </summary>
internal sealed record ClearOutvotedMark
{
    public static readonly ClearOutvotedMark Instance = new();
}

/// <summary>The checks that read a replica's data in the background.</summary>
internal enum BackgroundCheck
{
    /// <summary>The hash for a consistency check.</summary>
    Hash,

    /// <summary>The scrub of a state on disk.</summary>
    StateScrub,

    /// <summary>The scrub of the snapshots and the journal.</summary>
    StorageScrub,
}

/// <summary>To the node: a background check has ended. Damage that it has found is reported separately.</summary>
/// <param name="Check">The check.</param>
/// <param name="Failure">Why it could not read all data; null if it could, or if it has found damage.</param>
internal sealed record BackgroundCheckEnded(BackgroundCheck Check, string? Failure) : IIntegrityReport;

/// <summary>To the node: hashing for the consistency check at this index was cancelled.</summary>
internal sealed record HashCancelled(long Index) : IIntegrityReport;

/// <summary>To the node: the state machine has reached the entry with the result of a consistency check.</summary>
internal sealed record CheckConcluded(ConsistencyCheck Check) : IIntegrityReport;

/// <summary>
/// To the node: a read found damage in the state. The state machine continues to apply commands, and verifies the data that
/// it reads.
/// </summary>
internal sealed record StateDamaged(string Reason) : IIntegrityReport;

/// <summary>
/// From the node to the state machine's actor: take the damaged state out of service, now that another server is the leader.
/// </summary>
internal sealed record IsolateState(string Reason);

/// <summary>
/// To the node: the state machine applies no entries and serves no queries until it has the leader's state.
/// </summary>
/// <param name="Reason">A description of the damage or divergence.</param>
/// <param name="Index">The lowest snapshot index that can repair the state.</param>
internal sealed record StateIsolated(string Reason, long Index)
{
    /// <summary>
    /// The term of the log entry whose consistency check result outvoted the state; 0 if the state is damaged instead.
    /// </summary>
    public long Term { get; init; }

    /// <summary>The journal identity under which the consistency check's result lists this server.</summary>
    public JournalIdentity Journal { get; init; }
}

/// <summary>The integrity history of a replica, which its supervisor keeps across restarts of the node.</summary>
/// <param name="IsCopy">See <see cref="ReplicaCheck.IsCopy"/>.</param>
/// <param name="Repairs">The number of repairs.</param>
/// <param name="RecentFaults">
/// The recent times at which the state was taken out of service, which count toward <c>raft.integrity.max-repairs</c>.
/// </param>
/// <param name="Suspension">The fault that exceeded that limit; null if none has.</param>
internal sealed record IntegrityHistory(bool IsCopy, int Repairs, ImmutableArray<TimeSpan> RecentFaults, string? Suspension)
{
    public static readonly IntegrityHistory Empty = new(false, 0, [], null);
}

/// <summary>
/// From the node to its supervisor: the integrity history, or the reason why the state is out of service, has changed.
/// </summary>
internal sealed record IntegrityChanged(IntegrityHistory History, string? Isolation);

/// <summary>From the node to the state machine's actor: a client asks for the hash of a view.</summary>
internal sealed record WitnessRequested(ReadWitness Request, IActorRef Client);

/// <summary>To the node: a restored state or a forced recovery has changed the unresolved check, which may be none.</summary>
internal sealed record DisputeChanged(ConsistencyCheck? Check, ulong ConfirmedBuild) : IIntegrityReport;

/// <summary>To the node: the disk has no room for the leader's state.</summary>
internal sealed record RepairBlocked(string Reason) : IIntegrityReport;
