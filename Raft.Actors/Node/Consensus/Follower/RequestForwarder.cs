using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>
/// Forwards requests to the leader and tracks them until they have a response. Responses are routed back through this server
/// because it, unlike the client, notices when the leader is gone. An idempotent request is then forwarded to the next
/// leader. Any other request fails promptly with an unknown outcome.
/// </summary>
internal sealed class RequestForwarder(NodeState state, NodeOutput output)
{
    // The number of election timeouts that a request waits for a new leader.
    private const int MaxElectionTimeouts = 5;

    // A forwarded request fails after this long. By then no client is still waiting, and the request or its response was
    // lost.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly SortedDictionary<long, PendingForward> _pending = [];

    // The ids of the pending reads that their callers may yet cancel.
    private readonly HashSet<long> _cancellable = [];
    private long? _incarnation;
    private long _lastNumber;
    private long _bytes;
    private (long Term, bool IsLed) _lastObserved;

    // The last time at which this server knew a leader.
    private TimeSpan _leaderKnownUntil;
    private bool _isEarlyCheckScheduled;
    private bool _isStopping;

    /// <summary>The number of forwarded requests without a response.</summary>
    public int Count => _pending.Count;

    /// <summary>Returns whether <c>raft.apply-on-follower</c> or the request itself allows forwarding.</summary>
    private bool MayForward(IRaftRequest request) =>
        state.Settings.ApplyOnFollower == ApplyOnFollower.Forward || request is GroupBoundRequest { MayBeForwarded: true };

    /// <summary>Forwards the current request to the leader if that is allowed. Returns whether it was handled.</summary>
    public bool TryForward(IRaftRequest request)
    {
        if (!MayForward(request) || state.KnownLeader is not { } leader)
        {
            return false;
        }

        switch (RequestRules.Of(request).Forwarding)
        {
            case ForwardingMode.Tracked:
                Forward(request, output.Sender, state.Now, leader);
                return true;
            case ForwardingMode.Untracked:
                output.Resolve(leader).Tell(new ForwardedRequest(state.HeaderTo(leader.Id), request), output.Sender);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Forwards a request that arrived at a given time, and tracks it.</summary>
    public void Forward(IRaftRequest request, IActorRef client, TimeSpan since, Server leader)
    {
        var size = RequestRules.Of(request).Size;
        var limits = state.Settings.Admission;
        if (_pending.Count >= limits.MaxCommandsInFlight || (_pending.Count > 0 && _bytes + size > limits.MaxBytesInFlight))
        {
            // Reject the request here, because the leader would be at its in-flight limit too.
            output.Tell(client, new Overloaded(_pending.Count, RetryAfter));
            return;
        }

        if (_pending.Count == 0)
        {
            _lastObserved = (state.Term, true);
            _isEarlyCheckScheduled = false;
            output.Timers.StartSingleTimer(NodeTick.Forwarding, NodeTick.Forwarding, CheckInterval);
        }

        var pending = new PendingForward(++_lastNumber, request, client, since);
        _pending.Add(pending.Number, pending);
        _bytes += size;
        if (request is Read { Id: > 0 } read)
        {
            _cancellable.Add(read.Id);
        }

        Send(pending, leader);
    }

    /// <summary>Ends a forwarded read at the leader, which its client may be unable to reach.</summary>
    public void Cancel(long readId)
    {
        if (_cancellable.Remove(readId) && state.KnownLeader is { } leader && leader.Id != state.Self)
        {
            output.Tell(output.Resolve(leader), new CancelRead(readId));
        }
    }

    public void OnResponse(PendingForward pending, object response)
    {
        // After a resend, a rejection covers only the latest attempt; an earlier one may still be in the log. A client that
        // sent the request only once would take the rejection, even SessionExpired, to mean "not applied".
        var isOutcomeUnknown = response is RaftFailure { Outcome: RaftOutcome.NotDone } or SessionExpired && pending.Attempts > 1
            && pending.Rules.Effect != RequestEffect.None;
        if (isOutcomeUnknown)
        {
            Fail(pending, new LeaderGone(pending.Leader, pending.Term));
        }
        else if (Remove(pending))
        {
            // Keep the leader as the sender, so that the client learns where to send its next request.
            pending.Client.Tell(response, output.Sender);
        }
    }

    /// <summary>Resends idempotent requests if the leader has changed. Called after each message.</summary>
    public void ResendIfLeaderChanged()
    {
        if (_pending.Count == 0 || _lastObserved == (state.Term, !state.Leader.Id.IsNone))
        {
            return;
        }

        if (_lastObserved.IsLed)
        {
            _leaderKnownUntil = state.Now;
        }

        _lastObserved = (state.Term, !state.Leader.Id.IsNone);
        if (state.KnownLeader is { } leader)
        {
            foreach (var pending in _pending.Values)
            {
                if (pending.Term != state.Term && MayResend(pending))
                {
                    Send(pending, leader);
                }
            }
        }

        ScheduleEarlyCheck();
    }

    // A read that has waited this long may be the query that made the leader give up, and would block the next one too.
    private bool MayResend(PendingForward pending) =>
        pending.Rules.IsIdempotent && !(pending.Request is Read && state.Now - pending.Since >= state.Settings.MaxLag);

    // Wait a short grace period before failing requests: a leader that has transferred leadership still responds to the
    // commands it committed.
    private void ScheduleEarlyCheck()
    {
        if (!_isEarlyCheckScheduled && _pending.Count > 0)
        {
            _isEarlyCheckScheduled = true;
            output.Timers.StartSingleTimer(NodeTick.Forwarding, NodeTick.Forwarding, state.Settings.HeartbeatTimeout / 2);
        }
    }

    /// <summary>Begins shutdown. Responses that arrive within a short grace period are still relayed.</summary>
    public void Stop()
    {
        _isStopping = true;
        ScheduleEarlyCheck();
    }

    public void OnTick()
    {
        if (_isStopping)
        {
            FailAll();
            return;
        }

        _isEarlyCheckScheduled = false;

        // Limit the wait for a new leader. This server may have been removed without learning of it, and then no leader ever
        // contacts it.
        var timeout = state.Leader.Id.IsNone
            ? _leaderKnownUntil + (MaxElectionTimeouts * state.Settings.ElectionTimeout) - state.Now
            : CheckInterval;
        var expectsNoLeader = state.Leader.Id.IsNone && (timeout <= TimeSpan.Zero || !state.Configuration.Contains(state.Self));
        foreach (var pending in _pending.Values.ToArray())
        {
            var isLeaderGone = state.Leader.Id.IsNone || state.Term != pending.Term;
            if (expectsNoLeader || state.Now - pending.Since > MaxAge || (isLeaderGone && !MayResend(pending)))
            {
                Fail(pending, new LeaderGone(pending.Leader, pending.Term));
            }
        }

        if (_pending.Count > 0)
        {
            output.Timers.StartSingleTimer(NodeTick.Forwarding, NodeTick.Forwarding, timeout);
        }
    }

    /// <summary>
    /// Fails all pending requests with an unknown outcome, because this server can no longer receive their responses.
    /// </summary>
    public void FailAll()
    {
        foreach (var pending in _pending.Values.ToArray())
        {
            Fail(pending, new LeaderGone(pending.Leader, pending.Term));
        }
    }

    /// <summary>
    /// Fails the requests that cannot be resent, because their responses were lost with the leader's connection.
    /// </summary>
    public void OnPeerUnreachable(string address)
    {
        if (address != state.LeaderAddress)
        {
            return;
        }

        foreach (var pending in _pending.Values.Where(static pending => !pending.Rules.IsIdempotent).ToArray())
        {
            Fail(pending, new LeaderGone(pending.Leader, pending.Term));
        }
    }

    /// <summary>
    /// Resends the idempotent requests, because they or their responses may have been lost. The others fail unless their
    /// responses arrive soon.
    /// </summary>
    public void OnConnectionReset()
    {
        if (_pending.Count == 0 || state.KnownLeader is not { } leader || leader.Id == state.Self)
        {
            return;
        }

        foreach (var pending in _pending.Values)
        {
            if (pending.Rules.IsIdempotent)
            {
                Send(pending, leader);
            }
            else
            {
                pending.MayBeLost = true;
            }
        }

        output.EnsureTimer(NodeTick.ForwardingReset, state.Settings.HeartbeatTimeout / 4);
    }

    public void FailLost()
    {
        foreach (var pending in _pending.Values.Where(static pending => pending.MayBeLost).ToArray())
        {
            Fail(pending, new LeaderGone(pending.Leader, pending.Term));
        }
    }

    private void Send(PendingForward pending, Server leader)
    {
        pending.ReplyTo?.Close();
        var client = ResponseRef.GetClientPath(output.Self, ProposalSender.NameOf(pending.Client));
        pending.ReplyTo = new ResponseRef(output.Self, pending, client);
        pending.Leader = leader.Id;
        pending.Term = state.Term;
        pending.Attempts++;
        var request = WithRemainingTime(pending);
        if (leader.Id == state.Self)
        {
            output.Self.Tell(request, pending.ReplyTo);
        }
        else
        {
            var forwarded = new ForwardedRequest(state.HeaderTo(leader.Id), request) { Position = PositionOf(pending) };
            output.Resolve(leader).Tell(forwarded, pending.ReplyTo);
        }
    }

    /// <summary>Shortens a read's timeout by the time that it has spent here, so that it still ends with its caller.</summary>
    private IRaftRequest WithRemainingTime(PendingForward pending) => pending.Request is Read { Timeout: { } timeout } read
        ? read with { Timeout = new TimeSpan(Math.Max(0, (timeout - (state.Now - pending.Since)).Ticks)) }
        : pending.Request;

    /// <summary>Numbers a command that no session orders, for the leader's <see cref="ForwardedCommands"/>.</summary>
    private ForwardPosition? PositionOf(PendingForward pending)
    {
        if (pending.Request is not Apply { Session: null })
        {
            return null;
        }

        _incarnation ??= state.Random.NextInt64();
        return new ForwardPosition(_incarnation.Value, pending.Number);
    }

    private void Fail(PendingForward pending, LeaderGone response)
    {
        if (Remove(pending))
        {
            output.Tell(pending.Client, response);
        }
    }

    private bool Remove(PendingForward pending)
    {
        if (!_pending.Remove(pending.Number))
        {
            return false;
        }

        _bytes -= pending.Rules.Size;
        if (pending.Request is Read read)
        {
            _cancellable.Remove(read.Id);
        }

        pending.ReplyTo!.Close();
        return true;
    }
}

/// <summary>A forwarded request that is waiting for its response.</summary>
internal sealed class PendingForward(long number, IRaftRequest request, IActorRef client, TimeSpan since)
{
    public long Number => number;

    public IRaftRequest Request => request;

    public RequestRules Rules => RequestRules.Of(request);

    public IActorRef Client => client;

    public TimeSpan Since => since;

    /// <summary>The leader to which the request was last sent.</summary>
    public ServerId Leader { get; set; }

    /// <summary>The term in which the request was last sent.</summary>
    public long Term { get; set; }

    public int Attempts { get; set; }

    /// <summary>Whether a connection to the leader was reset since the request was sent.</summary>
    public bool MayBeLost { get; set; }

    /// <summary>The reference that receives the response to the latest attempt.</summary>
    public ResponseRef? ReplyTo { get; set; }
}
