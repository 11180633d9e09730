using Akka.Event;
using Raft.Actors.Storage.Snapshots;
using Raft.Settings;

namespace Raft.Actors.StateMachine;

/// <summary>Determines whether the state of a manual restore works and fits on this replica, without changing anything.</summary>
internal sealed partial class StateMachineActor
{
    // An upload is in its temporary file, in the newest snapshot, and in the snapshot that is being written.
    private const int CopiesOfUpload = 3;

    // A database adds indexes, partly filled pages and a write-ahead log to the data.
    private const int CopiesOfDurableState = 2;

    private static readonly Unavailable NoTrustedState = new("the state machine has no trusted state");

    // The restore for which a Tick.Prepare is in the mailbox; null if there is none.
    private long? _preparing;

    private bool CanPrepare => _disk is null && _fault is null && !IsStateUnavailable;

    private static StateReplacement NewReplacement(RestoreResources resources, RaftSettings settings) =>
        new(resources, failure => Context.GetLogger().Warning(
            "{Server} failed to stage a restore in {Directory}, and keeps it in memory: {Reason}",
            settings.PersistenceId, resources.Directory, failure.Message));

    private void OnCheckRestore(RestoreCheckRequested check)
    {
        // An interrupted attempt has taken part of its room already.
        var bytes = check.Request.Bytes;
        var missing = bytes - (_replacement.Status?.Bytes == bytes ? _replacement.Bytes : 0);
        if (missing > 0)
        {
            // A client that crashed may have left another state in memory. A live one only causes it to be read again.
            _replacement.DiscardPrepared();
        }

        var copies = _disk is null ? CopiesOfUpload : CopiesOfDurableState;
        check.Client.Tell(FindRestoreObstacle(check.Request, missing) is { } obstacle
            ? new RestoreRefused(obstacle, Outcome.NotDone)
            : check.Room with { NeededBytes = copies * missing });
    }

    private string? FindRestoreObstacle(CheckRestore request, long missingBytes)
    {
        if (request.StateMachine is { } name && name != StateMachineName)
        {
            return $"the backup is of the state machine '{name}', but the group has '{StateMachineName}'. If the class was only "
                + $"renamed, start the group with raft.state-machine.name = {name}";
        }

        if (_disk is not null)
        {
            return null;
        }

        return request.Bytes > settings.Snapshots.MaxRestoreBytes
            ? $"it has {request.Bytes} bytes; raise raft.snapshots.max-restore-bytes from {settings.Snapshots.MaxRestoreBytes}"
            : resources.FindHeapShortage(missingBytes);
    }

    private IRaftReply StartPreparing(long id)
    {
        if (!CanPrepare && _restoration is null)
        {
            return NoTrustedState;
        }

        if (_restoration is not null || _lastApplied < id)
        {
            return new RestorePreparing(_lastApplied + (_restoration?.NextChunk ?? 0));
        }

        if (_preparing is null)
        {
            _preparing = id;
            ContinuePreparing();
        }

        return _replacement.GetReadiness(id);
    }

    private void ContinuePreparing()
    {
        if (CanPrepare && _replacement.Prepare(_preparing!.Value, _stateMachine.BeginRestore))
        {
            Self.Tell(Tick.Prepare);
        }
        else
        {
            _preparing = null;
        }
    }

    private void OnCheckReplacement(CheckReplacement check)
    {
        if (!CanPrepare)
        {
            RaftFailure failure =
                _disk is null ? NoTrustedState : new RestoreRefused(StateReplacement.DurableStateUnsupported, Outcome.Unknown);
            Context.Parent.Tell(new ReplacementChecked(check.RestoreId, failure, IsValidated: false));
        }
        else if (_replacement.Prepare(check.RestoreId, _stateMachine.BeginRestore))
        {
            Self.Tell(check);
        }
        else
        {
            Context.Parent.Tell(_replacement.Check(check.RestoreId));
        }
    }
}
