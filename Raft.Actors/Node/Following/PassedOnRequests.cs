using Raft.Actors.Dispatch;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Leading;
using Raft.Actors.Node.State;
using Raft.Actors.Settings;

namespace Raft.Actors.Node.Following;

/// <summary>
/// The requests that this server has passed on to the leader and that are not answered. The answers come through here, because
/// this server hears that the leader is gone and the client does not. A repeatable request is then passed on to the next
/// leader. Of the rest nobody knows whether it was done, and its client is told so at once.
/// </summary>
internal sealed class PassedOnRequests(NodeState state, Outbox outbox)
{
    // So many election timeouts a request waits for a next leader.
    private const int AwaitedElections = 5;

    // By then nobody waits any more: the request or its answer was lost on its way.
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

    /// <summary>How many are not answered.</summary>
    public int Count => _open.Count;

    /// <summary>Handles the leader's answers, and the time to look who waits in vain.</summary>
    /// <returns>False where the message is about something else.</returns>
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

    /// <summary>Passes a request on for its sender, if that is what this server does (<c>raft.apply-on-follower</c>).</summary>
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
            // The leader has no room for more either.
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
        // An earlier copy may be in the log all the same. A client that sent one copy takes SessionExpired for "not done".
        var isOpen = answer is RaftFailure { Outcome: Outcome.NotDone } or SessionExpired && passed.Copies > 1
            && passed.Rules.Effect != Effect.None;
        if (isOpen)
        {
            End(passed, new LeaderGone(passed.Leader, passed.Term));
        }
        else if (Forget(passed))
        {
            // In the leader's name: a client sees by it whom to ask next.
            passed.Client.Tell(answer, outbox.Sender);
        }
    }

    /// <summary>To be called after each message: another server may lead now, or none.</summary>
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

    // A leader that has handed over answers yet what it had committed.
    private void LookSoon()
    {
        if (!_looksSoon && _open.Count > 0)
        {
            _looksSoon = true;
            outbox.Timers.StartSingleTimer(NodeTick.PassedOn, NodeTick.PassedOn, state.Settings.HeartbeatTimeout / 2);
        }
    }

    /// <summary>This server stops. Answers that come soon are still handed on.</summary>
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

        // No next leader speaks to a server that was removed, and that server may never learn why (seed 26122621075).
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

    /// <summary>This server does not hear the answers any more.</summary>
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

/// <summary>A request that was passed on.</summary>
internal sealed class PassedOn(long number, IRaftRequest request, IActorRef client, TimeSpan since)
{
    public long Number => number;

    public IRaftRequest Request => request;

    public RequestRules Rules => RequestRules.Of(request);

    public IActorRef Client => client;

    public TimeSpan Since => since;

    /// <summary>The leader that has it.</summary>
    public ServerId Leader { get; set; }

    /// <summary>The term of that leader.</summary>
    public long Term { get; set; }

    public int Copies { get; set; }

    /// <summary>Where the answer to the last copy comes in.</summary>
    public AnswerRef? Answers { get; set; }
}
