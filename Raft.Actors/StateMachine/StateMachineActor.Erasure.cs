namespace Raft.Actors.StateMachine;

/// <summary>Erases deleted data from the state on disk and from the quarantine.</summary>
internal sealed partial class StateMachineActor
{
    private void OnErase(EraseState erase)
    {
        if (FindErasureDelay(erase.Index) is { } delay)
        {
            erase.Client.Tell(new ErasureProgress(delay));
            return;
        }

        Commit();
        try
        {
            files.RequireErasable();
            erase.Client.Tell(_disk?.EraseDeleted() == false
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
            files.DeleteQuarantine();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return new InvalidRequest($"it failed to delete its quarantine: {failure.Message}");
        }

        Context.Parent.Tell(new StateErased(index));
        return new ErasureProgress("it has cleaned its state");
    }

    private string? FindErasureDelay(long index)
    {
        if (_fault is not null || IsStateUnavailable || _lastApplied < index)
        {
            return $"it has not applied entry {index}";
        }

        // The quarantine may hold the only correct state.
        if (_sessions.Dispute is not null || _quarantineWriter is not null)
        {
            return "the replicas differ; run 'raftctl verify'";
        }

        if (_replacement.Status is not null)
        {
            return "a restore is in progress";
        }

        return _sessions.FindRetainer(index) is { } session
            ? $"session {session} retains an earlier result"
            : null;
    }
}
