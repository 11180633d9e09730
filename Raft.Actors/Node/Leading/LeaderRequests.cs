using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Routes the requests that a leader handles differently from a follower to the responsible component, or rejects them.
/// </summary>
internal sealed class LeaderRequests(
    NodeState state, Outbox outbox, MachineState machine, Leadership leadership, HandOver handOver, Intake intake,
    LeaderReads reads, RestoreRequests restores, SkipRequests skips, ConfigurationChanges changes, Succession succession,
    ConsistencyChecks checks)
{
    /// <summary>Handles a request.</summary>
    /// <returns>False if the request is handled the same way in every role.</returns>
    public bool Handle(IRaftRequest request)
    {
        var answerer = RequestRules.Of(request).Answerer;
        var (isEntry, isRead) = (answerer == Answerer.Log, request is Read { Consistency: not ReadConsistency.Stale });
        if (!isEntry && !isRead && answerer != Answerer.Leader)
        {
            return false;
        }

        if (isEntry && handOver.IsUnderWay)
        {
            intake.Refuse(outbox.Sender, handOver.RefusalOfNewWork());
        }
        else if ((isEntry || isRead) && machine.WhyStopped is { } stopped && request is not SkipEntry)
        {
            outbox.Reply(new Unavailable(stopped));
        }
        else
        {
            On(request);
        }

        return true;
    }

    private void On(IRaftRequest request)
    {
        switch (request)
        {
            case Apply apply:
                intake.Propose(apply);
                break;
            case ApplyBarrier barrier:
                intake.Propose(barrier);
                break;
            case RegisterSession or KeepSessionAlive or CloseSession:
                intake.ProposeSession(request);
                break;
            case RestoreRequest restore:
                restores.Propose(restore, intake, leadership.Commitment.HasCommittedInTerm);
                break;
            case SkipEntry skip:
                skips.On(skip);
                break;
            case VerifyReplicas verify:
                checks.OnRequest(verify);
                break;
            case VerifyLeader:
                reads.Confirm(new PendingRead(null, outbox.Sender, state.Now, state.Now + state.Settings.Reads.Timeout));
                break;
            case Read read:
                On(read);
                break;
            case MembershipRequest change:
                changes.OnRequest(change);
                break;
            case TransferLeadership transfer:
                succession.OnTransferRequest(transfer);
                break;
            default:
                outbox.Reply(new InvalidRequest($"the leader has no handler for {request.GetType().Name}"));
                break;
        }
    }

    private void On(Read read)
    {
        if (Carriage.WhyNot(state, machine.Codec, read) is { } unfit)
        {
            outbox.Reply(unfit);
        }
        else
        {
            reads.Answer(read, PendingRead.Of(read, outbox.Sender, state.Now, state.Settings.Reads));
        }
    }
}
