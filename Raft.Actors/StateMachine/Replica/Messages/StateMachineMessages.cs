using Raft.Actors.Storage.Log;

namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>From the node: apply the log up to the commit index, and respond to the listed clients.</summary>
internal sealed record ApplyCommitted(LogView Log, long CommitIndex, ImmutableArray<PendingReply> Replies)
{
    /// <summary>The entries that must be skipped.</summary>
    public ImmutableArray<SkippedEntry> Skips { get; init; } = [];

    /// <summary>The identity of the group that owns the log.</summary>
    public GroupIdentity Group { get; init; }

    /// <summary>This server's journal identity, which identifies it in the result of a consistency check.</summary>
    public JournalIdentity Journal { get; init; }

    /// <summary>The hash that the state must have when it reaches that hash's entry; null if there is none.</summary>
    public RecordedHash? Expected { get; init; }

    /// <summary>Returns whether an entry must be skipped.</summary>
    public bool IsSkipped(LogEntry entry)
    {
        foreach (var skip in Skips)
        {
            if (skip.Index == entry.Index && skip.Term == entry.Term)
            {
                return true;
            }
        }

        return false;
    }
}

/// <summary>A client that is waiting for the result of an entry.</summary>
internal readonly record struct PendingReply(long Index, IActorRef Client)
{
    /// <summary>
    /// The command as the leader decoded it when it checked the entry's bytes; null if no copy was retained. Nothing else
    /// refers to this copy, so the state machine receives it instead of decoding the entry again.
    /// </summary>
    public object? Decoded { get; init; }
}

/// <summary>From the node: run these queries after all previously sent entries have been applied.</summary>
internal sealed record RunQueries(ImmutableArray<ClientQuery> Queries, GroupIdentity Group)
{
    /// <summary>The log, from which a row's history is read; null if the queries are known to be the application's.</summary>
    public LogView? Log { get; init; }
}

/// <summary>From the node: a client's <see cref="OpenExport"/> or <see cref="ReadExport"/>.</summary>
internal sealed record ExportRequested(IRaftRequest Request, IActorRef Client);

/// <summary>From the node: a client's <see cref="CheckRestore"/>, with the node's part of the response.</summary>
internal sealed record RestoreCheckRequested(CheckRestore Request, RestoreRoom Room, IActorRef Client);

/// <summary>From the node: a client's <see cref="PrepareRestore"/>.</summary>
internal sealed record PreparationRequested(long RestoreId, IActorRef Client);

/// <summary>A query and the client that is waiting for its result.</summary>
/// <param name="Query">The query; null to request the revision at which a new watch starts.</param>
/// <param name="Client">The actor that receives the result.</param>
/// <param name="Since">When the read arrived at the node.</param>
/// <param name="Deadline">When the read fails unless it has started.</param>
/// <param name="Staleness">The upper bound on the result's age that is reported to the client.</param>
internal readonly record struct ClientQuery(
    object? Query, IActorRef Client, TimeSpan Since, TimeSpan Deadline, TimeSpan? Staleness = null)
{
    /// <inheritdoc cref="PendingRead.Origin"/>
    public Read? Origin { get; init; }

    public static ClientQuery Of(PendingRead read, TimeSpan? staleness = null) =>
        new(read.Query, read.Client, read.Since, read.Deadline, staleness) { Origin = read.Origin };
}

/// <summary>To the node: the state machine has applied all entries up to an index.</summary>
/// <param name="Index">The index of the last applied entry.</param>
/// <param name="Restore">The manual snapshot restore in progress at that index; null if there is none.</param>
internal sealed record AppliedUpTo(long Index, RestoreStatus? Restore)
{
    /// <summary>The size of the state, which its snapshot does not exceed; null if the state machine does not know it.</summary>
    public long? StateBytes { get; init; }

    /// <summary>The total time that the state machine has spent applying commands since it was created.</summary>
    public TimeSpan ApplyTime { get; init; }

    /// <summary>The <see cref="Command.LogTime"/> of the last applied entry.</summary>
    public long LogTime { get; init; }

    /// <summary>Whether a state is arriving through the log, as the upload of a restore.</summary>
    public bool IsStaging { get; init; }
}

/// <summary>To the state machine actor: this server leads a term, or no longer leads if the term is null.</summary>
internal sealed record LeadershipChanged(long? Term, bool IsTransfer = false) : Akka.Event.IDeadLetterSuppression;

/// <summary>
/// To the node: the version that the state machine supports. Sent at startup if it is above 0, and on request.
/// </summary>
internal sealed record VersionSupported(int Version);

/// <summary>To the node: the state machine's rule for the disk reserve. Sent at startup if it has one.</summary>
internal sealed record DiskReserveRuleFound(IDiskReserveRule Rule);

/// <summary>To the state machine: return the space of deleted data in the on-disk state to the file system.</summary>
internal sealed record ReleaseSpace
{
    public static ReleaseSpace Instance { get; } = new();
}

/// <summary>From the node: report the version that the state machine supports.</summary>
internal sealed record GetSupportedVersion
{
    public static readonly GetSupportedVersion Instance = new();
}

/// <summary>To the node: the state machine threw an exception, and its state can no longer be trusted.</summary>
internal sealed record StateMachineFault(long Index, long Term, long LastIndex, Exception Cause)
{
    /// <summary>
    /// Describes the failed entry or range for operators, who need its index and term for <see cref="SkipEntry"/>.
    /// </summary>
    public string Location => Index == LastIndex ? $"entry {Index} of term {Term}" : $"one of the entries {Index} to {LastIndex}";

    /// <summary>
    /// Whether this server failed to decode the command, in which case the state machine never received it.
    /// </summary>
    public bool IsUnreadable => Cause is PayloadException;

    public bool IsReplayMismatch => Cause is ReplayMismatchException or ReplayFormatException;

    /// <summary>Whether the replay check has not passed. No entry is to blame then, so none may be skipped.</summary>
    public bool IsOfReplayCheck => IsReplayMismatch || Cause is ReplayUncheckedException;

    public string Description => this switch
    {
        { IsOfReplayCheck: true } => Cause.Message,
        { IsUnreadable: true } => $"the command of {Location} cannot be decoded: {Cause.Message}",
        _ => $"the state machine threw at {Location}: {Cause.Message}",
    };

    public string Remedy => this switch
    {
        { Cause: ReplayFormatException } => "Start this server with the previous build. Then stop it gracefully and deploy "
            + "again, or change the format with a version (docs/operations/state-faults.md, Replay differs)",
        { IsReplayMismatch: true } =>
            "Start this server with the previous build and settings (docs/operations/state-faults.md, Replay differs)",
        { IsOfReplayCheck: true } =>
            "Fix the cause, or start this server with the previous build (docs/operations/state-faults.md, Replay differs)",
        _ when Cause.GetBaseException() is OutOfMemoryException =>
            "Give this server more memory, and restart it (docs/operations/troubleshooting.md, Too little memory)",
        { IsUnreadable: true } => "Start this server with the previous release, or with one that can read the entry "
            + "(docs/guide/serialization.md, Evolving commands and state)",
        _ => "Fix the state machine, which must return a refusal as a result, or skip the entry "
            + "(docs/operations/state-faults.md, Poison command)",
    };

    public FailedEntries Entries => new(Index, LastIndex, 1);

    public StateMachineFailure AsFailure => new(Index, Term, Cause.Message);
}

/// <summary>
/// A range of log entries that contains the entry at which the state machine threw. If the state machine implements
/// ApplyBatch, the exact entry is unknown.
/// </summary>
/// <param name="First">The first index of the range.</param>
/// <param name="Last">The last index of the range.</param>
/// <param name="Occurrences">
/// The number of consecutive runs of the node in which the state machine failed in this range.
/// </param>
internal sealed record FailedEntries(long First, long Last, int Occurrences)
{
    /// <summary>Returns whether a later fault lies within this range, and so may be the same fault.</summary>
    public bool Contains(StateMachineFault fault) => fault.Index >= First && fault.LastIndex <= Last;
}

/// <summary>
/// From the node: take a step in erasing deleted data from the state and the quarantine, and report to the client what is
/// pending. When nothing is, the node gets <see cref="StateErased"/>.
/// </summary>
internal sealed record EraseState(long Index, IActorRef Client);

/// <summary>To the node: the state no longer holds anything that was deleted up to an index.</summary>
internal sealed record StateErased(long Index);

/// <summary>To the node: the trials of its snapshots have begun to fail, or pass again if there is no problem.</summary>
internal sealed record SnapshotTried(string? Problem) : Akka.Event.IDeadLetterSuppression;

/// <summary>To the node: the snapshot was loaded, and the state now has this progress.</summary>
internal sealed record StateLoaded(StoredSnapshot Snapshot, AppliedUpTo Progress);
