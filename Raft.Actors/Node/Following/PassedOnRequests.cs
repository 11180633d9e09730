using Raft.Actors.Dispatch;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Leading;
using Raft.Actors.Node.State;
using Raft.Actors.Settings;

namespace Raft.Actors.Node.Following;

/// <summary>
/// Forwards requests to the leader and tracks them until they have a response. Responses are routed back through this server
/// because it, unlike the client, notices when the leader is gone. An idempotent request is then forwarded to the next
/// leader. Any other request fails promptly with an unknown outcome.
/// </summary>
internal sealed class PassedOnRequests(NodeState state, Outbox outbox)
{
    // The number of election timeouts that a request waits for a new leader.
    private const int AwaitedElections = 5;

    // After this long no client is still waiting: the request or its response was lost.
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly SortedDictionary<long, PassedOn> _open = [];
    private long _lastNumber;
    private long _bytes;
    private (long Term, bool IsLed) _seen;

    // When a leader was last known.
    private TimeSpan _ledUntil;
    private bool _looksSoon;
    private bool _isStopping;

    /// <summary>The number of forwarded requests without a response.</summary>
    public int Count => _open.Count;

    /// <summary>Handles the leader's responses and the expiry timer.</summary>
    /// <returns>False for any other message.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case Answered { Question: PassedOn passed } answered:
                OnAnswered(passed, answered.Answer);
                return true;
            case NodeTick.PassedOn:
                OnTick();
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Forwards a request to the leader if <c>raft.apply-on-follower</c> allows it. Returns whether the request was handled.
    /// </summary>
    public bool TryPassOn(IRaftRequest request)
    {
        if (state.Settings.ApplyOnFollower != ApplyOnFollower.Forward || state.KnownLeader is not { } leader)
        {
            return false;
        }

        switch (RequestRules.Of(request).Passing)
        {
            case Passing.Watched:
                PassOn(request, leader);
                return true;
            case Passing.Unwatched:
                outbox.Resolve(leader).Tell(new ForwardedRequest(state.HeaderTo(leader.Id), request), outbox.Sender);
                return true;
            default:
                return false;
        }
    }

    private void PassOn(IRaftRequest request, Server leader)
    {
        var size = RequestRules.Of(request).Size;
        var limits = state.Settings.Intake;
        if (_open.Count >= limits.MaxCommandsInFlight || (_open.Count > 0 && _bytes + size > limits.MaxBytesInFlight))
        {
            // The leader would be at its in-flight limit too.
            outbox.Reply(new Overloaded(_open.Count, RetryAfter));
            return;
        }

        if (_open.Count == 0)
        {
            (_seen, _looksSoon) = ((state.Term, true), false);
            outbox.Timers.StartSingleTimer(NodeTick.PassedOn, NodeTick.PassedOn, LookEvery);
        }

        var passed = new PassedOn(++_lastNumber, request, outbox.Sender, state.Now);
        _open.Add(passed.Number, passed);
        _bytes += size;
        Send(passed, leader);
    }

    private void OnAnswered(PassedOn passed, object answer)
    {
        // An earlier attempt may still be in the log. A client that sent the request only once would take SessionExpired to
        // mean "not applied".
        var isOpen = answer is RaftFailure { Outcome: Outcome.NotDone } or SessionExpired && passed.Copies > 1
            && passed.Rules.Effect != Effect.None;
        if (isOpen)
        {
            End(passed, new LeaderGone(passed.Leader, passed.Term));
        }
        else if (Forget(passed))
        {
            // Keep the leader as the sender, so that the client learns where to send its next request.
            passed.Client.Tell(answer, outbox.Sender);
        }
    }

    /// <summary>Resends idempotent requests if the leader has changed. Called after each message.</summary>
    public void FollowLeader()
    {
        if (_open.Count == 0 || _seen == (state.Term, !state.Leader.Id.IsNone))
        {
            return;
        }

        (_seen, _ledUntil) = ((state.Term, !state.Leader.Id.IsNone), _seen.IsLed ? state.Now : _ledUntil);
        if (state.KnownLeader is { } leader)
        {
            foreach (var passed in _open.Values)
            {
                if (passed.Term != state.Term && passed.Rules.IsRepeatable)
                {
                    Send(passed, leader);
                }
            }
        }

        LookSoon();
    }

    // Allow a short grace period: a leader that has transferred leadership still responds to the commands it committed.
    private void LookSoon()
    {
        if (!_looksSoon && _open.Count > 0)
        {
            _looksSoon = true;
            outbox.Timers.StartSingleTimer(NodeTick.PassedOn, NodeTick.PassedOn, state.Settings.HeartbeatTimeout / 2);
        }
    }

    /// <summary>Begins shutdown. Responses that arrive within a short grace period are still relayed.</summary>
    public void Stop()
    {
        _isStopping = true;
        LookSoon();
    }

    private void OnTick()
    {
        if (_isStopping)
        {
            EndAll();
            return;
        }

        _looksSoon = false;

        // A new leader never contacts a removed server, which may never learn of its removal (seed 26122621075).
        var patience = state.Leader.Id.IsNone
            ? _ledUntil + (AwaitedElections * state.Settings.ElectionTimeout) - state.Now
            : LookEvery;
        var isLeftAlone = state.Leader.Id.IsNone && (patience <= TimeSpan.Zero || !state.Configuration.Contains(state.Self));
        foreach (var passed in _open.Values.ToArray())
        {
            var isLeaderGone = state.Leader.Id.IsNone || state.Term != passed.Term;
            if (isLeftAlone || state.Now - passed.Since > Longest || (isLeaderGone && !passed.Rules.IsRepeatable))
            {
                End(passed, new LeaderGone(passed.Leader, passed.Term));
            }
        }

        if (_open.Count > 0)
        {
            outbox.Timers.StartSingleTimer(NodeTick.PassedOn, NodeTick.PassedOn, patience);
        }
    }

    /// <summary>
    /// Fails all pending requests with an unknown outcome, because this server can no longer receive their responses.
    /// </summary>
    public void EndAll()
    {
        foreach (var passed in _open.Values.ToArray())
        {
            End(passed, new LeaderGone(passed.Leader, passed.Term));
        }
    }

    private void Send(PassedOn passed, Server leader)
    {
        passed.Answers?.Close();
        var client = AnswerRef.NameClient(outbox.Self, ProposalSender.NameOf(passed.Client));
        passed.Answers = new AnswerRef(outbox.Self, passed, client);
        (passed.Leader, passed.Term) = (leader.Id, state.Term);
        passed.Copies++;
        if (leader.Id == state.Self)
        {
            outbox.Self.Tell(passed.Request, passed.Answers);
        }
        else
        {
            outbox.Resolve(leader).Tell(new ForwardedRequest(state.HeaderTo(leader.Id), passed.Request), passed.Answers);
        }
    }

    private void End(PassedOn passed, LeaderGone answer)
    {
        if (Forget(passed))
        {
            outbox.Tell(passed.Client, answer);
        }
    }

    private bool Forget(PassedOn passed)
    {
        if (!_open.Remove(passed.Number))
        {
            return false;
        }

        _bytes -= passed.Rules.Size;
        passed.Answers!.Close();
        return true;
    }
}

/// <summary>A forwarded request that is waiting for its response.</summary>
internal sealed class PassedOn(long number, IRaftRequest request, IActorRef client, TimeSpan since)
{
    public long Number => number;

    public IRaftRequest Request => request;

    public RequestRules Rules => RequestRules.Of(request);

    public IActorRef Client => client;

    public TimeSpan Since => since;

    /// <summary>The leader to which the request was last sent.</summary>
    public ServerId Leader { get; set; }

    /// <summary>The term of that leader.</summary>
    public long Term { get; set; }

    public int Copies { get; set; }

    /// <summary>The reference that receives the response to the latest attempt.</summary>
    public AnswerRef? Answers { get; set; }
}
