using MessagePack;

namespace Raft.Messages;

/// <summary>The node is not the leader. The request was not applied.</summary>
/// <param name="LeaderId">The leader's id; none if no leader is known.</param>
/// <param name="LeaderAddress">
/// The address that the leader's messages come from, which may be newer than the one in the configuration; null if unknown.
/// </param>
public sealed record NotLeader(ServerId LeaderId, string? LeaderAddress) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message
    {
        get
        {
            if (LeaderId.IsNone)
            {
                return "this node is not the leader, and no leader is known; try again after an election";
            }

            if (string.IsNullOrEmpty(LeaderAddress))
            {
                return $"this node is not the leader; the leader is {LeaderId}, but its address is not known yet: try again in "
                    + "a moment";
            }

            return $"this node is not the leader; send the request to {LeaderId} at {LeaderAddress}";
        }
    }
}

/// <summary>
/// The command's enqueue timeout expired while the leader was at its in-flight limit. The command was not applied.
/// </summary>
/// <param name="Waited">How long the command waited.</param>
public sealed record EnqueueTimedOut(TimeSpan Waited) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message =>
        $"the command was not accepted within {Waited.TotalMilliseconds:0} ms because the leader stayed at its in-flight "
        + "limit; send fewer commands at once or raise the enqueue timeout";
}

/// <summary>
/// Admission control rejected the request, because too many are in flight, it could not be served within its timeout, or the
/// leader's log is full. It was not applied.
/// </summary>
/// <param name="InFlight">The number of commands in flight or, for a read, the number of waiting reads.</param>
/// <param name="RetryAfter">The suggested delay before a retry.</param>
public sealed record Overloaded([Signed] int InFlight, TimeSpan RetryAfter) : RaftFailure(RaftOutcome.NotDone)
{
    /// <summary>The cause, if it is not the number of requests; otherwise null.</summary>
    [Key(4)] public string? Reason { get; init; }

    [Key(5)] internal OverloadCause Cause { get; init; }

    /// <summary>The time that the state machine needs for each command; zero if it is unknown, or not the cause.</summary>
    [Key(6)] internal TimeSpan ServiceTime { get; init; }

    /// <inheritdoc />
    public override string Message => (Reason ?? $"the server is overloaded ({InFlight} requests in flight)")
        + $"; try again in {RetryAfter.TotalMilliseconds:0} ms";
}

/// <summary>The limit for which a request was refused as <see cref="Overloaded"/>.</summary>
internal enum OverloadCause : byte
{
    /// <summary>A limit on the number or size of requests.</summary>
    Limit = 0,

    /// <summary>The time that the state machine needs for the earlier commands.</summary>
    StateMachine = 1,

    /// <summary>The time that a majority needs to store the earlier commands.</summary>
    Commit = 2,
}

/// <summary>
/// A command, a query or a result is too large. If it is a command's result, the command was applied, and the outcome is
/// <see cref="RaftOutcome.Done"/>.
/// </summary>
/// <param name="Size">The encoded size in bytes, including a command's extensions.</param>
/// <param name="Limit">
/// The limit in bytes: <c>raft.admission.max-command-bytes</c> or <c>max-response-bytes</c>, or what fits into a frame.
/// </param>
public sealed record TooLarge([Signed] long Size, [Signed] long Limit) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message => IsResult
        ? $"{(Outcome == RaftOutcome.Done ? "the command was applied, but its" : "the")} result has {Size} bytes, and the limit "
            + $"is {Limit} (raft.admission.max-response-bytes, or the frame size); read it in pages, or raise the limit and "
            + "Akka.Remote's maximum-frame-size in every process"
        : $"the request has {Size} bytes, but the limit is {Limit} (raft.admission.max-command-bytes, or the frame size); "
            + "split it, or raise the limit and Akka.Remote's maximum-frame-size on every node";

    /// <summary>Whether the result is too large, and not the request.</summary>
    [Key(4)] public bool IsResult { get; init; }

    /// <summary>Sends the outcome, which for this failure does not follow from the constructor's arguments.</summary>
    [Key(5)] internal RaftOutcome SentOutcome { get => Outcome; init => Outcome = value; }
}

/// <summary>
/// A command of a <c>TypedStateMachine</c> was rolled back: its handler threw or timed out, a value could not be
/// stored, or its transaction was too large. Nothing was changed, and the group goes on. The leader's log has the stack trace.
/// </summary>
/// <param name="ExceptionType">The full name of the exception's type, such as <c>System.ArgumentException</c>.</param>
/// <param name="Reason">The exception's message, cut at 1,000 characters.</param>
public sealed record CommandFailed(string ExceptionType, string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <summary>Always true: a retry in the same session gets the same failure.</summary>
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message => $"the command failed with {ExceptionType}, and changed nothing: {Reason}";

    /// <summary>The exception's base types and properties, as JSON; null if it has none of its own.</summary>
    [Key(4)] internal string? Details { get; init; }

    /// <summary>The size that a session counts for retaining this failure.</summary>
    internal int Size => Reason.Length + (Details?.Length ?? 0);
}

/// <summary>A command's <see cref="Apply.IdempotencyKey"/> is in use, but the first result cannot be returned.</summary>
/// <param name="Reason">The cause and the remedy.</param>
/// <param name="Outcome">
/// Not done if the key belongs to another command. Unknown if it belongs to this one, whose result a release has since changed.
/// </param>
public sealed record IdempotencyConflict(string Reason, RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message => Reason;
}

/// <summary>
/// A write to tables, to a replicated dictionary or to the keys of Raft.Host would have increased the usage beyond the quota.
/// Nothing was changed.
/// </summary>
/// <param name="UsedBytes">The usage before the write, in bytes.</param>
/// <param name="AddedBytes">The bytes by which the write would have increased the usage.</param>
/// <param name="QuotaBytes">The quota, in bytes.</param>
public sealed record QuotaExceeded([Signed] long UsedBytes, [Signed] long AddedBytes, [Signed] long QuotaBytes)
    : RaftFailure(RaftOutcome.NotDone)
{
    /// <summary>Always true: the write fails until data is removed or the quota is raised.</summary>
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message =>
        $"the write needs {AddedBytes} more bytes, but {UsedBytes} bytes of the quota of {QuotaBytes} are in use; remove keys, "
        + "or raise the quota if every server has the memory (raft.transactions.quota for tables; otherwise "
        + "'raftctl kv quota --set' or SetQuotaAsync)";
}

/// <summary>
/// The leader refused a command, because fewer than a majority of the voters respond and have disk space beyond their reserve.
/// The command was not applied. Reads, and commands that remove data, still work.
/// </summary>
/// <param name="Server">One of the servers whose disk is down to its reserve.</param>
/// <param name="FreeBytes">That server's free disk space, in bytes.</param>
/// <param name="ReserveBytes">
/// The space that it keeps free, in bytes: <c>raft.admission.disk-reserve</c> plus the room for its next snapshot.
/// </param>
public sealed record DiskFull(ServerId Server, long FreeBytes, long ReserveBytes) : RaftFailure(RaftOutcome.NotDone)
{
    /// <summary>Always true: the command fails until data is deleted or the disks are enlarged.</summary>
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message =>
        $"the disk of server {Server} is nearly full: {FreeBytes} bytes are free, and {ReserveBytes} are reserved for deletions "
        + "and snapshots (raft.admission.disk-reserve); delete data or enlarge the disk, and writing resumes by itself";
}

/// <summary>
/// The leader refused a command, because it sends a type of message of which the outbox is full. The command was not
/// applied. Reads and other commands still work.
/// </summary>
/// <param name="Messages">The number of undelivered messages of that type.</param>
/// <param name="Bytes">Their size, in bytes.</param>
public sealed record OutboxFull(long Messages, long Bytes) : RaftFailure(RaftOutcome.NotDone)
{
    /// <summary>Always true: the command fails until messages are delivered or dropped.</summary>
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message =>
        $"the outbox is full, with {Messages} undelivered messages of {Bytes} bytes (raft.outbox.max-bytes, or their share "
        + "of the memory); fix the handler that the health check 'outbox' reports, and writing resumes by itself";
}

/// <summary>
/// The request is invalid, for example because its payload is null, malformed or of an unlisted type. It was not applied.
/// </summary>
/// <param name="Reason">A description of the problem.</param>
public sealed record InvalidRequest(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message => Reason;
}

/// <summary>
/// The node lost leadership before the command was committed or the read was confirmed. A command's outcome is unknown,
/// because the next leader may still commit it.
/// </summary>
/// <param name="Index">The command's log index; 0 for a read, which is safe to retry.</param>
/// <param name="Term">The term in which leadership was lost.</param>
public sealed record LeadershipLost(long Index, long Term) : RaftFailure(Index == 0 ? RaftOutcome.NotDone : RaftOutcome.Unknown)
{
    /// <inheritdoc />
    public override string Message => Index == 0
        ? $"leadership of term {Term} was lost before the read was confirmed; retry on the new leader"
        : $"leadership of term {Term} was lost before entry {Index} was committed; the next leader may still commit it";
}

/// <summary>
/// A server forwarded the request to the leader, but lost that leader before it responded. The outcome is unknown.
/// </summary>
/// <param name="Leader">The leader to which the request was forwarded.</param>
/// <param name="Term">That leader's term.</param>
public sealed record LeaderGone(ServerId Leader, long Term) : RaftFailure(RaftOutcome.Unknown)
{
    /// <inheritdoc />
    public override string Message =>
        $"the request was forwarded to leader {Leader} of term {Term}, which was lost before it responded; the request may "
            + "have been applied";
}

/// <summary>
/// The leader accepts no new work while it transfers leadership (dissertation 3.10). The request was not applied.
/// </summary>
public sealed record LeadershipTransferInProgress() : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => "leadership is being transferred; try again in a moment";
}

/// <summary>
/// The configuration change was refused, because it would violate a membership rule. The change has not taken effect and never
/// will.
/// </summary>
/// <param name="Reason">The violated rule or unmet condition.</param>
public sealed record ConfigurationRefused(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => $"the configuration was not changed: {Reason}";
}

/// <summary>The node's journal failed, rejected a write or stalled.</summary>
/// <param name="Reason">The journal's error.</param>
/// <param name="Outcome">Unknown for a command that was already in the log; otherwise not done.</param>
public sealed record StorageFailed(string Reason, RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <inheritdoc />
    public override string Message => $"the node's journal failed: {Reason}";
}

/// <summary>A query threw an exception, or a low-level state machine threw on a committed command.</summary>
/// <param name="Index">The command's log index; 0 for a query.</param>
/// <param name="Reason">The error message.</param>
/// <param name="Outcome">Unknown for a command; not done for a query.</param>
public sealed record StateMachineFailed(long Index, string Reason, RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <summary>The full name of the type of the exception that a query threw; otherwise null.</summary>
    [Key(4)] public string? ExceptionType { get; init; }

    /// <summary>The exception's base types and properties, as JSON; null if it has none of its own.</summary>
    [Key(5)] internal string? Details { get; init; }

    /// <summary>True for a query: the state machine rejected that query and keeps running.</summary>
    public override bool IsPermanent => Index == 0;

    /// <inheritdoc />
    public override string Message => Index == 0
        ? $"the state machine refused the query: {Reason}"
        : $"the state machine failed before it returned a result for entry {Index}: {Reason}";
}

/// <summary>The node is shutting down or has stopped.</summary>
/// <param name="Outcome">Unknown for a command that was already in the log; otherwise not done.</param>
public sealed record ShuttingDown(RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <inheritdoc />
    public override string Message => "the node is shutting down; send the request to another node";
}

/// <summary>
/// The node cannot serve the request at the moment, for example because it is restarting after a failure or replaying its
/// journal. The request was not applied.
/// </summary>
/// <param name="Reason">A description of the cause.</param>
public sealed record Unavailable(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <summary>
    /// Whether the node will stay down until its process is restarted. This property is not sent over the network.
    /// </summary>
    [IgnoreMember] public bool OnlyRestartHelps { get; init; }

    /// <inheritdoc />
    public override string Message => $"the node is unavailable ({Reason}); try again or send the request to another node";
}

/// <summary>
/// The command needs a type, a command version or a level that the group does not have yet, as during a rolling upgrade. It was
/// not applied. <see cref="RaftClient"/> retries it only while no later command waits for it.
/// </summary>
/// <param name="Reason">What is lacking, and the remedy.</param>
public sealed record CommandNotSupported(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <summary>True if the group lacks the command's level, which only an operator can change.</summary>
    public override bool IsPermanent => LacksLevel;

    [Key(4)] internal bool LacksLevel { get; init; }

    /// <inheritdoc />
    public override string Message => Reason;
}

/// <summary>
/// The command was not applied, because that would have changed the order of its sender's commands. If it is sent again as a
/// new command, it follows those that were sent in the meantime.
/// </summary>
/// <param name="Reason">The command that it would have overtaken, or that has overtaken it.</param>
public sealed record CommandOutOfOrder(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => $"the command was refused to keep its sender's commands in order: {Reason}";
}

/// <summary>
/// The client's deadline passed before the group responded. A node produces this failure only for an
/// <see cref="AddVoter"/> whose server is still catching up.
/// </summary>
/// <param name="Outcome">Not done if every attempt was rejected or none was sent; otherwise unknown.</param>
/// <param name="Attempts">The number of times the request was sent.</param>
/// <param name="Reason">A description of the last response received.</param>
public sealed record DeadlineExceeded(RaftOutcome Outcome, int Attempts, string Reason) : RaftFailure(Outcome)
{
    /// <inheritdoc />
    public override string Message => $"the deadline was exceeded after {Attempts} attempts: {Reason}";
}

/// <summary>
/// The client has stopped, for example with its actor system, and sends no more requests. This failure is produced by the
/// client, never by a node.
/// </summary>
/// <param name="Outcome">Unknown for a command that the client had already accepted.</param>
public sealed record ClientStopped(RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message => "the client or its actor system has stopped; use a running client";
}

/// <summary>
/// The result does not have the type that the caller of a typed client expected. This failure is produced by the client,
/// never by a node.
/// </summary>
/// <param name="Expected">The name of the expected type.</param>
/// <param name="Actual">The name of the result's type; null if the result was null.</param>
/// <param name="Outcome">Done for a command, which was applied; not done for a query.</param>
public sealed record WrongResultType(string Expected, string? Actual, RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message =>
        $"the result is {(Actual is null ? "null" : $"a {Actual}")}, but the caller expects a {Expected}"
        + (Outcome == RaftOutcome.Done ? "; the command was applied" : string.Empty);
}

/// <summary>
/// The failure returned when a read did not start within its timeout. It waited for other queries or commands, or for the
/// confirmation of a quorum (dissertation 6.4). It is safe to retry.
/// </summary>
/// <param name="Waited">How long the read waited.</param>
public sealed record ReadTimedOut(TimeSpan Waited) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message =>
        $"the read did not end within {Waited.TotalMilliseconds:0} ms: the server is busy with slow queries or commands, or "
        + "is cut off from the group; retry, or use another server";
}

/// <summary>The failure returned when a node cannot serve a read within the requested staleness bound.</summary>
/// <param name="Staleness">
/// The maximum age of the node's state; <see langword="null"/> if the node has never been able to determine it.
/// </param>
/// <param name="MaxStaleness">The requested bound.</param>
public sealed record TooStale(TimeSpan? Staleness, TimeSpan MaxStaleness) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => Staleness is { } staleness
        ? $"the node may be {staleness.TotalMilliseconds:0} ms behind, but the maximum staleness is "
            + $"{MaxStaleness.TotalMilliseconds:0} ms; use another server, or allow more staleness"
        : $"the node's staleness is unknown, and the maximum staleness is {MaxStaleness.TotalMilliseconds:0} ms; use another "
            + "server";
}

/// <summary>
/// The failure returned when the requested changes are no longer available, because they were compacted into a snapshot or
/// exceed the server's change history. Another server may still have them.
/// </summary>
/// <param name="CompactedIndex">
/// The highest index whose changes this server no longer has. Read the current state, then resume watching after the revision
/// that the read returns.
/// </param>
public sealed record ChangesCompacted(long CompactedIndex) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message =>
        $"changes up to index {CompactedIndex} have been compacted; read the current state, "
            + "then watch from the revision after that read";
}
