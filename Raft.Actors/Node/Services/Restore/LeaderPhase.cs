using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Services.Restore;

/// <summary>
/// Tracks, for one term, what <see cref="PhaseRules"/> needs to know from the leader: its last write, and the pause of writes
/// that a restore has asked for. The pause only lets a restore succeed. Its last step is safe without it, because it is
/// checked against the last write.
/// </summary>
internal sealed class LeaderPhase(NodeState state, NodeOutput output, StateMachineProxy machine, LeaderState leadership)
{
    // The entries of earlier terms are not examined, so the first entry of this one stands for them.
    private long _lastWrite = leadership.Commitment.StartIndex;
    private (long RestoreId, TimeSpan Until) _pause;

    public GroupPhase Current => PhaseRules.PhaseOf(
        state.Configuration, machine.Applied.Restore, _pause.RestoreId != 0 && state.Now < _pause.Until ? _pause.RestoreId : 0);

    public SavedIndex LastWrite => new(leadership.Term, _lastWrite);

    /// <summary>Returns the refusal of a read or a write; null if the phase allows it.</summary>
    public Unavailable? FindRefusal(GroupAction action) => PhaseRules.FindRefusal(Current, action) is { } reason
        ? new Unavailable(reason)
        : null;

    /// <summary>Refuses writes for a while, or until the restore's upload is completed or cancelled.</summary>
    public void Pause(long restoreId)
    {
        // A late request of an earlier restore must not end the pause of this one.
        if (machine.Applied.Restore?.RestoreId != restoreId)
        {
            return;
        }

        if (Current == GroupPhase.Restoring)
        {
            output.Logger.Info(
                "{Server} paused the writes, so that restore {RestoreId} can save the state", state.Name, restoreId);
        }

        _pause = (restoreId, state.Now + ChangePhase.PauseTimeout);
    }

    /// <summary>Records the index of a command, a transaction or a restore's last step that the leader appends.</summary>
    public void OnWrite(long index) => _lastWrite = index;
}
