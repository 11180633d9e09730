using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Restore;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>Erases deleted data from the state on disk, the copy of the last stop, and the quarantine.</summary>
internal sealed class StateEraser(
    ReplicaContext replica, StateCondition condition, AppliedState state, StateQuarantine quarantine)
{
    public void OnErase(EraseState erase)
    {
        if (FindErasureDelay(erase.Index) is { } delay)
        {
            erase.Client.Tell(new ErasureProgress(delay) { AwaitsRestore = state.Replacement.Status is not null });
            return;
        }

        state.Commit();
        try
        {
            replica.Files.RequireErasable();
            erase.Client.Tell(state.Disk?.EraseDeleted() == false
                ? new ErasureProgress("it is cleaning its state, which a backup or a state transfer delays")
                : EraseQuarantine(erase.Index));
        }
        catch (NotSupportedException refusal)
        {
            erase.Client.Tell(new InvalidRequest(refusal.Message));
        }
    }

    private IRaftReply EraseQuarantine(long index)
    {
        try
        {
            replica.Files.DeleteStopCopy();
            replica.Files.DeleteQuarantine();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return new InvalidRequest($"it failed to delete its quarantine: {failure.Message}");
        }

        replica.Node.Tell(new StateErased(index));
        return new ErasureProgress("it has cleaned its state");
    }

    private string? FindErasureDelay(long index)
    {
        if (condition.Fault is not null || condition.IsUnavailable || state.LastApplied < index)
        {
            return $"it has not applied entry {index}";
        }

        // The quarantine may hold the only correct state.
        if (state.Sessions.Dispute is not null || quarantine.IsWriting)
        {
            return "the replicas differ; run 'raftctl replica verify'";
        }

        if (state.Replacement.Status is not null)
        {
            return "a restore is in progress. Wait for it, or run 'raftctl backup cancel-restore'. An erasure discards one "
                + $"that has been idle for {StateReplacement.IdleTimeoutMilliseconds / 1000} s";
        }

        return state.Sessions.FindRetainer(index) is { } session
            ? $"session {session} retains an earlier result"
            : null;
    }
}
