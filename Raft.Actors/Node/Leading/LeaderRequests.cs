using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Protocol;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leading;

/// <summary>What clients ask of a leader: what each request becomes, and when it is refused at once.</summary>
internal sealed class LeaderRequests(
    NodeState state, Outbox outbox, Leadership leadership, Followers followers, HandOver handOver, Intake intake, LeaderReads reads,
    RestoreRequests restores, MachineState machine)
{
    private readonly SkipRequests _skips = new(state, outbox, leadership, followers, intake, machine);

    /// <summary>A request that only a leader answers.</summary>
    public void On(IRaftRequest request)
    {
        if (handOver.IsUnderWay && request is IEntryRequest)
        {
            intake.Refuse(outbox.Sender, handOver.RefusalOfNewWork());
            return;
        }

        if (machine.StoppedInWords is { } stopped && request is not (SkipEntry or VerifyLeader))
        {
            outbox.Reply(new Unavailable(stopped));
            return;
        }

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
                _skips.On(skip);
                break;
            case VerifyLeader:
                reads.Confirm(new PendingRead(null, outbox.Sender, state.Now, state.Now + state.Settings.Reads.Timeout));
                break;
            case Read read:
                On(read);
                break;
            default:
                outbox.Reply(new InvalidRequest($"a leader does nothing with {request.GetType().Name}"));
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
