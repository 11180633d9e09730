using MessagePack;

namespace Raft.Messages;

/// <summary>
/// Registers a client session through the log, so that retried commands are applied at most once (dissertation 6.3). The
/// response is <see cref="SessionRegistered"/> or a <see cref="RaftFailure"/>. If the response is lost, the unused session
/// eventually expires.
/// </summary>
public sealed record RegisterSession : GroupBoundRequest
{
    /// <summary>The maximum time to wait for admission to the log; see <see cref="Apply.EnqueueTimeout"/>.</summary>
    [Key(0)] public TimeSpan? EnqueueTimeout { get; init; }
}

/// <summary>
/// Renews a session and releases the results that the client no longer needs. Every command in the session does the same. The
/// response is <see cref="SessionKeptAlive"/> or <see cref="SessionExpired"/>.
/// </summary>
/// <param name="SessionId">The ID of the session.</param>
/// <param name="LowestPendingSequence">
/// The lowest sequence number (at least 1) whose result the client may still request. Commands with a lower number are no
/// longer applied.
/// </param>
public sealed record KeepSessionAlive(long SessionId, long LowestPendingSequence) : GroupBoundRequest;

/// <summary>
/// Closes a session and discards its retained results. The response is <see cref="SessionClosed"/>, even if the session has
/// already ended.
/// </summary>
/// <param name="SessionId">The ID of the session.</param>
public sealed record CloseSession(long SessionId) : GroupBoundRequest;

/// <summary>The response to a successful <see cref="RegisterSession"/>.</summary>
/// <param name="SessionId">The ID of the session. It is never used again, even by a group that replaces this one.</param>
/// <param name="Timeout">The idle time after which the session expires, measured in log time.</param>
/// <param name="MaxResults">
/// The number of results that the session retains (1,024). A command's sequence number must be
/// less than the lowest pending sequence number plus this value.
/// </param>
public sealed record SessionRegistered(long SessionId, TimeSpan Timeout, int MaxResults) : IRaftReply;

/// <summary>The response to a successful <see cref="KeepSessionAlive"/>. The session's idle timeout has been reset.</summary>
/// <param name="SessionId">The ID of the session.</param>
public sealed record SessionKeptAlive(long SessionId) : IRaftReply;

/// <summary>The response to <see cref="CloseSession"/>.</summary>
/// <param name="SessionId">The ID of the closed session.</param>
public sealed record SessionClosed(long SessionId) : IRaftReply;

/// <summary>
/// The failure returned when a session has expired, was closed or never existed. <b>This</b> attempt was not applied and
/// never will be, so a command that was sent only once had no effect. An earlier attempt may have been applied while the
/// session was still active.
/// </summary>
/// <param name="SessionId">The ID of the session.</param>
public sealed record SessionExpired(long SessionId) : RaftFailure(RaftOutcome.Unknown)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message =>
        $"session {SessionId} has expired or was closed; this attempt of the command was not applied, but an earlier one may "
        + "have been";
}

/// <summary>
/// The failure returned when a <c>raft.sessions</c> limit is reached. This attempt of the command was not applied, or the
/// session was not registered.
/// </summary>
/// <param name="Reason">A description of the limit that was reached.</param>
public sealed record SessionLimitReached(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => Reason;
}

/// <summary>
/// The failure returned for a duplicate session command whose result is no longer available. The command was not applied
/// again.
/// </summary>
/// <param name="SessionId">The ID of the session; 0 if the result was dropped on a congested connection.</param>
/// <param name="Sequence">The command's sequence number.</param>
/// <param name="Outcome">
/// Done if the command was applied but its result exceeded <c>raft.sessions.max-result-bytes</c> or was erased. Unknown if
/// the client had already released this sequence number; the command was then applied earlier or never will be.
/// </param>
public sealed record ResultNotRetained(long SessionId, long Sequence, RaftOutcome Outcome) : RaftFailure(Outcome)
{
    internal static readonly ResultNotRetained Dropped = new(0, 0, RaftOutcome.Done);

    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message => (Outcome, SessionId) switch
    {
        (RaftOutcome.Done, 0) => "the command was applied, but its result was dropped, because too many results were waiting to "
            + "be sent; send fewer such commands at once, or read large results with a query",
        (RaftOutcome.Done, _) => $"command {Sequence} of session {SessionId} was applied, but its result was too large to retain "
            + "(raft.sessions.max-result-bytes), or was erased",
        _ => $"command {Sequence} of session {SessionId} is below the client's lowest pending sequence number; it was not "
            + "applied again",
    };
}
