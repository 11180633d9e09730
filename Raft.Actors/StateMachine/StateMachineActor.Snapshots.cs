using Akka.Persistence;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine;

/// <summary>The store from which snapshot chunks are loaded during a restore, and the retry policy.</summary>
/// <param name="Store">The snapshot store plugin; <c>ActorRefs.Nobody</c> if there is none.</param>
/// <param name="Keys">Maps chunks to their keys in the store.</param>
/// <param name="MinBackoff">The initial delay before an unreachable store is retried. It doubles with each failure.</param>
/// <param name="MaxBackoff">The maximum retry delay.</param>
/// <param name="Seed">The seed for the backoff's jitter.</param>
internal sealed record SnapshotSource(IActorRef Store, SnapshotKeys Keys, TimeSpan MinBackoff, TimeSpan MaxBackoff, int Seed);

/// <summary>Takes snapshots of the state and restores the state from snapshots.</summary>
internal sealed partial class StateMachineActor
{
    private readonly Random _random = new(snapshots.Seed);
    private readonly List<ApplyCommitted> _deferred = [];
    private StateRestoration? _restoration;
    private StateReplacement _replacement = NewReplacement(resources, settings);

    /// <summary>
    /// True from a restore request until a restore succeeds. No entries are applied and no queries run in that time.
    /// </summary>
    private bool _isWaitingForState;

    protected override void PostStop()
    {
        using (_disk)
        {
            _restoration?.End();
            _replacement.Dispose();
            _fetch?.State.Dispose();
        }
    }

    private void OnTakeView(TakeView take)
    {
        if (_fault is not null || IsStateUnavailable)
        {
            Context.Parent.Tell(new SnapshotFailed(take.Number, "the state machine has no trusted state"));
            return;
        }

        if (_disk is not null)
        {
            Commit();
            Context.Parent.Tell(new ViewTaken(take.Number, _reported.Index, _reported.Term, [], null, View: null));
            return;
        }

        try
        {
            var view = _stateMachine.TakeSnapshot();
            Context.Parent.Tell(new ViewTaken(
                take.Number, _lastApplied, _lastAppliedTerm, SessionBlocks.Write(_sessions), _replacement.Write(), view));
        }
        catch (Exception exception)
        {
            Context.Parent.Tell(
                new SnapshotFailed(take.Number, $"the state machine failed to take a snapshot: {exception.Message}"));
            if (exception is StateDamagedException damage)
            {
                ReportDamage(damage);
            }
        }
    }

    /// <summary>
    /// Replaces the state with an uploaded snapshot at the entry's index. Returns false if that fails, which faults this
    /// replica.
    /// </summary>
    private bool TryReplace(LogEntry entry, out IRaftReply? response)
    {
        var backupTime = _replacement.LogTime;
        try
        {
            // The restore was accepted by a leader with in-memory state. On-disk state does not persist the earlier steps of
            // a restore, so a server with on-disk state would diverge.
            response = _disk is null
                ? _replacement.Complete(entry, _stateMachine.BeginRestore)
                : throw new NotSupportedException(StateReplacement.DurableStateUnsupported);
            if (response is SnapshotRestored restored && restored.Index == entry.Index)
            {
                _sessions.SkipTo(backupTime);
                _sessions.StartEpoch(entry, EpochCause.Restore).StartIn(_stateMachine);
            }

            return true;
        }
        catch (Exception exception)
        {
            response = null;
            Fault(entry.Index, entry.Term, entry.Index, exception);
            return false;
        }
    }

    /// <summary>
    /// Starts a restore and cancels the one in progress. The latest request wins, because the log continues from a snapshot
    /// that the leader sent while an older one was being read.
    /// </summary>
    private void OnRestore(RestoreState restore)
    {
        _restoration?.End();
        (_restoration, _isWaitingForState) = (null, true);
        StopHashing();
        _replacement.DiscardPrepared();
        if (restore.Snapshot.Index < _isolation?.Index)
        {
            FailRestore(restore.Snapshot, $"it is not trusted, because {_isolation.Reason}");
            return;
        }

        if (TryRestoreFromDisk(restore.Snapshot))
        {
            return;
        }

        _restoration = new StateRestoration(
            restore with { LibraryOnly = restore.LibraryOnly && _disk is null },
            SessionBlocks.BeginRestore(codec, sessions => _sessions = sessions),
            _stateMachine.BeginRestore,
            NewReplacement(resources, settings));
        LoadNextChunk();
    }

    private void LoadNextChunk()
    {
        if (_restoration is { } restoration)
        {
            snapshots.Store.Tell(snapshots.Keys.Load(restoration.Snapshot.Number, restoration.NextChunk), Self);
        }
    }

    private void OnChunkLoaded(LoadSnapshotResult loaded)
    {
        // Ignore a chunk that was loaded for a superseded restore.
        if (_restoration is not { } restoration
            || loaded.ToSequenceNr != SnapshotKeys.SequenceNr(restoration.Snapshot.Number, restoration.NextChunk))
        {
            return;
        }

        bool isDone;
        try
        {
            isDone = restoration.AddChunk(loaded);
        }
        catch (Exception exception)
        {
            // AddChunk also runs the application's restore code. After any exception the snapshot is unusable and the state
            // is unchanged.
            FailRestore(restoration.Snapshot, exception.Message);
            return;
        }

        if (!isDone)
        {
            LoadNextChunk();
            return;
        }

        _replacement.Dispose();
        _replacement = restoration.Replacement;
        _lastApplied = restoration.Snapshot.Content.Index;
        _lastAppliedTerm = restoration.Snapshot.Content.Term;
        _version = restoration.Snapshot.Content.Configuration.StateMachineVersion;
        EndRestoration();
        (_invalidReason, _isolation, _mustQuarantineState) = (null, null, false);
        NotifyRestoreObserver(restoration);
        if (_isolation is { } isolation)
        {
            FailRestore(restoration.Snapshot, isolation.Reason);
            return;
        }

        ScheduleCommit();
        OnRestored(restoration.Snapshot);
    }

    /// <summary>Completes a restore: the state now includes everything in the snapshot.</summary>
    private void OnRestored(StoredSnapshot snapshot)
    {
        _isWaitingForState = false;
        SaveMarks(_marks with { Outvoted = null, IsQuarantined = false });
        _reported = snapshot.Index > _reported.Index ? (snapshot.Index, snapshot.Content.Term) : _reported;
        PublishQuota();
        PublishDispute();
        Context.Parent.Tell(new StateRestored(snapshot));
        ScheduleTimedCommand();
        ApplyDeferred();
    }

    private void ApplyDeferred()
    {
        ApplyCommitted[] deferred = [.. _deferred];
        _deferred.Clear();
        Array.ForEach(deferred, OnReceive);
    }

    private void NotifyRestoreObserver(StateRestoration restoration)
    {
        try
        {
            if (!restoration.IsLibraryOnly)
            {
                (_stateMachine as IRestoreObserver)?.OnRestored(Revision);
            }
        }
        catch (Exception exception)
        {
            Fault(_lastApplied, _lastAppliedTerm, _lastApplied, exception);
        }
    }

    private void OnChunkLoadFailed(LoadSnapshotFailed failed)
    {
        if (_restoration is not { } restoration)
        {
            return;
        }

        if (ChunkReader.IsDamage(failed.Cause))
        {
            FailRestore(restoration.Snapshot, failed.Cause.Message);
            return;
        }

        // The store is temporarily unreachable. Keep retrying, because a snapshot from the leader would need the store too.
        restoration.LoadFailures++;
        Timers.StartSingleTimer(
            Tick.Load,
            Tick.Load,
            Backoff.Exponential(snapshots.MinBackoff, snapshots.MaxBackoff, restoration.LoadFailures, _random));
    }

    /// <summary>
    /// Reports a failed restore to the node, and fails the requests that wait for deferred entries. The node resends those
    /// entries after the next successful restore.
    /// </summary>
    private void FailRestore(StoredSnapshot snapshot, string reason)
    {
        EndRestoration();
        foreach (var pending in _deferred.SelectMany(static committed => committed.Replies))
        {
            pending.Client.Tell(new StateMachineFailed(pending.Index, reason, Outcome.Unknown));
        }

        _deferred.Clear();
        Context.Parent.Tell(new RestoreFailed(snapshot, reason));
    }

    private void EndRestoration()
    {
        _restoration?.End();
        _restoration = null;
        Timers.Cancel(Tick.Load);
    }

    private void Defer(ApplyCommitted committed)
    {
        if (_restoration is not null || _fetch is not null)
        {
            _deferred.Add(committed);
            return;
        }

        foreach (var pending in committed.Replies)
        {
            pending.Client.Tell(new StateMachineFailed(pending.Index, "the state is lost", Outcome.Unknown));
        }
    }

    private enum Tick
    {
        Load,
        Prepare,
        CommandDue,
        ReleaseSpace,
        Commit,
        FetchTimeout,
        Scrub,
    }
}
