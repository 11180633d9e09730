namespace Raft.Messages;

/// <summary>Transfers leadership to another voter (dissertation 3.10).</summary>
/// <param name="To">
/// The server that should become leader. The default value selects a reachable voter: a healthy one if possible, then by
/// <c>raft.leader-priority</c>, and then the most up-to-date.
/// </param>
/// <remarks>
/// The leader stops accepting commands, brings the target's log up to date and instructs it to start an election immediately.
/// If the target has not become leader within an election timeout, the leader resumes. The leader responds with
/// <see cref="LeadershipTransferred"/> or <see cref="LeadershipTransferFailed"/>.
/// </remarks>
public sealed record TransferLeadership(ServerId To = default) : GroupBoundRequest;

/// <summary>The response to a successful <see cref="TransferLeadership"/>.</summary>
/// <param name="LeaderId">The new leader. It is almost always the requested server.</param>
/// <param name="Term">The new leader's term.</param>
public sealed record LeadershipTransferred(ServerId LeaderId, long Term) : IRaftReply;

/// <summary>The failure returned when a leadership transfer did not complete.</summary>
/// <param name="Reason">The reason for the failure.</param>
/// <param name="Outcome">Unknown if the target was already instructed to start an election, because it may still win.</param>
public sealed record LeadershipTransferFailed(string Reason, RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <inheritdoc />
    public override string Message => $"the leadership transfer failed: {Reason}";
}
