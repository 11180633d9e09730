using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Services.Transactions;

/// <summary>Extends the time for which a typed state machine may begin deliveries, as a majority confirms this leader.</summary>
internal sealed class DeliveryLeaseRenewal(
    NodeState state, StateMachineProxy machine, LeaderState leadership, LeadershipTransferTracker leadershipTransfer)
{
    public void Renew()
    {
        if (!machine.Profile.HasTransactions || leadershipTransfer.IsInProgress
            || leadership.ConfirmedAt is not { } confirmedAt)
        {
            return;
        }

        // A single voter gets no heartbeat responses, and nothing can replace it.
        var isAlone = state.Configuration.QuorumSize == 1 && state.IsVoter;
        var until = isAlone ? TimeSpan.MaxValue : confirmedAt + state.Settings.LeaderLeaseTimeout;
        machine.Shared.DeliveryLease.Renew(leadership.Term, until);
    }
}
