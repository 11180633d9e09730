using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Health;
using Raft.Actors.Node.State;
using Raft.Actors.Replication.Quiescence;

namespace Raft.Actors.Node.Follower;

/// <summary>
/// The follower's side of quiescence. The follower expects no heartbeats while the coalesced heartbeats of the leader's
/// process cover the group. It sends nothing when it wakes: its process drops the group from its own coalesced heartbeats,
/// which wakes the leader.
/// </summary>
internal sealed class FollowerQuiescence(NodeState state, NodeEffects effects, LocalHealth health)
{
    private ulong? _token;

    /// <summary>
    /// Whether this server can quiesce. It cannot while it needs something from the leader, such as a snapshot, because it
    /// can request that only in a response. Nor can it while its disk is low, because it must report when that ends.
    /// </summary>
    public bool CanQuiesce => effects.HeartbeatCoalescer is not null && health.MayQuiesce;

    /// <summary>Enters quiescence at the request of the current leader.</summary>
    public void Quiesce(ulong token)
    {
        if (!CanQuiesce || state.KnownLeader is not { } leader)
        {
            return;
        }

        if (_token is not null)
        {
            effects.EndQuiescence();
        }

        _token = token;
        state.Leader.IsQuiescent = true;
        effects.BeginQuiescence(token, leader, timeout: state.Settings.HeartbeatTimeout);
    }

    /// <summary>Leaves quiescence and expects heartbeats again. The last leader contact is set to now.</summary>
    public void Wake() => WakeAsOf(state.Now);

    /// <summary>Wakes the follower when the coalesced heartbeats of the leader's process no longer cover the group.</summary>
    public void OnExpired(QuiescenceExpired expired)
    {
        if (expired.Token == _token)
        {
            WakeAsOf(expired.RenewedAt);
        }
    }

    /// <summary>
    /// Ends quiescence if this server has been woken, needs something from its leader, or has a new leader. Returns whether
    /// quiescence ended.
    /// </summary>
    public bool TryEnd()
    {
        if (_token is null || (state.Leader.IsQuiescent && CanQuiesce))
        {
            return false;
        }

        Wake();
        _token = null;
        effects.EndQuiescence();
        return true;
    }

    private void WakeAsOf(TimeSpan lastContact)
    {
        if (state.Leader.IsQuiescent && lastContact > state.Leader.LastContact)
        {
            state.Leader.RecordContact(lastContact);
        }

        state.Leader.IsQuiescent = false;
    }
}
