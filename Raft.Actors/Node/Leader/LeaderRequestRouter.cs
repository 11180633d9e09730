using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// Routes the requests that a leader handles differently from a follower to the responsible component, or rejects them.
/// </summary>
internal sealed class LeaderRequestRouter(
    NodeState state, NodeEffects effects, StateMachineProxy machine, LeaderState leadership,
    LeadershipTransferTracker leadershipTransfer, AdmissionController admission, LeaderReads reads, RestoreRequests restores,
    SkipRequests skips, ConfigurationChanges changes, LeadershipTransferInitiator transferInitiator, ConsistencyChecks checks)
{
    /// <summary>Handles a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isTimed">Whether the state machine sent it, because its timed command is due.</param>
    /// <returns>False if the request is handled the same way in every role.</returns>
    public bool Handle(IRaftRequest request, bool isTimed = false)
    {
        var handledBy = RequestRules.Of(request).ServedBy;
        var isEntry = handledBy == ServedBy.Log;
        var isRead = request is Read { Consistency: not ReadConsistency.Stale };
        if (!isEntry && !isRead && handledBy != ServedBy.Leader)
        {
            return false;
        }

        if (isEntry && leadershipTransfer.IsInProgress)
        {
            admission.Refuse(effects.Sender, leadershipTransfer.RejectionForNewRequests());
        }
        else if ((isEntry || isRead) && machine.StoppedReason is { } stopped && request is not SkipEntry)
        {
            effects.Reply(new Unavailable(stopped));
        }
        else
        {
            On(request, isTimed);
        }

        return true;
    }

    private void On(IRaftRequest request, bool isTimed)
    {
        switch (request)
        {
            case Apply apply:
                admission.Propose(apply, isTimed);
                break;
            case ApplyBarrier barrier:
                admission.Propose(barrier);
                break;
            case EraseResults erase:
                admission.Propose(erase);
                break;
            case RegisterSession or KeepSessionAlive or CloseSession:
                admission.ProposeSession(request);
                break;
            case RestoreRequest restore:
                restores.Propose(restore, admission, leadership.Commitment.HasCommittedInTerm);
                break;
            case SkipEntry skip:
                skips.OnRequest(skip);
                break;
            case WitnessState witness:
                checks.OnRequest(witness);
                break;
            case VerifyReplicas verify:
                checks.OnRequest(verify);
                break;
            case VerifyLeader:
                reads.EnqueueForConfirmation(
                    new PendingRead(null, effects.Sender, state.Now, state.Now + state.Settings.Reads.Timeout));
                break;
            case Read read:
                reads.OnRead(read, PendingRead.Of(read, effects.Sender, state.Now, state.Settings.Reads));
                break;
            case MembershipRequest change:
                changes.OnRequest(change);
                break;
            case TransferLeadership transfer:
                transferInitiator.OnTransferRequest(transfer);
                break;
            default:
                effects.Reply(new InvalidRequest($"the leader has no handler for {request.GetType().Name}"));
                break;
        }
    }
}
