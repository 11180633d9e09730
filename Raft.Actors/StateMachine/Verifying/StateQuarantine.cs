using Akka.Event;
using Raft.Actors.StateMachine.Replica;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>Keeps a copy of a state that is about to be replaced, because it may be the only correct one.</summary>
internal sealed class StateQuarantine(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, BackgroundReaders readers)
{
    private IActorRef? _quarantineWriter;

    public bool IsWriting => _quarantineWriter is not null;

    /// <summary>
    /// Saves a differing in-memory state to the quarantine directory. An on-disk state is moved there later, just before the
    /// leader's state is fetched.
    /// </summary>
    public void SaveSnapshot(GroupIdentity group, LogEntry result)
    {
        if (state.Disk is not null || _quarantineWriter is not null
            || readers.TakeCanonicalSnapshot(out _, verb: "quarantine") is not { } snapshot)
        {
            return;
        }

        var content = QuarantineBackup.Write(replica, state, group, snapshot);
        var steps = replica.Files.QuarantineSnapshot(result.Term, result.Index, content);
        _quarantineWriter = readers.Start(steps, snapshot, bytesPerSecond: 0);
    }

    public void OnQuarantineEnded(IActorRef reader, Exception? failure)
    {
        if (reader.Equals(_quarantineWriter))
        {
            _quarantineWriter = null;
            readers.OnReadFailed("quarantine", failure);
        }
    }

    public void MoveFiles()
    {
        try
        {
            // If the end of the last repair is not stored, this state would be deleted as that repair's leftover.
            marks.Flush();
            var target = replica.Files.QuarantineState(marks.Current);
            marks.Save(marks.Current with { IsQuarantined = true });
            condition.CancelQuarantine();
            replica.Log.Warning("{Server} moved its old state to {Path}", replica.Settings.PersistenceId, target);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            replica.Log.Error(
                "{Server} failed to move its old state to the quarantine: {Reason}. Stop the server, move its state "
                    + "files elsewhere, and start it again",
                replica.Settings.PersistenceId, exception.Message);
        }
    }
}
