using Akka.Event;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>Determines whether the state of a manual restore works and fits on this replica, without changing anything.</summary>
internal sealed class RestorePreparation(
    ReplicaContext replica, StateCondition condition, AppliedState state, StateLoader loader,
    StatePreloader preloader)
{
    // An upload is in its temporary file, in the newest snapshot, and in the snapshot that is being written.
    private const int CopiesOfUpload = 3;

    // A database takes twice its data, with indexes, partly filled pages and a write-ahead log. The upload's file is the third
    // copy. The trial is deleted before the state is restored, so they take the same room.
    private const int CopiesOfDurableState = 3;

    private static readonly Unavailable NoTrustedState = new("the state machine has no trusted state");

    // The restore for which a ReplicaTick.Prepare is in the mailbox; null if there is none.
    private long? _preparing;

    private bool CanPrepare => condition.Fault is null && !condition.IsUnavailable && !preloader.IsPreloading;

    private int Copies => state.Disk is null ? CopiesOfUpload : CopiesOfDurableState;

    public void OnCheckRestore(RestoreCheckRequested check)
    {
        // An interrupted attempt has taken part of its room already.
        var bytes = check.Request.Bytes;
        var missing = bytes - (state.Replacement.Status?.Bytes == bytes ? state.Replacement.Bytes : 0);
        if (missing > 0)
        {
            // A client that crashed may have left another state in memory. A live one only causes it to be read again.
            state.Replacement.DiscardPrepared();
        }

        check.Client.Tell(FindRestoreObstacle(check.Request, missing) is { } obstacle
            ? new RestoreRefused(obstacle, RaftOutcome.NotDone)
            : check.Room with { NeededBytes = Copies * missing });
    }

    private string? FindRestoreObstacle(CheckRestore request, long missingBytes)
    {
        if (request.StateMachine is { } name && name != state.StateMachineName)
        {
            return $"the backup is of the state machine '{name}', but the group has '{state.StateMachineName}'. If the class "
                + $"was only renamed, start the group with raft.state-machine.name = {name}";
        }

        return state.Disk is null ? replica.Resources.FindHeapShortage(missingBytes) : null;
    }

    public IRaftReply StartPreparing(long id)
    {
        if (!CanPrepare && !loader.IsLoading)
        {
            return NoTrustedState;
        }

        if (loader.IsLoading || state.LastApplied < id)
        {
            return new RestorePreparing(state.LastApplied + loader.LoadedChunks);
        }

        if (_preparing is null)
        {
            _preparing = id;
            ContinuePreparing();
        }

        return state.Replacement.GetReadiness(id);
    }

    public void ContinuePreparing()
    {
        if (CanPrepare && state.Replacement.Prepare(_preparing!.Value, BeginPreparing))
        {
            replica.Self.Tell(ReplicaTick.Prepare);
        }
        else
        {
            _preparing = null;
        }
    }

    public void OnCheckReplacement(CheckReplacement check)
    {
        if (!CanPrepare)
        {
            replica.Node.Tell(new ReplacementChecked(check.RestoreId, NoTrustedState, IsValidated: false));
        }
        else if (state.Replacement.Prepare(check.RestoreId, BeginPreparing))
        {
            replica.Self.Tell(check);
        }
        else
        {
            replica.Node.Tell(state.Replacement.Check(check.RestoreId));
        }
    }

    /// <summary>Deletes the trial that a crash has left, which may be as large as the state.</summary>
    public void DeleteAbandonedTrial()
    {
        try
        {
            replica.Resources.Files?.DeleteTrial();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            replica.Log.Warning(
                "{Server} failed to delete the trial of a restore: {Reason}", replica.Settings.PersistenceId, failure.Message);
        }
    }

    private IStateMachineRestore BeginPreparing() =>
        state.Disk is null ? state.BeginRestore() : TrialRestore.Begin(replica, state.Machine);
}
