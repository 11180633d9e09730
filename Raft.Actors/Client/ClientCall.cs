using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Client;

/// <summary>
/// The retry state of one pending request. It decides whether to retry; the client's actor owns it and does the sending.
/// </summary>
/// <param name="number">The request's position in the client's order of arrival.</param>
/// <param name="request">The request.</param>
/// <param name="mode">How the request is queued and sent.</param>
/// <param name="caller">The actor that receives the response; null for the client actor's own requests.</param>
/// <param name="deadline">The time at which the request times out.</param>
internal sealed class ClientCall(long number, IRaftRequest request, SendMode mode, IActorRef? caller, TimeSpan deadline)
{
    private readonly IRaftRequest _request = request;
    private readonly RequestRules _rules = RequestRules.Of(request);
    private RaftFailure? _lastFailure;
    private string? _lastFailureAddress;
    private List<string>? _earlierAddresses;
    private int _attemptsInFlight;
    private int _failures;
    private bool _hasUnknownOutcome;

    public long Number => number;

    public SendMode Mode => mode;

    public IActorRef? Caller => caller;

    public TimeSpan Deadline { get; private set; } = deadline;

    /// <summary>The time limit with which the call started.</summary>
    public TimeSpan Timeout { get; init; }

    /// <inheritdoc cref="ClientRequest.OnOverload"/>
    public OverloadPolicy OnOverload { get; init; }

    /// <summary>The session in which a command is sent, or which a registration or a keep-alive is for.</summary>
    public required ClientSessionState Owner { get; init; }

    /// <summary>Whether the request can safely be sent more than once.</summary>
    public bool IsSafeToResend => mode != SendMode.Sessionless || _rules.IsIdempotent;

    /// <summary>Whether the request is sent to the leader first.</summary>
    public bool IsForLeader => _rules.ServedBy != ServedBy.AnyServer;

    /// <summary>
    /// Whether the request is a read that a server in the client's own process can serve, even as a follower.
    /// </summary>
    public bool IsLocalRead => _request is Read && !IsForLeader;

    /// <summary>Whether the request is a read that a voter in the client's own process serves, or else forwards.</summary>
    public bool IsDefaultRead => _request is Read { Consistency: ReadConsistency.Linearizable };

    /// <summary>Whether a member can get the request served, if the client cannot reach the leader.</summary>
    public bool MayTakeDetour => _rules.Forwarding != ForwardingMode.Never;

    /// <summary>Whether the last attempt went to a follower, with the request to serve or forward it.</summary>
    public bool IsAtStandIn { get; set; }

    /// <summary>The time that the last attempt may need to cross a thin link, behind the client's other commands.</summary>
    public TimeSpan UploadTime { get; set; }

    /// <summary>The size of the command or query if it is raw bytes or already serialized; otherwise 0.</summary>
    public long PayloadBytes => _request is Apply or Read ? _rules.Bytes : 0;

    /// <summary>Whether only a leader can respond successfully, so that a success identifies the leader.</summary>
    public bool ProvesLeader => _rules.ServedBy == ServedBy.Log || _request is VerifyLeader;

    /// <summary>
    /// The poll's number and group identity if the request belongs to a watch or a paged read; otherwise null.
    /// </summary>
    public WatchPoll? Poll { get; init; }

    /// <inheritdoc cref="ClientRequest.Cancellation"/>
    public CancellationToken Cancellation { get; init; }

    public RequestTelemetry? Telemetry { get; init; }

    /// <summary>The failure that has arrived since the last attempt was sent; null if none has.</summary>
    public RaftFailure? AttemptFailure { get; private set; }

    /// <inheritdoc cref="Read.Id"/>
    public long ReadId { get; init; }

    /// <summary>How long the request allows the server to wait before it responds.</summary>
    public TimeSpan ServerWait => _request is ReadChanges read ? read.Wait : TimeSpan.Zero;

    /// <summary>Whether the last attempt has had no response yet.</summary>
    public bool IsAwaitingResponse => Attempts > 0 && !IsBackingOff && !IsQueued;

    /// <summary>When the last attempt was sent.</summary>
    public TimeSpan SentAt { get; private set; }

    /// <summary>Like <see cref="SentAt"/>, but not moved by <see cref="OnStillRunning"/>.</summary>
    public TimeSpan AttemptStartedAt { get; private set; }

    /// <summary>Until when the last attempt counts as running on its server, so that it is not moved to another.</summary>
    public TimeSpan RunningUntil { get; private set; }

    /// <summary>Whether a server has reported that it was still running any of the attempts.</summary>
    public bool WasSeenRunning { get; private set; }

    /// <summary>The reference that receives the servers' responses; null once the call has completed.</summary>
    public ResponseRef? ReplyTo { get; set; }

    /// <summary>The command's session and sequence number; null if it has none yet or needs none.</summary>
    public CommandSession? Session { get; set; }

    /// <summary>The command's position among the session's pending commands; null while it has no sequence number.</summary>
    public LinkedListNode<ClientCall>? Position { get; set; }

    /// <summary>Whether the call is queued and has not been sent yet.</summary>
    public bool IsQueued { get; set; }

    /// <summary>The time of the next retry or timeout; see <see cref="CallSchedule"/>.</summary>
    public TimeSpan DueAt { get; set; }

    /// <summary>The address of the server that received the last attempt.</summary>
    public string Address { get; private set; } = string.Empty;

    /// <summary>The servers that a read was sent to. Each may still run it.</summary>
    public IEnumerable<string> ReadAddresses =>
        (_earlierAddresses ?? []).Union([Address]).Where(static address => address.Length > 0);

    /// <summary>The number of attempts so far.</summary>
    public int Attempts { get; private set; }

    /// <summary>
    /// Whether the call is waiting to be retried at <see cref="DueAt"/>. If false, <see cref="DueAt"/> is the time at which
    /// the current attempt times out.
    /// </summary>
    public bool IsBackingOff { get; private set; }

    /// <summary>Whether the command's retry waits for an earlier command of the session, instead of for a timer.</summary>
    public bool IsParked { get; private set; }

    /// <summary>The failure, if the call waits for a retry because the group does not support its command yet.</summary>
    public CommandNotSupported? Unsupported => IsBackingOff ? _lastFailure as CommandNotSupported : null;

    /// <summary>The failure of the latest attempt that has explained itself; null if there is none.</summary>
    public RaftFailure? LastFailure => _lastFailure;

    /// <summary>The request to send, with the current session numbers.</summary>
    public IRaftRequest Request => Session is null ? _request : (Apply)_request with { Session = Session };

    /// <summary>Whether an attempt may have taken effect, or still may.</summary>
    public bool MayHaveBeenApplied => (_hasUnknownOutcome || _attemptsInFlight > 0) && _rules.Effect != RequestEffect.None;

    /// <summary>
    /// Returns the request of an attempt. The server learns which group is meant, and when its caller stops waiting.
    /// </summary>
    public IRaftRequest CreateAttempt(TimeSpan now, GroupIdentity group)
    {
        var remaining = Deadline > now ? Deadline - now : TimeSpan.Zero;
        return _request switch
        {
            Read read => read with
            {
                Group = group,
                MayBeForwarded = IsAtStandIn,
                Id = ReadId,
                Timeout = read.Timeout <= remaining ? read.Timeout : remaining,
            },
            Apply apply when Session is not null && OnOverload != OverloadPolicy.Overtake =>
                apply with { Group = group, MayBeForwarded = IsAtStandIn, Session = Session, Timeout = remaining },
            GroupBoundRequest bound =>
                (GroupBoundRequest)Request with { Group = group, MayBeForwarded = IsAtStandIn || bound.MayBeForwarded },
            _ => _request,
        };
    }

    /// <summary>Moves the deadline to a whole timeout after a given time, unless it is later already.</summary>
    public void RestartTimeoutAt(TimeSpan start) => Deadline = start + Timeout > Deadline ? start + Timeout : Deadline;

    /// <summary>Records that an attempt was sent to a server.</summary>
    public void OnSent(string address, TimeSpan now)
    {
        if (Attempts > 0 && _request is Read)
        {
            _earlierAddresses = [.. ReadAddresses];
        }

        Address = address;
        SentAt = now;
        AttemptStartedAt = now;
        RunningUntil = default;
        IsBackingOff = false;
        IsParked = false;
        AttemptFailure = null;
        Attempts++;
        _attemptsInFlight++;
    }

    /// <summary>Returns whether the call may be the query that its server has been running for the given time.</summary>
    public bool MayBeRunning(TimeSpan queryDuration, TimeSpan now) =>
        _request is Read && IsAwaitingResponse && (now < RunningUntil || now - SentAt >= queryDuration);

    /// <summary>Records that the server still works on the last attempt, which then counts as just sent.</summary>
    public void OnStillRunning(TimeSpan now, TimeSpan until)
    {
        SentAt = now;
        RunningUntil = until;
        WasSeenRunning = true;
    }

    /// <summary>Records that the next attempt waits for an earlier command.</summary>
    public void Park()
    {
        IsBackingOff = true;
        IsParked = true;
    }

    /// <summary>Records that the next attempt waits for a timer instead.</summary>
    public void Unpark() => IsParked = false;

    /// <summary>Records a failed attempt.</summary>
    /// <returns>The delay before the next attempt, or null if the failure is final.</returns>
    public TimeSpan? OnFailure(RaftFailure failure, RaftClientSettings settings, Random random)
    {
        _attemptsInFlight--;
        AttemptFailure = failure;

        // After the leader's refusal, a retry may try a follower. Its redirect must not hide the reason for that refusal.
        var isRedirectBack = failure is NotLeader { LeaderAddress: { } leader } && leader == _lastFailureAddress;
        if (!isRedirectBack)
        {
            _lastFailure = failure;
            _lastFailureAddress = Address;
        }

        if (!RetryRule.ShouldRetry(failure, IsSafeToResend))
        {
            return null;
        }

        _hasUnknownOutcome |= failure.Outcome == RaftOutcome.Unknown;
        _failures++;
        IsBackingOff = true;
        return failure switch
        {
            NotLeader { LeaderAddress: not null } when _failures % 3 == 1 => TimeSpan.Zero,

            // The retry waits for the earlier command, if the client has not already given up on that.
            CommandOutOfOrder when Position is not null => TimeSpan.Zero,
            Overloaded overloaded => overloaded.RetryAfter * (1 + random.NextDouble()),
            _ => Backoff.Exponential(settings.MinBackoff, settings.MaxBackoff, Math.Max(1, _failures), random),
        };
    }

    /// <summary>
    /// Resets the call after its session has expired and every attempt was rejected. The command was not applied, so it can
    /// start over in a new session.
    /// </summary>
    public void Reset()
    {
        Session = null;
        Attempts = 0;
        IsBackingOff = false;
        IsParked = false;
    }

    /// <summary>Returns what to report after a successful attempt.</summary>
    public object ToFinalResult(object response) => Poll?.Check(response) ?? response;

    /// <summary>
    /// Returns the failure to report after the last attempt. A server reports only on the attempt that it received, so the
    /// outcome becomes unknown if another attempt may have been applied. The exception is a skipped or failed command in a
    /// session, which retains that outcome for all attempts.
    /// </summary>
    public RaftFailure ToFinalFailure(RaftFailure failure) =>
        failure.Outcome == RaftOutcome.NotDone && MayHaveBeenApplied
            && !(failure is CommandSkipped or CommandFailed && Request is Apply { Session: not null })
            ? failure with { Outcome = RaftOutcome.Unknown }
            : failure;

    /// <summary>Creates the failure to report when the deadline has passed.</summary>
    /// <param name="registrationFailure">Why the client has no session; null if it has one, or does not know.</param>
    public DeadlineExceeded CreateDeadlineFailure(RaftFailure? registrationFailure)
    {
        var reason = _lastFailure?.Message ?? DescribeSilence(registrationFailure);
        return new DeadlineExceeded(MayHaveBeenApplied ? RaftOutcome.Unknown : RaftOutcome.NotDone, Attempts, reason);
    }

    private string DescribeSilence(RaftFailure? registrationFailure)
    {
        if (Attempts > 0)
        {
            return RunningUntil > TimeSpan.Zero
                ? "the query was still running or queued; pass a longer timeout, unless 'raftctl status' says that its "
                    + "handler hangs"
                : "no server responded";
        }

        if (mode == SendMode.InSession)
        {
            return registrationFailure is null
                ? "no session was available, or earlier commands of the session were still pending"
                : $"no session was available: {registrationFailure.Message}";
        }

        return "too many earlier requests were in flight";
    }
}

/// <summary>How a request is queued and sent to the group.</summary>
internal enum SendMode
{
    /// <summary>Sent without a session, subject to the limit on requests in flight.</summary>
    Sessionless,

    /// <summary>Sent in the client's session, once the session can retain another result.</summary>
    InSession,

    /// <summary>Sent immediately without a session, ahead of all queued requests.</summary>
    Immediate,
}
