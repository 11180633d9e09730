using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Services.Restore;

/// <summary>Opens a waiting group, or pauses the writes of a serving one, as far as <see cref="PhaseRules"/> allows.</summary>
internal sealed class PhaseChanges(
    NodeState state, NodeOutput output, LeaderPhase phase, LeadershipTransferTracker leadershipTransfer,
    ConfigurationChanges changes, RestoreRequests restores)
{
    public void OnRequest(ChangePhase request)
    {
        if (request.Open == state.Configuration.Identity && state.Configuration.IsWaiting)
        {
            if (!request.IsRestored && PhaseRules.FindRefusal(phase.Current, GroupAction.Init) is { } reason)
            {
                output.Reply(new ConfigurationRefused(reason));
                return;
            }

            // The client repeats its request if another change is in the way.
            if (!leadershipTransfer.IsInProgress && changes.BlockedReason is null)
            {
                changes.Append(state.Configuration.Opened());
            }
        }

        phase.Pause(request.PauseFor);
        var history = state.Configurations;
        output.Reply(new ConfigurationInfo(history.LatestIndex, state.Configuration, history.IsLatestCommitted)
        {
            Phase = new PhaseStatus(phase.Current, phase.LastWrite, restores.IsUnused()),
        });
    }
}
