using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node;

/// <summary>
/// The leader (figure 2, leaders). <see cref="LeaderRole"/> holds its state for one term. hashicorp/raft: <c>runLeader</c> and
/// <c>leaderLoop</c>.
/// </summary>
/// <remarks>
/// The leader starts two actors per follower, which carry out the rules that concern that follower alone. Its
/// <see cref="HeartbeatActor"/> sends a heartbeat at once, and then periodically. Its <see cref="ReplicatorActor"/> sends
/// AppendEntries from nextIndex on, and keeps the indexes in a <see cref="Progress"/>. A success advances matchIndex, and a
/// mismatch moves nextIndex back. Once the logs match, nextIndex advances on sending, so that requests are pipelined. Both actors
/// receive the follower's responses, and report to the node.
/// </remarks>
internal sealed partial class RaftNode
{
    private void BecomeLeader()
    {
        Timers.Cancel(NodeTick.Election);
        _state.Leader.Set(_state.Self);
        _state.Leader.RecordTermLeader(_state.Term, _state.Self);
        _state.Safety.ClearContradiction();
        _leader = _services.CreateLeader();
        SetRole(RaftRole.Leader);
        Become(Validated(Leader));
        _output.TellStateMachine(new LeadershipChanged(_state.Term, _isTransferElection));
        _leader.Start(_followerReads.TakeAll());
        _services.StartLeader();
    }

    private void Leader(object message)
    {
        var (leader, services) = (_leader!, _services.Leader!);
        switch (message)
        {
            case GetStatus or GetLeader:
                OnRequest((IRaftRequest)message);
                break;

            // AdmissionController appends a client's command to the log in memory. After this message, Settle requests a flush,
            // and OnFlush writes the entry and passes it to the replicators. Once it is committed, EntryApplier responds.
            case IRaftRequest request:
                if (!TryHandleAsLeader(request))
                {
                    OnRequest(request);
                }

                break;

            case ForwardedRequest { Request: GetStatus or GetLeader } forwarded:
                OnRequest(forwarded.Request);
                break;
            case ForwardedRequest forwarded:
                if (!leader.TryRefuseOvertaken(forwarded) && !TryHandleAsLeader(forwarded.Request))
                {
                    Refuse(forwarded.Request);
                }

                break;

            // This report comes from a child of an earlier term.
            case IFollowerReport report when report.Term != _state.Term:
                break;

            // A follower's matchIndex has changed. An entry of this term commits once a majority has it.
            case FollowerProgress progress:
                leader.OnFollowerProgress(progress);
                break;
            case HeartbeatAcknowledged acknowledged:
                var countsTowardQuorum = leader.OnHeartbeatAcknowledged(acknowledged);
                services.OnHeartbeatAcknowledged(acknowledged, countsTowardQuorum);
                break;

            // A follower's nextIndex lies before the start of the log, so it gets the snapshot, and then entries again.
            case SnapshotNeeded needed:
                leader.SnapshotTransfers.OnSnapshotNeeded(needed);
                break;
            case SnapshotTransferEnded ended:
                leader.SnapshotTransfers.OnEnded(ended);
                break;

            // A response had a later term, so the leader steps down. It also does if no majority responds any more.
            case LaterTermSeen seen:
                leader.OnLaterTermSeen(seen);
                break;
            case NodeTick.Leadership:
                leader.OnTick();
                if (leader.StepDownTerm is null)
                {
                    services.OnTick();
                }

                break;

            // If the other leader has a later term, this one becomes its follower (TryFollow). An earlier term is rejected.
            case var _ when IsFromLeader(message):
                Follower(message);
                break;

            // A leader refuses its vote, except in the election of a leadership transfer (RaftNode.Voting.cs).
            case RequestVote request:
                OnRequestVote(request);
                break;
            case RequestPreVote request:
                OnRequestPreVote(request);
                break;
            case var _ when !leader.DispatchToComponents(message) && !services.TryDispatch(message):
                HandleInAnyRole(message);
                break;
        }
    }

    /// <summary>Holds, refuses or routes a request. Returns false if any server can serve it.</summary>
    private bool TryHandleAsLeader(IRaftRequest request) =>
        _services.Leader!.Drain.TryHold(request) || _leader!.TryHandle(request) || _services.Leader.TryHandle(request);

    /// <summary>Steps down after the message that called for it, so that the entries it committed are still dispatched.</summary>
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

        _leader.Stop();
        _services.StopLeader();
        _leader.FailPending();
        _leader = null;
        _output.TellStateMachine(new LeadershipChanged(Term: null));
    }
}
