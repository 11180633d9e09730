using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Health;
using Raft.Actors.Node.Leader.Administration;
using Raft.Actors.Node.Leader.LeadershipTransfers;
using Raft.Actors.Node.Leader.Proposals;
using Raft.Actors.Node.Leader.Tracking;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Replication.Quiescence;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// The leader's side of quiescence (docs/internals/architecture.md, Quiescence). The leader stops its heartbeats and its timer
/// while the group is idle and the coalesced heartbeats of its followers' processes cover the group. Quiescence never extends
/// the leader lease or confirms a read.
/// </summary>
internal sealed class LeaderQuiescence(
    NodeState state, NodeEffects effects, LocalHealth health, LeaderState leadership, Followers followers,
    LeadershipTransferTracker leadershipTransfer, ConfigurationChanges changes, LeaderReads reads, FollowerMonitor monitor,
    ConsistencyChecks checks, ProposalQueue proposals)
{
    // The limit on requests held while the leader wakes. Further requests are handled at once with outdated follower status,
    // which usually rejects them with "try again in a moment".
    private const int MaxHeldRequests = 16;

    private readonly List<(IRaftRequest Request, IActorRef Client)> _held = [];
    private (long LastIndex, long Reads) _work;
    private TimeSpan _idleSince = state.Now;
    private TimeSpan? _wokeAt;

    // While Work has this value, the group is awake only because of its election, an expired token or a returning
    // follower, and quiesces without delay. Each affects a thousand groups at once, whose heartbeats would starve elections.
    private (long LastIndex, long Reads)? _workWhileUnused = (leadership.Commitment.StartIndex, 0);

    /// <summary>Whether the leader is quiescent.</summary>
    public bool IsQuiescent { get; private set; }

    /// <summary>Whether the leader has just woken and is still waiting for some followers to respond.</summary>
    public bool IsWaking => _wokeAt is not null;

    private (long LastIndex, long Reads) Work => (state.Log.LastIndex, reads.ReceivedCount);

    private bool IsIdle =>
        Work == _work && health.StateMachine.HasAppliedLog && state.Journal.IsEmpty
        && reads.Count == 0 && !leadershipTransfer.IsResultPending && health.Integrity.IsTrusted && !checks.IsRunning
        && state.Disk.Shortage is null && proposals.InFlight == 0;

    /// <summary>Quiesces if the group has been idle for long enough. Called on each leader tick.</summary>
    public void QuiesceIfIdle()
    {
        if (effects.HeartbeatCoalescer is null || IsQuiescent)
        {
            return;
        }

        if (!IsIdle || IsWaking)
        {
            _work = Work;
            _idleSince = state.Now;
        }
        else if ((Work == _workWhileUnused || state.Now - _idleSince >= state.Settings.QuiesceAfter)
            && state.Now - leadership.ConfirmedAt <= state.Settings.LeaderLeaseTimeout
            && changes.BlockedReason is null && !followers.HasLeavingServers
            && followers.Members.All(follower => IsUnresponsive(follower) || IsReadyToQuiesce(follower)))
        {
            Quiesce();
        }
    }

    /// <summary>
    /// Wakes if there is work or an unresponsive follower has responded. After waking, releases the held requests once it is
    /// known which followers are alive.
    /// </summary>
    public void WakeIfNeeded()
    {
        if (IsQuiescent && (!IsIdle || followers.Members.Any(HasReturned)))
        {
            _workWhileUnused = IsIdle ? _work : null;
            Wake();
        }

        if (_wokeAt is { } wokeAt && (state.Now - wokeAt > state.Settings.LeaderLeaseTimeout || HaveRespondedSince(wokeAt)))
        {
            _wokeAt = null;
            ReleaseHeld();
        }
    }

    /// <summary>
    /// Wakes for a request that depends on which followers are alive, and holds it until they have responded. Commands and
    /// reads are not held, because they wait for a quorum anyway.
    /// </summary>
    /// <returns>Whether the request is held.</returns>
    public bool TryHold(IRaftRequest request)
    {
        if (!(IsQuiescent || IsWaking) || request is not (MembershipRequest or OpenGroup or TransferLeadership or Shutdown))
        {
            return false;
        }

        Wake();
        if (_held.Count >= MaxHeldRequests)
        {
            return false;
        }

        _held.Add((request, effects.Sender));
        return true;
    }

    /// <summary>Wakes the leader when the coalesced heartbeats of a follower's process no longer cover the group.</summary>
    /// <returns>False if the notification is stale, because it belongs to an earlier period of quiescence.</returns>
    public bool OnEnded(QuiescenceExpired ended)
    {
        if (followers.Members.FirstOrDefault(follower => follower.QuiescenceToken == ended.Token) is not { } silentFollower)
        {
            return false;
        }

        // A token that expires early suggests an unreliable link, on which an immediate retry would fail too.
        if (ended.RenewedAt - _idleSince >= state.Settings.QuiesceAfter)
        {
            _workWhileUnused = _work;
        }

        Wake();
        silentFollower.QuiescentUntil = ended.RenewedAt;
        return true;
    }

    /// <summary>Leaves quiescence and resumes heartbeats. Does nothing if the leader is awake.</summary>
    public void Wake()
    {
        if (!IsQuiescent)
        {
            return;
        }

        IsQuiescent = false;
        _wokeAt = state.Now;
        _idleSince = state.Now;
        effects.EndQuiescence();
        foreach (var follower in followers.Members)
        {
            if (follower.QuiescenceToken is null)
            {
                followers.SetHeartbeatInterval(follower, state.Settings.HeartbeatInterval);
                continue;
            }

            follower.QuiescenceToken = null;
            follower.QuiescentUntil = state.Now;
            effects.Tell(follower.Heartbeat, Resume.Instance);
            effects.Tell(follower.Replicator, Resume.Instance);
        }

        leadership.StartTimer(effects.Timers);
    }

    /// <summary>Ends quiescence when leadership ends. The node's next role handles the held requests.</summary>
    public void End()
    {
        if (IsQuiescent)
        {
            effects.EndQuiescence();
        }

        ReleaseHeld();
    }

    /// <summary>Rejects the held requests, except for a shutdown, which completes when the node stops.</summary>
    public void RefuseHeld(RaftFailure reason)
    {
        foreach (var (_, client) in _held.Where(static held => held.Request is not Shutdown))
        {
            effects.Tell(client, reason);
        }

        _held.RemoveAll(static held => held.Request is not Shutdown);
    }

    private void Quiesce()
    {
        // A follower starts an election after the full heartbeat timeout. If it missed the Quiesce message, the leader must
        // wake before then.
        var halfTimeout = state.Settings.HeartbeatTimeout / 2;
        effects.Timers.Cancel(NodeTick.Leadership);
        foreach (var follower in followers.Members)
        {
            if (IsUnresponsive(follower))
            {
                // A server that is down must not keep a thousand groups awake. It still gets heartbeats, because it may not
                // contact the leader when it returns.
                followers.SetHeartbeatInterval(follower, halfTimeout);
                continue;
            }

            var pause = new Pause(effects.NewToken());
            follower.QuiescenceToken = pause.Token;
            effects.BeginQuiescence(pause.Token, follower.Server, timeout: halfTimeout);
            effects.Tell(follower.Heartbeat, pause);
            effects.Tell(follower.Replicator, pause);
        }

        IsQuiescent = true;
        _workWhileUnused = null;
        _idleSince = state.Now;

        // A follower may have become unresponsive since the monitor read the clock, and no further tick would report it.
        monitor.OnTick();
        monitor.UpdateMetrics();
    }

    /// <summary>Returns whether a follower has been unresponsive for long enough to be reported to observers.</summary>
    private bool IsUnresponsive(FollowerActors follower) =>
        state.Now - (follower.LastResponseAt ?? _idleSince) > state.Settings.HeartbeatTimeout
        && !(state.Now - follower.QuiescentUntil <= state.Settings.HeartbeatTimeout);

    private bool IsReadyToQuiesce(FollowerActors follower) =>
        follower is { CanQuiesce: true, Transfer: null, HasLostEntries: false, Server.AwaitsPromotion: false }
        && followers.HasRecentContact(follower.Server.Id)
        && state.Configuration.MatchesJournal(follower.Server.Id, follower.Journal)
        && followers.MatchIndexOf(follower) == state.Log.LastIndex && follower.State?.LastApplied == state.Log.LastIndex;

    private bool HasReturned(FollowerActors follower) =>
        follower.QuiescenceToken is null && follower.LastResponseAt >= _idleSince;

    private bool HaveRespondedSince(TimeSpan wokeAt) =>
        leadership.ConfirmedAt >= wokeAt
        && followers.Members.All(follower => follower.AcknowledgedSentAt >= wokeAt || !(follower.QuiescentUntil >= wokeAt));

    private void ReleaseHeld()
    {
        foreach (var (request, client) in _held)
        {
            effects.Self.Tell(request, client);
        }

        _held.Clear();
    }
}
