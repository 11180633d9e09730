using Raft.Actors.Node.Leader.Administration;
using Raft.Actors.Node.Leader.LeadershipTransfers;
using Raft.Actors.Node.Leader.Tracking;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Phases;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Leader;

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
