using System.Globalization;
using MessagePack;

namespace Raft.Messages;

/// <summary>
/// Starts a consistency check, which compares the hashes of all replicas' states (docs/operations/state-faults.md). The
/// response is <see cref="Applied"/> with the log index at which the states are hashed. The result follows in
/// <see cref="IntegrityStatus.LastCheck"/> once the replicas have reported their hashes. A replica with its
/// state on disk first reads all of it, to find damage.
/// </summary>
public sealed record VerifyReplicas : GroupBoundRequest
{
    /// <summary>
    /// The repair source: the voter whose state replaces all states that differ from it; none by default. The leader rejects
    /// a source unless the last consistency check found no majority. The source takes effect only if this check finds no
    /// majority either, and every voter that has a state participates.
    /// </summary>
    [Key(0)] public ServerId Source { get; init; }
}

/// <summary>The data of an <see cref="EntryKind.StartCheck"/> entry.</summary>
/// <param name="Scrubs">Whether each replica first reads all of its on-disk state, as it does for an operator's check.</param>
/// <param name="Source">See <see cref="VerifyReplicas.Source"/>.</param>
internal sealed record CheckStart(bool Scrubs, ServerId Source);

/// <summary>The hash of a replica's state and client sessions at a log index.</summary>
/// <param name="Format">
/// The hash of <see cref="ICanonicalSnapshot.Format"/>. Only hashes of the same format are compared.
/// </param>
/// <param name="Value">The first 128 bits of the SHA-256 of the canonical bytes.</param>
public readonly record struct StateHash(ulong Format, UInt128 Value)
{
    /// <summary>Returns the first 16 hexadecimal digits of the value.</summary>
    public override string ToString() => ((ulong)(Value >> 64)).ToString("x16", CultureInfo.InvariantCulture);
}

/// <summary>The result of a consistency check for the group. The numbers are part of the log's format.</summary>
public enum CheckOutcome : byte
{
    /// <summary>
    /// No difference between replicas was found, but fewer than a majority of the voters could be compared.
    /// </summary>
    Inconclusive = 0,

    /// <summary>No difference between replicas was found, and a majority of the voters was compared.</summary>
    Consistent = 1,

    /// <summary>
    /// The states of some replicas differ from that of the majority, or of the repair source that the operator chose. Those
    /// replicas stop serving clients and are repaired.
    /// </summary>
    Outvoted = 2,

    /// <summary>
    /// The replicas' states differ, and no state has a majority. Nothing is repaired until an operator chooses a repair
    /// source (<see cref="VerifyReplicas.Source"/>).
    /// </summary>
    NoMajority = 3,

    /// <summary>No difference between replicas was found, but the stored state of at least one is damaged.</summary>
    Damaged = 4,
}

/// <summary>
/// How one replica's state compared with the others in a consistency check. The numbers are part of the log's format.
/// </summary>
public enum ReplicaOutcome : byte
{
    /// <summary>
    /// The replica reported no state hash: it was down, lagging or without a state, or its release or settings do not support
    /// consistency checks.
    /// </summary>
    NoHash = 0,

    /// <summary>
    /// The replica's snapshot is not an <see cref="ICanonicalSnapshot"/>, or could not be read.
    /// </summary>
    NotHashable = 1,

    /// <summary>Too few replicas reported a hash in the same format, as during an upgrade.</summary>
    NotCompared = 2,

    /// <summary>The replica's state equals that of the majority, or of all replicas with which it was compared.</summary>
    Agrees = 3,

    /// <summary>
    /// The replica's state differs from that of the majority, or of the repair source that the operator chose, and is
    /// replaced.
    /// </summary>
    Outvoted = 4,

    /// <summary>The replica's state differs from another replica's, and no state has a majority.</summary>
    Differs = 5,

    /// <summary>The replica has found damage in its stored state, and has not been repaired yet.</summary>
    Damaged = 6,
}

/// <summary>The result of a consistency check for one replica.</summary>
/// <param name="ServerId">The replica's server.</param>
/// <param name="Outcome">How its state compared with the others.</param>
/// <param name="Hash">The hash of its state; null if it reported none.</param>
public sealed record ReplicaCheck(ServerId ServerId, ReplicaOutcome Outcome, StateHash? Hash)
{
    /// <summary>
    /// The log index of the last consistency check in which the replica agreed with the others; 0 if none is known.
    /// </summary>
    public long LastAgreedIndex { get; init; }

    /// <summary>
    /// Whether the replica's state was copied from another replica, and no consistency check has confirmed it since. A copy
    /// cannot outvote other replicas; otherwise a diverged leader could gain a majority by sending its snapshot.
    /// </summary>
    public bool IsCopy { get; init; }

    /// <summary>
    /// The identity of the server's journal at the time of the consistency check. The result does not apply to the same
    /// server with a new disk.
    /// </summary>
    internal JournalIdentity Journal { get; init; }
}

/// <summary>The result of comparing all replicas at one log index.</summary>
/// <param name="Index">The index at which the states were hashed.</param>
/// <param name="Outcome">The result for the group.</param>
/// <param name="Replicas">The result for each member.</param>
public sealed record ConsistencyCheck(long Index, CheckOutcome Outcome, ImmutableArray<ReplicaCheck> Replicas)
{
    internal const ulong NoBuild = 1;

    /// <summary>
    /// The repair source that the operator chose (<see cref="VerifyReplicas.Source"/>), if it decided this consistency check;
    /// otherwise none.
    /// </summary>
    public ServerId Source { get; init; }

    /// <summary>
    /// The hash of the build under which a majority may repair a replica; 0 before the first check. From the start of a deploy
    /// until all voters agree under one build, it is <see cref="NoBuild"/>.
    /// </summary>
    internal ulong ConfirmedBuild { get; init; }

    /// <summary>A description of the result, including the range of entries whose results may have been wrong.</summary>
    public string Summary => Outcome switch
    {
        CheckOutcome.Consistent => $"the states of {Names(ReplicaOutcome.Agrees)} were equal at index {Index}",
        CheckOutcome.Outvoted =>
            $"the state of {Names(ReplicaOutcome.Outvoted)} differed from that of {Names(ReplicaOutcome.Agrees)} "
            + Range(ReplicaOutcome.Outvoted),
        CheckOutcome.NoMajority =>
            $"the states of {Names(ReplicaOutcome.Differs)} differed {Range(ReplicaOutcome.Differs)}. {WhyNotRepaired}, "
            + "so none is repaired: fix the cause, then run raftctl replica verify --source SERVER "
            + "(docs/operations/state-faults.md, Damaged or diverged state)",
        CheckOutcome.Damaged => $"the state of {Names(ReplicaOutcome.Damaged)} was damaged at index {Index}",
        _ => $"too few replicas could be compared at index {Index}",
    };

    private string WhyNotRepaired => ConfirmedBuild == NoBuild
        ? "Different builds have computed them, and the majority's build may have dropped data"
        : "No state has a majority";

    internal ReplicaCheck? Find(ServerId server, JournalIdentity journal) =>
        Replicas.FirstOrDefault(replica => replica.ServerId == server && replica.Journal == journal);

    private IEnumerable<ReplicaCheck> With(ReplicaOutcome outcome) => Replicas.Where(replica => replica.Outcome == outcome);

    private string Names(ReplicaOutcome outcome) => string.Join(", ", With(outcome).Select(static replica => replica.ServerId));

    private string Range(ReplicaOutcome outcome) =>
        With(outcome).Select(static replica => replica.LastAgreedIndex).DefaultIfEmpty().Min() is > 0 and var agreed
            ? $"at index {Index}, and last agreed at index {agreed}; results in between may have been wrong"
            : $"at index {Index}, and no earlier agreement is known; earlier results may have been wrong";
}

/// <summary>A consistency check that found no majority and is still unresolved, with the term of its result's entry.</summary>
internal sealed record Dispute(long Term, ConsistencyCheck Check);

/// <summary>The software that a server runs.</summary>
/// <param name="StateMachine">The name of the state machine: <c>raft.state-machine.name</c>, or that of its class.</param>
/// <param name="Build">The name and version of the state machine's assembly, and a hash of its code and dependencies.</param>
/// <param name="Runtime">The version of .NET, the operating system and the CPU architecture.</param>
public sealed record ServerBuild(string StateMachine, string Build, string Runtime);

/// <summary>A server's view of its own state's integrity, and of its group's (docs/operations/state-faults.md).</summary>
public sealed record IntegrityStatus
{
    /// <summary>
    /// The status of a server on which consistency checks are turned off, or whose release does not support them.
    /// </summary>
    public static IntegrityStatus Unchecked { get; } =
        new() { NotChecked = "raft.integrity.check-interval or snapshots are off, or the server's release has no checks" };

    /// <summary>
    /// The result of the last consistency check that the server has applied since it started; null if there is none.
    /// </summary>
    [Key(0)] public ConsistencyCheck? LastCheck { get; init; }

    /// <summary>
    /// The reason why the server's state is not compared with the others; null if it is compared, or if that is not known
    /// yet.
    /// </summary>
    [Key(1)] public string? NotChecked { get; init; }

    /// <summary>
    /// Damage on this server or divergence in the group that is not repaired yet, a state that no snapshot can store, or a hash
    /// or scrub whose last run has failed; null if none is known.
    /// </summary>
    [Key(2)] public string? Problem { get; init; }

    /// <summary>
    /// Whether the server has stopped serving clients because its state is damaged or has diverged. It still votes and
    /// replicates the log.
    /// </summary>
    [Key(3)] public bool IsIsolated { get; init; }

    /// <summary>The number of times that the server's state or storage has been repaired since its process started.</summary>
    [Key(4)] public int Repairs { get; init; }
}

/// <summary>
/// A replica's report to its leader on the integrity of its state. Heartbeat responses carry the report until the leader has
/// this revision.
/// </summary>
/// <param name="Revision">A number that changes whenever the report does; never 0.</param>
/// <param name="Incarnation">A random number that changes when the node restarts or installs a snapshot.</param>
internal sealed record ReplicaReport(ulong Revision, ulong Incarnation)
{
    public ServerBuild? Build { get; init; }

    /// <summary>
    /// The index of the last entry that started a consistency check and that this incarnation has applied; 0 if there is
    /// none.
    /// </summary>
    public long CheckIndex { get; init; }

    public bool IsHashing { get; init; }

    /// <summary>
    /// The hash of the replica's state at <see cref="CheckIndex"/>; null while it is being computed, or if the state cannot
    /// be hashed.
    /// </summary>
    public StateHash? Hash { get; init; }

    /// <summary>Whether this incarnation is able to take part in a consistency check, but has not done so yet.</summary>
    public bool NeedsCheck { get; init; }

    /// <inheritdoc cref="ReplicaCheck.IsCopy" />
    public bool IsCopy { get; init; }

    /// <summary>Whether a read has found damage in the replica's state.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>
    /// For a replica that is out of service until it is repaired, the lowest index of a snapshot that can repair it;
    /// otherwise null.
    /// </summary>
    public long? IsolatedAt { get; init; }
}
