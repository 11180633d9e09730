using Akka.Event;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>Hashes the state at a graceful stop, and compares a replayed state with the hash that the node expects.</summary>
internal sealed class ReplayHashes(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, BackgroundReaders readers)
{
    private (IActorRef Reader, RecordStop Request, RecordedHash Position, StateHasher Hasher)? _stop;
    private IActorRef? _copyWriter;
    private bool _hasRecordedBacklog;
    private bool _hasRunCommands;

    /// <summary>
    /// Checks the state after a batch, if a hash is recorded for its last entry. Returns false, and stops the state machine, if
    /// the state differs or cannot be compared.
    /// </summary>
    public bool TryVerify(RecordedHash? expected, int commands)
    {
        _hasRunCommands |= commands > 0;
        if (expected is null)
        {
            return true;
        }

        var isOwnDue = expected.Overruled?.Index == state.LastApplied && _hasRunCommands && state.IsOfApplication;
        var cause = isOwnDue ? FindFault(expected.Overruled!, isOverruled: true) : null;
        cause ??= expected.Index == state.LastApplied ? FindFault(expected, isOverruled: false) : null;
        if (cause is not null)
        {
            replica.Control.Fail(new StateMachineFault(state.LastApplied, state.LastAppliedTerm, state.LastApplied, cause));
        }

        return cause is null;
    }

    /// <summary>
    /// Stores the hash before a command that has thrown runs again. It leaves no state to hash at the stop, and the build that
    /// fixes it replays all earlier commands.
    /// </summary>
    public void RecordBeforeFailure(ApplyCommitted committed)
    {
        if (state.LastApplied + 1 == replica.Failed?.First && !(committed.Expected?.Index >= state.LastApplied))
        {
            _ = TryRecordNow(committed.Journal, isAcknowledged: false);
        }
    }

    /// <summary>Stores the hash between two batches, because the node may stop before a backlog has been applied.</summary>
    public void RecordIfStopIsOverdue(ApplyCommitted committed)
    {
        if (replica.Busy.PendingStop is not { } stop || replica.Clock.HighResMonotonicClock < stop.DueAt
            || _hasRecordedBacklog || committed.Expected?.Index >= state.LastApplied)
        {
            return;
        }

        _hasRecordedBacklog = true;
        if (TryRecordNow(stop.Journal, stop.IsAcknowledged))
        {
            replica.Log.Warning(
                "{Server} was still applying a backlog at its stop; its next replay may be checked only up to entry {Index}",
                replica.Settings.PersistenceId, state.LastApplied);
        }
    }

    public void OnRecordStop(RecordStop request)
    {
        if (state.Disk is not null || condition.Fault is not null || condition.IsUnavailable)
        {
            // The actor finishes this message before it stops, and the node must not wait in vain if the commit throws.
            replica.Node.Tell(new StopRecorded(NeedsSnapshot: false));
            state.Commit();
        }
        else if (readers.TakeCanonicalSnapshot(out _, isRecorded: true) is { } snapshot)
        {
            var hasher = new StateHasher(state.Sessions.CanonicalBytes(), snapshot);
            var reader = readers.Start(hasher.Steps(), snapshot, bytesPerSecond: 0);
            var position = new RecordedHash(state.LastApplied, state.LastAppliedTerm, default)
            {
                Journal = request.Journal,
                IsAcknowledged = request.IsAcknowledged,
            };
            _stop = (reader, request, position, hasher);
        }
        else
        {
            replica.Node.Tell(new StopRecorded(NeedsSnapshot: true));
        }
    }

    public void OnHashEnded(IActorRef reader, Exception? failure)
    {
        if (reader.Equals(_copyWriter))
        {
            readers.OnReadFailed("copy", failure);
            replica.Node.Tell(new StopRecorded(NeedsSnapshot: failure is not null));
            return;
        }

        if (_stop is not { } stop || !reader.Equals(stop.Reader))
        {
            return;
        }

        readers.OnReadFailed("hash", failure);
        if (stop.Hasher.Hash is { } hash)
        {
            marks.Save(marks.Current with { LastStop = stop.Position with { Hash = hash } });
        }

        var isStored = stop.Hasher.Hash is not null && marks.AreStored;
        if (!isStored || !TrySaveCopy(stop.Request, marks.Current.LastStop!))
        {
            replica.Node.Tell(new StopRecorded(NeedsSnapshot: !isStored));
        }
    }

    private Exception? FindFault(RecordedHash expected, bool isOverruled)
    {
        var hash = HashNow(out var failure);
        if (failure is not null)
        {
            return Unchecked(expected, failure);
        }

        if (hash is not { } actual || actual.Format != expected.Hash.Format)
        {
            return FindFaultInOtherFormat(expected, hash);
        }

        return isOverruled || actual == expected.Hash ? null : new ReplayMismatchException(expected, actual);
    }

    private Exception? FindFaultInOtherFormat(RecordedHash expected, StateHash? replayed)
    {
        if (!_hasRunCommands || replayed?.Value == expected.Hash.Value)
        {
            return null;
        }

        // This server runs those commands for the first time. Consistency checks compare it once the formats are equal.
        if (expected.IsOfOthers || !state.IsOfApplication)
        {
            replica.Log.Info(
                "{Server} did not compare its state at entry {Index} with a hash of another format",
                replica.Settings.PersistenceId, expected.Index);
            return null;
        }

        // This build can hash the state that the previous one has left, and so compare the two in its own format.
        if (LoadCopy(expected.Hash) is { } obstacle)
        {
            return new ReplayFormatException(expected, obstacle);
        }

        var stopped = HashNow(out var failure);
        if (failure is not null)
        {
            return Unchecked(expected, failure);
        }

        // A build without hashes continues with the copy, which is the acknowledged state.
        return stopped is { } original && replayed is { } actual && actual != original
            ? new ReplayMismatchException(expected with { Hash = original }, actual)
            : null;
    }

    // A damaged state is replaced like any other. Otherwise the node tries the whole replay again.
    private static Exception Unchecked(RecordedHash expected, Exception failure) =>
        failure is StateDamagedException ? failure : new ReplayUncheckedException(expected, failure);

    /// <summary>Starts saving the state for a build with another format. Returns false if there is nothing to wait for.</summary>
    private bool TrySaveCopy(RecordStop request, RecordedHash recorded)
    {
        if (!request.SavesCopy || !state.IsOfApplication || state.LastApplied != recorded.Index
            || condition.Fault is not null || condition.IsUnavailable
            || readers.TakeCanonicalSnapshot(out _, verb: "copy") is not { } snapshot)
        {
            return false;
        }

        var content = QuarantineBackup.Write(replica, state, request.Group, snapshot);
        _copyWriter = readers.Start(replica.Files.WriteStopCopy(recorded.Hash, content), snapshot, bytesPerSecond: 0);
        return true;
    }

    /// <summary>Replaces the state with the copy that has a hash. Returns why that has failed, or null.</summary>
    private string? LoadCopy(StateHash hash)
    {
        try
        {
            if (replica.Files.ReadStopCopy(hash) is not { } backup)
            {
                return "no graceful stop has saved a copy of that state";
            }

            using (var restore = state.BeginRestore())
            {
                BackupRecords.ReadBlocks(backup).ForEach(restore.Add);
                restore.Check();
                restore.Complete();
            }

            state.NotifyRestored();
            return null;
        }
        catch (Exception failure)
        {
            return $"it failed to load the copy of that state: {failure.Message}";
        }
    }

    private bool TryRecordNow(JournalIdentity journal, bool isAcknowledged)
    {
        if (state is not { Disk: null, Layer: null } || !replica.Settings.AreChecksEnabled || state.Trials.HasFailed)
        {
            return false;
        }

        if (HashNow(out var failure) is not { } hash)
        {
            readers.OnReadFailed("hash", failure);
            return false;
        }

        var recorded = new RecordedHash(state.LastApplied, state.LastAppliedTerm, hash)
        {
            Journal = journal,
            IsAcknowledged = isAcknowledged,
        };
        marks.Save(marks.Current with { LastStop = recorded });
        return true;
    }

    // This blocks the actor on purpose: no query, snapshot or backup may see the state before the result is known.
    private StateHash? HashNow(out Exception? failure)
    {
        failure = null;
        try
        {
            state.Commit();
            using var snapshot = readers.TakeCanonicalSnapshotOrThrow();
            var hasher = snapshot is null ? null : new StateHasher(state.Sessions.CanonicalBytes(), snapshot);
            _ = hasher?.Steps().Sum();
            return hasher?.Hash;
        }
        catch (Exception exception)
        {
            failure = exception;
            return null;
        }
    }
}
