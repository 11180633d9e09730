using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>Determines whether the state of a manual restore works and fits on this replica, without changing anything.</summary>
internal sealed class RestorePreparation(
    ReplicaContext replica, StateCondition condition, AppliedState state, StateLoader loader,
    StatePreloader preloader)
{
    // An upload is in its temporary file, in the newest snapshot, and in the snapshot that is being written.
    private const int CopiesOfUpload = 3;

    // A database adds indexes, partly filled pages and a write-ahead log to the data.
    private const int CopiesOfDurableState = 2;

    private static readonly Unavailable NoTrustedState = new("the state machine has no trusted state");

    // The restore for which a ReplicaTick.Prepare is in the mailbox; null if there is none.
    private long? _preparing;

    private bool CanPrepare =>
        state.Disk is null && condition.Fault is null && !condition.IsUnavailable && !preloader.IsPreloading;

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

        var copies = state.Disk is null ? CopiesOfUpload : CopiesOfDurableState;
        check.Client.Tell(FindRestoreObstacle(check.Request, missing) is { } obstacle
            ? new RestoreRefused(obstacle, RaftOutcome.NotDone)
            : check.Room with { NeededBytes = copies * missing });
    }

    private string? FindRestoreObstacle(CheckRestore request, long missingBytes)
    {
        if (request.StateMachine is { } name && name != state.StateMachineName)
        {
            return $"the backup is of the state machine '{name}', but the group has '{state.StateMachineName}'. If the class "
                + $"was only renamed, start the group with raft.state-machine.name = {name}";
        }

        if (state.Disk is not null)
        {
            return null;
        }

        return request.Bytes > replica.Settings.Snapshots.MaxRestoreBytes
            ? $"it has {request.Bytes} bytes; raise raft.snapshots.max-restore-bytes from "
                + $"{replica.Settings.Snapshots.MaxRestoreBytes}"
            : replica.Resources.FindHeapShortage(missingBytes);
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
        if (CanPrepare && state.Replacement.Prepare(_preparing!.Value, state.BeginRestore))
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
            RaftFailure failure =
                state.Disk is null
                    ? NoTrustedState
                    : new RestoreRefused(StateReplacement.DurableStateUnsupported, RaftOutcome.Unknown);
            replica.Node.Tell(new ReplacementChecked(check.RestoreId, failure, IsValidated: false));
        }
        else if (state.Replacement.Prepare(check.RestoreId, state.BeginRestore))
        {
            replica.Self.Tell(check);
        }
        else
        {
            replica.Node.Tell(state.Replacement.Check(check.RestoreId));
        }
    }
}
