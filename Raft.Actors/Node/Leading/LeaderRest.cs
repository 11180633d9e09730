using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Resting;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// A leader's side of a quiet group (docs/architecture.md, Quiet groups). It stops its heartbeats and its timer while there is
/// nothing to do and its followers' processes vouch for the rest. A rest gives no lease, and confirms no read.
/// </summary>
internal sealed class LeaderRest(
    NodeState state, Outbox outbox, MachineState machine, Leadership leadership, Followers followers, HandOver handOver,
    ConfigurationChanges changes, LeaderReads reads, FollowerReports reports, ConsistencyChecks checks)
{
    // Further requests are answered by what the leader knows, as a rule with "try again in a moment".
    private const int MostHeld = 16;

    private readonly List<(IRaftRequest Request, IActorRef Client)> _held = [];
    private (long LastIndex, long Reads) _work;
    private TimeSpan _quietSince = state.Now;
    private TimeSpan? _wokeAt;
    private bool _hasRested;

    /// <summary>Whether the leader rests.</summary>
    public bool IsResting { get; private set; }

    /// <summary>Whether it has just woken, and some followers have neither answered yet nor had their time for it.</summary>
    public bool IsWaking => _wokeAt is not null;

    private (long LastIndex, long Reads) Work => (state.Log.LastIndex, reads.Asked);

    /// <summary>
    /// Whether nothing has happened since the election. Such a group rests at once: where a thousand start, the heartbeats of the
    /// first would starve the elections of the others.
    /// </summary>
    private bool IsUnused => !_hasRested && Work == (leadership.Commitment.StartIndex, 0);

    private bool HasNothingToDo =>
        Work == _work && machine.LastApplied == state.Log.LastIndex && machine.HasState && state.Journal.IsEmpty
        && reads.Count == 0 && !handOver.IsOpen && machine.Integrity.IsTrusted && !checks.IsRunning;

    /// <summary>Begins to rest if the group has been quiet for long enough. The leader asks at each tick.</summary>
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
    /// Wakes if there is work, or a silent follower has answered. Afterwards it lets the held requests go, once it knows again
    /// which followers live.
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
    /// Wakes for a request that depends on which followers live, and holds it until they have answered. Commands and reads need
    /// not wait: they count answers themselves.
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

    /// <summary>A follower's process has stopped vouching for a rest.</summary>
    /// <returns>False where the rest is none of this leader's.</returns>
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

    /// <summary>Sends heartbeats again, if it rests.</summary>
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

    /// <summary>The leadership ends. The node's next role answers the held requests.</summary>
    public void End()
    {
        if (IsResting)
        {
            outbox.EndRests();
        }

        Release();
    }

    /// <summary>Refuses the held requests but a shutdown, which is answered by the node's end.</summary>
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
        // A follower campaigns after the whole timeout. The leader must be awake before, if the follower missed the rest.
        var half = state.Settings.HeartbeatTimeout / 2;
        outbox.Timers.Cancel(NodeTick.Leadership);
        foreach (var follower in followers.Present)
        {
            if (IsSilent(follower))
            {
                // A server that is down must not keep a thousand groups awake. It is still called, because it may not ask.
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

    /// <summary>Whether a follower has been silent for so long that observers know of it.</summary>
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
