using Akka.Event;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>Hashes the state at a graceful stop, and compares a replayed state with the hash that the node expects.</summary>
internal sealed class ReplayHashes(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, BackgroundReaders readers)
{
    private (IActorRef Reader, RecordedHash Position, StateHasher Hasher)? _stop;
    private bool _hasRecordedBacklog;

    /// <summary>Returns false, and stops the state machine, if the state has another hash or fails to hash.</summary>
    public bool TryVerify(RecordedHash expected)
    {
        var hash = HashNow(out var failure);
        if (failure is not null)
        {
            // A damaged state is replaced like any other. Otherwise the node tries the whole replay again.
            var cause = failure is StateDamagedException ? failure : new ReplayUncheckedException(expected, failure);
            replica.Control.Fail(new StateMachineFault(expected.Index, expected.Term, expected.Index, cause));
            return false;
        }

        // With another format, the application declares that the two builds' snapshots cannot be compared.
        if (hash is not { } actual || actual.Format != expected.Hash.Format)
        {
            replica.Log.Warning(
                "{Server} did not check its replay up to entry {Index}: its state has no hash of the recorded format",
                replica.Settings.PersistenceId, expected.Index);
            return true;
        }

        if (actual == expected.Hash)
        {
            return true;
        }

        var mismatch = new ReplayMismatchException(expected, actual);
        replica.Control.Fail(new StateMachineFault(expected.Index, expected.Term, expected.Index, mismatch));
        return false;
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
        else if (readers.TakeCanonicalSnapshot(out _) is { } snapshot)
        {
            var hasher = new StateHasher(state.Sessions.CanonicalBytes(), snapshot);
            var reader = readers.Start(hasher.Steps(), snapshot, bytesPerSecond: 0);
            var position = new RecordedHash(state.LastApplied, state.LastAppliedTerm, default)
            {
                Journal = request.Journal,
                IsAcknowledged = request.IsAcknowledged,
            };
            _stop = (reader, position, hasher);
        }
        else
        {
            replica.Node.Tell(new StopRecorded(NeedsSnapshot: true));
        }
    }

    public void OnHashEnded(IActorRef reader, Exception? failure)
    {
        if (_stop is not { } stop || !reader.Equals(stop.Reader))
        {
            return;
        }

        readers.OnReadFailed("hash", failure);
        if (stop.Hasher.Hash is { } hash)
        {
            marks.Save(marks.Current with { LastStop = stop.Position with { Hash = hash } });
        }

        replica.Node.Tell(new StopRecorded(NeedsSnapshot: stop.Hasher.Hash is null || !marks.AreStored));
    }

    private bool TryRecordNow(JournalIdentity journal, bool isAcknowledged)
    {
        if (state is not { Disk: null, Layer: null } || !replica.Settings.AreChecksEnabled)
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
