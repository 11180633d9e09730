using Raft.Actors.Dispatch;

namespace Raft.Actors.Client;

/// <summary>
/// One request under way: what was sent, what came back, and whether it is sent again. Its client's actor owns it, and does
/// what it decides.
/// </summary>
/// <param name="number">Counts the client's requests.</param>
/// <param name="request">The request.</param>
/// <param name="way">By which way it goes.</param>
/// <param name="user">The actor that gets the answer; null: the client's actor itself.</param>
/// <param name="deadline">When its time is over.</param>
internal sealed class ClientCall(long number, IRaftRequest request, CallWay way, IActorRef? user, TimeSpan deadline)
{
    private readonly IRaftRequest _request = request;
    private readonly RequestRules _rules = RequestRules.Of(request);
    private RaftFailure? _lastFailure;
    private int _unanswered;
    private int _failures;
    private bool _isOpen;

    public long Number => number;

    public CallWay Way => way;

    public IActorRef? User => user;

    public TimeSpan Deadline => deadline;

    /// <summary>Whether a second copy does no harm.</summary>
    public bool IsRepeatable => way != CallWay.Plain || _rules.IsRepeatable;

    /// <summary>Whether the leader is asked first.</summary>
    public bool IsForLeader => _rules.Answerer != Answerer.AnyServer;

    /// <summary>Whether it is a read that a server of the client's own process can answer, whichever server leads.</summary>
    public bool IsLocalRead => _request is Read && !IsForLeader;

    /// <summary>The size of its command, if that is bytes; otherwise 0.</summary>
    public long CommandBytes => _request is Apply { Command: byte[] or ReadOnlyMemory<byte> } ? _rules.Bytes : 0;

    /// <summary>Whether nobody but a leader does what it asks for.</summary>
    public bool ProvesLeader => _rules.Answerer == Answerer.Log;

    /// <summary>Set if the request belongs to a watch.</summary>
    public WatchPoll? Poll { get; init; }

    /// <summary>How long the request allows the server to wait before it responds.</summary>
    public TimeSpan ServerWait => _request is ReadChanges read ? read.Wait : TimeSpan.Zero;

    /// <summary>Whether the last attempt has had no response yet.</summary>
    public bool IsAwaitingResponse => Sent > 0 && !IsPausing && !IsWaiting;

    /// <summary>When the last attempt was sent.</summary>
    public TimeSpan SentAt { get; private set; }

    /// <summary>Where its answers come in; null once it has its answer.</summary>
    public AnswerRef? Answers { get; set; }

    /// <summary>Its number in the session; null: it has none yet, or needs none.</summary>
    public CommandSession? Session { get; set; }

    /// <summary>Whether it waits for its turn to be sent.</summary>
    public bool IsWaiting { get; set; }

    /// <summary>When something is to be done about it; see <see cref="CallTimes"/>.</summary>
    public TimeSpan DueAt { get; set; }

    /// <summary>The server that was asked last.</summary>
    public string Address { get; private set; } = string.Empty;

    /// <summary>How many copies were sent.</summary>
    public int Sent { get; private set; }

    /// <summary>Whether it is sent again when it is due. Otherwise that is when its server counts as silent.</summary>
    public bool IsPausing { get; private set; }

    /// <summary>The request as it is sent now.</summary>
    public IRaftRequest Request => Session is null ? _request : (Apply)_request with { Session = Session };

    private bool MayBeDone => (_isOpen || _unanswered > 0) && _rules.Effect != Effect.None;

    /// <summary>A copy was sent.</summary>
    public void OnSent(string address, TimeSpan now)
    {
        (Address, SentAt) = (address, now);
        IsPausing = false;
        Sent++;
        _unanswered++;
    }

    /// <summary>A copy was refused, or failed.</summary>
    /// <returns>How long to wait before the next copy; null: this is the answer.</returns>
    public TimeSpan? OnFailure(RaftFailure failure, RaftClientSettings settings, Random random)
    {
        _unanswered--;
        _lastFailure = failure;
        if (!RetryRule.IsWorthARetry(failure, IsRepeatable))
        {
            return null;
        }

        _isOpen |= failure.Outcome == Outcome.Unknown;
        _failures++;
        IsPausing = true;
        return failure switch
        {
            NotLeader { LeaderAddress: not null } when _failures % 3 == 1 => TimeSpan.Zero,
            Overloaded overloaded => overloaded.RetryAfter * (1 + random.NextDouble()),
            _ => Backoff.Exponential(settings.MinBackoff, settings.MaxBackoff, Math.Max(1, _failures), random),
        };
    }

    /// <summary>The only copy there ever was met a session that had ended: it was not applied, and begins anew.</summary>
    public void BeginAnew()
    {
        Session = null;
        (Sent, _unanswered) = (0, 0);
    }

    /// <summary>
    /// The answer after the last copy has failed. A server speaks of the copy that it got, and another one may have been applied.
    /// Only a session knows that a command was skipped with all its copies.
    /// </summary>
    public RaftFailure OnLastFailure(RaftFailure failure) =>
        failure.Outcome == Outcome.NotDone && MayBeDone && !(failure is CommandSkipped && Request is Apply { Session: not null })
            ? failure with { Outcome = Outcome.Unknown }
            : failure;

    /// <summary>The answer when the time is over.</summary>
    public DeadlinePassed OnDeadline()
    {
        var reason = _lastFailure?.Message ?? (Sent > 0 ? "no server answered"
            : way == CallWay.InSession ? "there was no session to send it in, or no room in it"
            : "too many requests were under way before it");
        return new DeadlinePassed(MayBeDone ? Outcome.Unknown : Outcome.NotDone, Sent, reason);
    }
}

/// <summary>By which way a request goes to the group.</summary>
internal enum CallWay
{
    /// <summary>As it is, when not too many are under way.</summary>
    Plain,

    /// <summary>In the client's session, when that has room for another answer.</summary>
    InSession,

    /// <summary>As it is, and before all that waits.</summary>
    AtOnce,
}
