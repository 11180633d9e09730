using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Resting;

namespace Raft.Actors.Node.Following;

/// <summary>
/// A follower's side of a quiet group. It expects no heartbeats while the leader's process vouches for the rest. It tells the
/// leader nothing when it wakes: its process stops vouching, and that wakes the leader.
/// </summary>
internal sealed class FollowerRest(NodeState state, Outbox outbox, Serving serving, LocalSnapshots snapshots)
{
    private ulong? _token;

    /// <summary>Whether this server needs nothing of its leader that only an answer would ask for.</summary>
    public bool IsPossible => outbox.Pulse is not null && serving.WhyNot is null && !snapshots.NeedsLeaders;

    /// <summary>The leader that this server follows begins a rest.</summary>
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

    /// <summary>This server expects heartbeats again. The leader counts as heard until now.</summary>
    public void Wake() => WakeAsOf(state.Now);

    /// <summary>The leader's process has stopped vouching for a rest.</summary>
    public void OnEnded(RestEnded ended)
    {
        if (ended.Token == _token)
        {
            WakeAsOf(ended.VouchedAt);
        }
    }

    /// <summary>Ends a rest that is over: this server woke, needs its leader, or has another one. True if it ends one.</summary>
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
