using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Leader;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node;

/// <summary>Transitions into and out of the leader role, which <see cref="LeaderRole"/> implements.</summary>
internal sealed partial class RaftNode
{
    private void BecomeLeader()
    {
        Timers.Cancel(NodeTick.Election);
        _state.Leader.Set(_state.Self);
        _state.Leader.RecordTermLeader(_state.Term, _state.Self);
        _state.Safety.ClearContradiction();
        _leader = new LeaderRole(
            _state, _effects, _proposals, _leadershipTransfer, _restores, _machine, _health, _retainedSnapshots, _snapshots,
            _compaction, _observations);
        BecomeRole(RaftRole.Leader, _leader.Handle);
        _effects.TellStateMachine(new LeadershipChanged(_state.Term, _isTransferElection));
        _leader.Start(_followerReads.TakeAll());
    }

    private void StepDownIfRequested()
    {
        if (_leader?.StepDownTerm is not { } term)
        {
            return;
        }

        StepDownTo(term);
        if (_membership.ShouldShutDown)
        {
            ShutDownAfterRemoval();
        }
    }

    private void EndLeadership()
    {
        if (_leader is null)
        {
            return;
        }

        _leader.End();
        _leader = null;
        _effects.TellStateMachine(new LeadershipChanged(Term: null));
    }
}
