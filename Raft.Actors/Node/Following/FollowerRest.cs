using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Resting;

namespace Raft.Actors.Node.Following;

/// <summary>
/// The follower's side of quiescence. The follower expects no heartbeats while the coalesced heartbeats of the leader's
/// process cover the group. It sends nothing when it wakes: its process drops the group from its own coalesced heartbeats,
/// which wakes the leader.
/// </summary>
internal sealed class FollowerRest(NodeState state, Outbox outbox, Serving serving, LocalSnapshots snapshots)
{
    private ulong? _token;

    /// <summary>
    /// Whether this server can quiesce: it needs nothing from the leader that it could request only in a response.
    /// </summary>
    public bool IsPossible => outbox.Pulse is not null && serving.WhyNot is null && !snapshots.NeedsLeaders;

    /// <summary>Enters quiescence at the request of the current leader.</summary>
    public void Begin(ulong token)
    {
        if (!IsPossible || state.KnownLeader is not { } leader)
        {
            return;
        }

        if (_token is not null)
        {
            outbox.EndRests();
        }

        (_token, state.Leader.IsResting) = (token, true);
        outbox.BeginRest(token, leader, patience: state.Settings.HeartbeatTimeout);
    }

    /// <summary>Leaves quiescence and expects heartbeats again. The last leader contact is set to now.</summary>
    public void Wake() => WakeAsOf(state.Now);

    /// <summary>Wakes the follower when the coalesced heartbeats of the leader's process no longer cover the group.</summary>
    public void OnEnded(RestEnded ended)
    {
        if (ended.Token == _token)
        {
            WakeAsOf(ended.VouchedAt);
        }
    }

    /// <summary>
    /// Ends quiescence if this server has woken, needs its leader, or has a new leader. Returns whether it did.
    /// </summary>
    public bool TryEnd()
    {
        if (_token is null || (state.Leader.IsResting && IsPossible))
        {
            return false;
        }

        Wake();
        _token = null;
        outbox.EndRests();
        return true;
    }

    private void WakeAsOf(TimeSpan vouchedAt)
    {
        if (state.Leader.IsResting && vouchedAt > state.Leader.HeardAt)
        {
            state.Leader.Hear(vouchedAt);
        }

        state.Leader.IsResting = false;
    }
}
