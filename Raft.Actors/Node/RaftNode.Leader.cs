using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Leading;

namespace Raft.Actors.Node;

/// <summary>Transitions into and out of the leader role, which <see cref="LeaderRole"/> implements.</summary>
internal sealed partial class RaftNode
{
    private void BecomeLeader()
    {
        Timers.Cancel(NodeTick.Election);
        _state.Leader.Change(_state.Self);
        _state.Leader.Lead(_state.Term, _state.Self);
        _state.Safety.Trust();
        _leader = new LeaderRole(
            _state, _outbox, _proposals, _handOver, _restores, _machine, _kept, _snapshots, _compaction, _observing,
            Context.System.Scheduler.Now);
        BecomeRole(RaftRole.Leader, _leader.Handle);
        _leader.Begin(_reading.TakeAll());
    }

    private void StepDownIfResigned()
    {
        if (_leader?.ResignsInto is not { } term)
        {
            return;
        }

        StepDownTo(term);
        if (_membership.MustLeave)
        {
            ShutDownRemoved();
        }
    }

    private void LeaveLeadership()
    {
        _leader?.End();
        _leader = null;
    }
}
