using System.Globalization;

namespace Raft.Actors.Protocol;

/// <summary>
/// Starts a consistency check now (docs/operations/troubleshooting.md). The response is <see cref="Applied"/> with the index
/// of the check. The result follows in <see cref="IntegrityStatus.LastCheck"/> once the replicas have hashed their states.
/// </summary>
public sealed record VerifyReplicas : IRaftRequest
{
    /// <summary>
    /// The voter whose state replaces all states that differ from it; none by default. The leader rejects a source unless the
    /// last check found no majority. It takes effect only if this check finds no majority either, and every voter that has a
    /// state participates.
    /// </summary>
    public ServerId Source { get; init; }
}

/// <summary>The hash of a replica's state and client sessions at a log index.</summary>
/// <param name="Format">
/// The hash of <see cref="StateMachine.ICanonicalSnapshot.Format"/>. Only hashes of the same format are compared.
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
    /// <summary>No difference was found, but fewer than a majority of the voters could be compared.</summary>
    Inconclusive = 0,

    /// <summary>No difference was found, and a majority of the voters was compared.</summary>
    Consistent = 1,

    /// <summary>Some replicas differ from the majority, or from the operator's source. They are isolated and repaired.</summary>
    Outvoted = 2,

    /// <summary>Replicas differ, and no state has a majority. Nothing is repaired until an operator chooses a source.</summary>
    NoMajority = 3,
}

/// <summary>The result of a consistency check for one replica. The numbers are part of the log's format.</summary>
public enum ReplicaOutcome : byte
{
    /// <summary>
    /// The replica reported no hash: it was down, lagging or without a state, or its release or settings do not support
    /// checks.
    /// </summary>
    NoHash = 0,

    /// <summary>
    /// The replica's snapshot is not an <see cref="StateMachine.ICanonicalSnapshot"/>, or could not be read.
    /// </summary>
    NotHashable = 1,

    /// <summary>Too few replicas reported a hash in the same format, as during an upgrade.</summary>
    NotCompared = 2,

    /// <summary>The replica's state equals that of the majority, or of all replicas with which it was compared.</summary>
    Agrees = 3,

    /// <summary>The replica's state differs from that of the majority or the source, and is replaced.</summary>
    Outvoted = 4,

    /// <summary>The replica's state differs from another replica's, and no state has a majority.</summary>
    Differs = 5,
}

/// <summary>The result of a consistency check for one replica.</summary>
/// <param name="ServerId">The replica's server.</param>
/// <param name="Outcome">How its state compared with the others.</param>
/// <param name="Hash">The hash of its state; null if it reported none.</param>
public sealed record ReplicaCheck(ServerId ServerId, ReplicaOutcome Outcome, StateHash? Hash)
{
    /// <summary>The index of the last check in which the replica agreed with the others; 0 if none is known.</summary>
    public long LastAgreedIndex { get; init; }

    /// <summary>
    /// Whether the replica's state was copied from another replica, and no check has confirmed it since. A copy cannot
    /// outvote other replicas; otherwise a diverged leader could gain a majority by sending its snapshot.
    /// </summary>
    public bool IsCopy { get; init; }

    /// <summary>
    /// The server's journal at the time of the check. The result does not apply to the same server with a new disk.
    /// </summary>
    internal JournalIdentity Journal { get; init; }
}

/// <summary>The result of comparing all replicas at one log index.</summary>
/// <param name="Index">The index at which the states were hashed.</param>
/// <param name="Outcome">The result for the group.</param>
/// <param name="Replicas">The result for each member.</param>
public sealed record ConsistencyCheck(long Index, CheckOutcome Outcome, ImmutableArray<ReplicaCheck> Replicas)
{
    /// <summary>The source chosen by the operator, if it decided this check; otherwise none.</summary>
    public ServerId Source { get; init; }

    /// <summary>A description of the result, including the range of entries whose results may have been wrong.</summary>
    public string Summary => Outcome switch
    {
        CheckOutcome.Consistent => $"the states of {Names(ReplicaOutcome.Agrees)} were equal at index {Index}",
        CheckOutcome.Outvoted =>
            $"the state of {Names(ReplicaOutcome.Outvoted)} differed from that of {Names(ReplicaOutcome.Agrees)} "
            + Range(ReplicaOutcome.Outvoted),
        CheckOutcome.NoMajority =>
            $"the states of {Names(ReplicaOutcome.Differs)} differed {Range(ReplicaOutcome.Differs)}. No state has a majority, "
            + "so none is repaired: fix the cause, then run raftctl verify --source SERVER "
            + "(docs/operations/troubleshooting.md, Damaged or diverged state)",
        _ => $"too few replicas could be compared at index {Index}",
    };

    internal ReplicaCheck? Find(ServerId server, JournalIdentity journal) =>
        Replicas.FirstOrDefault(replica => replica.ServerId == server && replica.Journal == journal);

    private IEnumerable<ReplicaCheck> With(ReplicaOutcome outcome) => Replicas.Where(replica => replica.Outcome == outcome);

    private string Names(ReplicaOutcome outcome) => string.Join(", ", With(outcome).Select(static replica => replica.ServerId));

    private string Range(ReplicaOutcome outcome) =>
        With(outcome).Select(static replica => replica.LastAgreedIndex).DefaultIfEmpty().Min() is > 0 and var agreed
            ? $"at index {Index}, and last agreed at index {agreed}; results in between may have been wrong"
            : $"at index {Index}, and no earlier agreement is known; earlier results may have been wrong";
}

/// <summary>The software that a server runs.</summary>
/// <param name="StateMachine">The name of the state machine: <c>raft.state-machine.name</c>, or that of its class.</param>
/// <param name="Build">The name, the version and the module id of the state machine's assembly.</param>
/// <param name="Runtime">The version of .NET, the operating system and the CPU architecture.</param>
public sealed record ServerBuild(string StateMachine, string Build, string Runtime);

/// <summary>A server's view of its own state's integrity, and of its group's (docs/operations/troubleshooting.md).</summary>
public sealed record IntegrityStatus
{
    /// <summary>The status of a server on which checks are turned off, or whose release does not support them.</summary>
    public static IntegrityStatus Unchecked { get; } =
        new() { NotChecked = "raft.integrity.check-interval or snapshots are off, or the server's release has no checks" };

    /// <summary>The last check that the server has applied since its start; null if there is none.</summary>
    public ConsistencyCheck? LastCheck { get; init; }

    /// <summary>
    /// The reason why the server's state is not compared with the others; null if it is compared, or if that is not known
    /// yet.
    /// </summary>
    public string? NotChecked { get; init; }

    /// <summary>Damage on this server or divergence in the group that is not repaired yet; null if none is known.</summary>
    public string? Problem { get; init; }

    /// <summary>
    /// Whether the server has stopped serving clients because its state is not trusted. It still votes and replicates.
    /// </summary>
    public bool IsIsolated { get; init; }

    /// <summary>The number of times that the server's state or storage has been repaired since its process started.</summary>
    public int Repairs { get; init; }
}

/// <summary>A replica's report to its leader. A heartbeat response carries it until the leader has this revision.</summary>
/// <param name="Revision">Changes with every change of the report; never 0.</param>
/// <param name="Incarnation">A random number that changes when the node restarts or installs a snapshot.</param>
internal sealed record ReplicaReport(ulong Revision, ulong Incarnation)
{
    public ServerBuild? Build { get; init; }

    /// <summary>The last check entry that this incarnation has applied; 0 if there is none.</summary>
    public long CheckIndex { get; init; }

    public bool IsHashing { get; init; }

    /// <summary>The hash at <see cref="CheckIndex"/>; null while it is computed, or if the state has none.</summary>
    public StateHash? Hash { get; init; }

    /// <summary>Whether this incarnation has not taken part in a check yet, although it could.</summary>
    public bool NeedsCheck { get; init; }

    /// <inheritdoc cref="ReplicaCheck.IsCopy" />
    public bool IsCopy { get; init; }

    /// <summary>Whether a read has found damage in its state.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>The lowest index of a snapshot that repairs the replica; null if it is not isolated.</summary>
    public long? IsolatedAt { get; init; }
}
