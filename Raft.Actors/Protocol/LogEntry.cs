using Raft.Actors.Storage.Log;

namespace Raft.Actors.Protocol;

/// <summary>The kind of a log entry. The numeric values are part of the wire and journal formats.</summary>
internal enum EntryKind : byte
{
    /// <summary>
    /// The no-op entry that a leader appends at the start of its term (dissertation 6.4). It changes no state.
    /// </summary>
    Noop = 0,

    /// <summary>A command for the state machine.</summary>
    Command = 1,

    /// <summary>A barrier, which completes when all earlier entries have been applied. It changes only the time.</summary>
    Barrier = 2,

    /// <summary>A configuration of the group, which takes effect as soon as it is appended (dissertation 4.1).</summary>
    Configuration = 3,

    /// <summary>Registers a client session, whose id is the entry's index (dissertation 6.3).</summary>
    RegisterSession = 4,

    /// <summary>Keeps a client session alive.</summary>
    KeepSessionAlive = 5,

    /// <summary>Closes a client session.</summary>
    CloseSession = 6,

    /// <summary>Begins a manual snapshot restore, whose id is the entry's index, or cancels one.</summary>
    BeginRestore = 7,

    /// <summary>A chunk of the snapshot that is being restored.</summary>
    RestoreBlock = 8,

    /// <summary>Completes a manual restore: the uploaded snapshot replaces the state at this index.</summary>
    CompleteRestore = 9,

    /// <summary>Excludes an earlier command from being applied, because it makes the state machine throw.</summary>
    SkipEntry = 10,

    /// <summary>Starts a consistency check: each replica hashes its state at this entry.</summary>
    StartCheck = 11,

    /// <summary>The result of a consistency check.</summary>
    CheckResult = 12,

    /// <summary>Each replica keeps a view of its state at this entry, to confirm a backup.</summary>
    Witness = 13,

    /// <summary>Drops the results that sessions retain from entries up to an index, for an erasure.</summary>
    EraseResults = 14,

    /// <summary>
    /// The outcome of a typed state machine's command, as a <see cref="TransactionLink"/>. It has no data if the leader expects
    /// that the command's session will not admit it.
    /// </summary>
    Transaction = 15,
}

/// <summary>
/// An entry of the replicated log (figure 2). It is immutable, so the log, the replicators and the journal
/// event share one instance.
/// </summary>
/// <param name="Index">The entry's log index, starting at 1.</param>
/// <param name="Term">The term of the leader that appended the entry.</param>
/// <param name="Kind">The kind of entry.</param>
/// <param name="Data">The encoded payload, such as a command or a configuration; empty if the entry needs none.</param>
/// <param name="Extensions">
/// Opaque metadata that is replicated with a command (hashicorp/raft's <c>Log.Extensions</c>). A barrier and the last step of a
/// restore may have the voters' clocks there (<c>ClockFormat</c>).
/// </param>
/// <param name="Timestamp">
/// The leader's <see cref="LogClock"/> time at the append, in milliseconds since the Unix epoch; 0 if no leader appended the
/// entry.
/// </param>
internal sealed record LogEntry(
    long Index,
    long Term,
    EntryKind Kind,
    EncodedPayload Data,
    ReadOnlyMemory<byte> Extensions,
    long Timestamp)
{
    /// <summary>The estimated size of an entry in bytes, excluding its data and extensions.</summary>
    public const int Overhead = 48;

    /// <summary>The client session that the command belongs to or that the entry manages; otherwise null.</summary>
    public CommandSession? Session { get; init; }

    /// <summary>
    /// The real time of the append minus the <see cref="Timestamp"/>, in milliseconds; null if the voters' clocks did not tell.
    /// Timestamps never go back, so one leader whose clock is fast shifts all later ones.
    /// </summary>
    public long? ClockOffset { get; init; }

    /// <summary>
    /// The time of the append by the majority's clocks, in milliseconds since the Unix epoch; null if it is unknown.
    /// </summary>
    public long? RealTime => Timestamp + ClockOffset;

    /// <summary>The trace context of the request that created the entry. It exists only in the leader's memory.</summary>
    internal string? TraceParent { get; init; }

    /// <summary>The entry's size in bytes, as counted for size limits.</summary>
    public int Size => Data.Bytes.Length + Extensions.Length + Overhead;

    /// <summary>
    /// Whether the entry was created by the group or an operator rather than a client. Such entries are rare: one per
    /// election, membership change or skip.
    /// </summary>
    internal bool IsControlEntry => Kind is EntryKind.Noop or EntryKind.Configuration or EntryKind.SkipEntry;

    /// <inheritdoc />
    public override string ToString() => $"{Index}/{Term} {Kind} ({Data.Bytes.Length} B)";
}
