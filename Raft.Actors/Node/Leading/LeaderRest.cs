using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Resting;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// The leader's side of quiescence (docs/architecture.md, Quiet groups). The leader stops its heartbeats and its timer while
/// the group is idle and the coalesced heartbeats of its followers' processes cover the group. Quiescence never extends the
/// leader lease or confirms a read.
/// </summary>
internal sealed class LeaderRest(
    NodeState state, Outbox outbox, MachineState machine, Leadership leadership, Followers followers, HandOver handOver,
    ConfigurationChanges changes, LeaderReads reads, FollowerReports reports, ConsistencyChecks checks)
{
    // Further requests are handled with what the leader knows now, which usually means "try again in a moment".
    private const int MostHeld = 16;

    private readonly List<(IRaftRequest Request, IActorRef Client)> _held = [];
    private (long LastIndex, long Reads) _work;
    private TimeSpan _quietSince = state.Now;
    private TimeSpan? _wokeAt;
    private bool _hasRested;

    /// <summary>Whether the leader is quiescent.</summary>
    public bool IsResting { get; private set; }

    /// <summary>Whether the leader has just woken and is still waiting for some followers to respond.</summary>
    public bool IsWaking => _wokeAt is not null;

    private (long LastIndex, long Reads) Work => (state.Log.LastIndex, reads.Asked);

    /// <summary>
    /// Whether the group has been idle since the election. Such a group quiesces immediately: when a thousand groups start
    /// together, the heartbeats of the first would starve the elections of the others.
    /// </summary>
    private bool IsUnused => !_hasRested && Work == (leadership.Commitment.StartIndex, 0);

    private bool HasNothingToDo =>
        Work == _work && machine.LastApplied == state.Log.LastIndex && machine.HasState && state.Journal.IsEmpty
        && reads.Count == 0 && !handOver.IsOpen && machine.Integrity.IsTrusted && !checks.IsRunning;

    /// <summary>Quiesces if the group has been idle for long enough. Called on each leader tick.</summary>
    public void BeginIfQuiet()
    {
        if (outbox.Pulse is null || IsResting)
        {
            return;
        }

        if (!HasNothingToDo || IsWaking)
        {
            (_work, _quietSince) = (Work, state.Now);
        }
        else if ((IsUnused || state.Now - _quietSince >= state.Settings.RestAfter)
            && state.Now - leadership.ConfirmedAt <= state.Settings.LeaderLeaseTimeout
            && changes.WhyNotNow is null && !followers.AreSomeLeaving
            && followers.Present.All(follower => IsSilent(follower) || NeedsNothing(follower)))
        {
            Begin();
        }
    }

    /// <summary>
    /// Wakes if there is work or an unresponsive follower has responded. After waking, releases the held requests once it is
    /// known which followers are alive.
    /// </summary>
    public void WakeIfNeeded()
    {
        if (IsResting && (!HasNothingToDo || followers.Present.Any(HasReturned)))
        {
            Wake();
        }

        if (_wokeAt is { } wokeAt && (state.Now - wokeAt > state.Settings.LeaderLeaseTimeout || HaveAnsweredSince(wokeAt)))
        {
            _wokeAt = null;
            Release();
        }
    }

    /// <summary>
    /// Wakes for a request that depends on which followers are alive, and holds it until they have responded. Commands and
    /// reads are not held, because they wait for a quorum anyway.
    /// </summary>
    /// <returns>Whether the request is held.</returns>
    public bool TryHold(IRaftRequest request)
    {
        if (!(IsResting || IsWaking) || request is not (MembershipRequest or TransferLeadership or Shutdown))
        {
            return false;
        }

        Wake();
        if (_held.Count >= MostHeld)
        {
            return false;
        }

        _held.Add((request, outbox.Sender));
        return true;
    }

    /// <summary>Wakes the leader when the coalesced heartbeats of a follower's process no longer cover the group.</summary>
    /// <returns>False if the notification does not concern this leader's current quiescence.</returns>
    public bool OnEnded(RestEnded ended)
    {
        if (followers.Present.FirstOrDefault(follower => follower.RestToken == ended.Token) is not { } silent)
        {
            return false;
        }

        Wake();
        silent.RestedUntil = ended.VouchedAt;
        return true;
    }

    /// <summary>Leaves quiescence and resumes heartbeats. Does nothing if the leader is awake.</summary>
    public void Wake()
    {
        if (!IsResting)
        {
            return;
        }

        (IsResting, _wokeAt, _quietSince) = (false, state.Now, state.Now);
        outbox.EndRests();
        foreach (var follower in followers.Present)
        {
            if (follower.RestToken is null)
            {
                followers.SetPace(follower, state.Settings.HeartbeatInterval);
                continue;
            }

            (follower.RestToken, follower.RestedUntil) = (null, state.Now);
            outbox.Tell(follower.Heartbeat, Resume.Instance);
            outbox.Tell(follower.Replicator, Resume.Instance);
        }

        leadership.StartTimer(outbox.Timers);
    }

    /// <summary>Ends quiescence when leadership ends. The node's next role handles the held requests.</summary>
    public void End()
    {
        if (IsResting)
        {
            outbox.EndRests();
        }

        Release();
    }

    /// <summary>Rejects the held requests, except for a shutdown, which completes when the node stops.</summary>
    public void RefuseHeld(RaftFailure reason)
    {
        foreach (var (_, client) in _held.Where(static held => held.Request is not Shutdown))
        {
            outbox.Tell(client, reason);
        }

        _held.RemoveAll(static held => held.Request is not Shutdown);
    }

    private void Begin()
    {
        // A follower starts an election after the full timeout. If it missed the Quiesce message, the leader must wake before
        // then.
        var half = state.Settings.HeartbeatTimeout / 2;
        outbox.Timers.Cancel(NodeTick.Leadership);
        foreach (var follower in followers.Present)
        {
            if (IsSilent(follower))
            {
                // A server that is down must not keep a thousand groups awake. It still gets heartbeats, because it may not
                // contact the leader when it returns.
                followers.SetPace(follower, half);
                continue;
            }

            var pause = new Pause(outbox.NewToken());
            follower.RestToken = pause.Token;
            outbox.BeginRest(pause.Token, follower.Server, patience: half);
            outbox.Tell(follower.Heartbeat, pause);
            outbox.Tell(follower.Replicator, pause);
        }

        (IsResting, _hasRested, _quietSince) = (true, true, state.Now);
        reports.ShowInMetrics();
    }

    /// <summary>Returns whether a follower has been unresponsive for long enough to be reported to observers.</summary>
    private bool IsSilent(FollowerActors follower) =>
        state.Now - (follower.HeardAt ?? _quietSince) > state.Settings.HeartbeatTimeout
        && !(state.Now - follower.RestedUntil <= state.Settings.HeartbeatTimeout);

    private bool NeedsNothing(FollowerActors follower) =>
        follower is { MayRest: true, Transfer: null, HasLostEntries: false, Server.RegainsVote: false }
        && followers.IsHeard(follower.Server.Id)
        && state.Configuration.Counts(follower.Server.Id, follower.Journal)
        && followers.MatchOf(follower) == state.Log.LastIndex && follower.State?.LastApplied == state.Log.LastIndex;

    private bool HasReturned(FollowerActors follower) => follower.RestToken is null && follower.HeardAt >= _quietSince;

    private bool HaveAnsweredSince(TimeSpan wokeAt) =>
        leadership.ConfirmedAt >= wokeAt
        && followers.Present.All(follower => follower.AnsweredSentAt >= wokeAt || !(follower.RestedUntil >= wokeAt));

    private void Release()
    {
        foreach (var (request, client) in _held)
        {
            outbox.Self.Tell(request, client);
        }

        _held.Clear();
    }
}
