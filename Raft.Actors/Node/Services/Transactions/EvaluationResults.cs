using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Transactions;

/// <summary>Appends or refuses the proposals that the evaluator of a typed state machine has finished.</summary>
internal sealed class EvaluationResults(
    NodeState state, NodeOutput output, StateMachineProxy machine, LeaderState leadership, ProposalQueue proposals,
    EvaluationQueue evaluation, AdmissionController admission, LoadShedder shedder, DiskReserveGate disks)
{
    /// <summary>Appends the evaluator's output, in order.</summary>
    public void OnEvaluated(ProposalsEvaluated evaluated)
    {
        if (!evaluation.IsCurrent(evaluated.Round))
        {
            return;
        }

        foreach (var (transaction, refusal) in evaluated.Proposals)
        {
            var (proposal, admittedAt) = proposals.EndEvaluation();
            if (refusal is Overloaded { Cause: not OverloadCause.Limit } overload)
            {
                shedder.OnShed(overload);
                admission.Refuse(proposal.Client, overload);
            }
            else if (refusal is not null)
            {
                admission.Refuse(proposal.Client, MakeRetryableIfEarly(refusal));
            }
            else if (transaction is not null && FindLackOfRoom(proposal) is { } full)
            {
                // The later handlers have seen this transaction's writes.
                admission.Refuse(proposal.Client, full);
                proposals.TakeEvaluating().ForEach(client => admission.Refuse(client, admission.CreateOverloaded()));
                return;
            }
            else if (transaction is { } data)
            {
                admission.Append(proposal with { Kind = EntryKind.Transaction, Data = data, Decoded = null }, admittedAt);
            }
            else
            {
                admission.Append(proposal, admittedAt);
            }
        }

        if (evaluated.MustDrain)
        {
            output.TellStateMachine(new DrainUpTo(evaluated.Round, state.Log.LastIndex));
        }
    }

    /// <summary>
    /// Appends an empty entry if the evaluator is silent although no handler runs, for example because its dispatcher is starved.
    /// Otherwise no follower could get ahead, and this leader would never learn that it is blocked and must give way.
    /// </summary>
    public void ProbeIfEvaluationStalls()
    {
        var isStalled = state.Now - proposals.EvaluatingSince > state.Settings.MaxLag / 10;
        if (isStalled && !machine.Shared.Busy.IsEvaluating && machine.LastApplied == state.Log.LastIndex)
        {
            state.Append(leadership.NewEntry(EntryKind.Barrier, EncodedPayload.None));
        }
    }

    /// <summary>Checks the log and the disks again, because thousands of small commands may each write a megabyte.</summary>
    private RaftFailure? FindLackOfRoom(Proposal proposal) =>
        state.IsLogFull ? admission.CreateOverloaded() : disks.GetRejection(proposal);

    /// <summary>A new leader needs a moment to raise the group's version, and a client would not wait for that.</summary>
    private RaftFailure MakeRetryableIfEarly(RaftFailure refusal) =>
        refusal is CommandNotSupported && state.Now - leadership.StartedAt < state.Settings.ElectionTimeout
            ? new Unavailable(refusal.Message)
            : refusal;
}
