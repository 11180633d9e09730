using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Transactions;

/// <summary>
/// Passes the admitted proposals of a typed state machine to its evaluator. All kinds take this way, so that a barrier or the end
/// of a session overtakes no command (docs/internals/applying.md, The seam).
/// </summary>
internal sealed class EvaluationQueue(NodeState state, NodeOutput output, LeaderState leadership, ProposalQueue proposals)
{
    private readonly List<AdmittedProposal> _unsent = [];
    private EvaluationRound? _round;

    public bool HasUnsent => _unsent.Count > 0;

    public void Add(Proposal proposal)
    {
        EndRoundIfRefused();
        _round ??= new EvaluationRound(leadership.Term, proposals.Round, state.Log.LastIndex);
        proposals.BeginEvaluation(proposal, state.Now);
        _unsent.Add(new AdmittedProposal(
            proposal.Kind, proposal.Data, proposal.Extensions, proposal.Session, proposal.Decoded, leadership.Timestamp)
        {
            AdmittedAt = state.Now,
            Timeout = proposal.Timeout,
            TraceParent = proposal.TraceParent,
            IsFromEffect = proposal.IsFromEffect,
            IdempotencyKey = proposal.IdempotencyKey,
        });
    }

    /// <summary>Sends the proposals that were admitted while the mailbox was drained.</summary>
    public void Send()
    {
        EndRoundIfRefused();
        if (HasUnsent)
        {
            output.TellStateMachine(new EvaluateProposals(_round!, [.. _unsent]));
            _unsent.Clear();
        }
    }

    /// <summary>Returns false for the late output of an earlier round, whose clients were told that nothing was done.</summary>
    public bool IsCurrent(EvaluationRound round)
    {
        EndRoundIfRefused();
        return round == _round;
    }

    private void EndRoundIfRefused()
    {
        if (_round is not null && _round.Number != proposals.Round)
        {
            _round = null;
            _unsent.Clear();
            output.TellStateMachine(new RoundEnded());
        }
    }
}
