using Akka.Persistence;
using Raft.Actors.Common;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine;

/// <summary>Restores the state from a snapshot, and holds back the entries that are committed meanwhile.</summary>
internal sealed class SnapshotRestorer(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, TimedCommands timedCommands,
    ReplicaChecks checks, DurableState durable, StateFetcher fetcher, SnapshotPreloader preloader)
{
    private readonly List<ApplyCommitted> _deferred = [];
    private StateRestoration? _restoration;

    public bool IsRestoring => _restoration is not null;

    public long RestoredChunks => _restoration?.NextChunk ?? 0;

    /// <summary>
    /// Starts a restore and cancels the one in progress. The latest request wins, because the log continues from a snapshot
    /// that the leader sent while an older one was being read.
    /// </summary>
    public void OnRestore(RestoreState restore)
    {
        _restoration?.End();
        _restoration = null;
        condition.BeginWaiting();
        checks.StopHashing();
        state.Replacement.DiscardPrepared();
        if (restore.Snapshot.Index < condition.Isolation?.Index)
        {
            FailRestore(restore.Snapshot, $"it is not trusted, because {condition.Isolation.Reason}");
            return;
        }

        if (TryRestoreFromDisk(restore.Snapshot))
        {
            return;
        }

        _restoration = preloader.Take(restore.Snapshot)
            ?? state.BeginRestoration(restore with { LibraryOnly = restore.LibraryOnly && state.Disk is null });
        LoadNextChunk();
    }

    /// <summary>
    /// Handles a restore request without reading the snapshot, if the on-disk state already includes the snapshot's last
    /// entry, or if the snapshot is a checkpoint, which contains no state.
    /// </summary>
    /// <returns>False if the snapshot must be read from the snapshot store.</returns>
    private bool TryRestoreFromDisk(StoredSnapshot snapshot)
    {
        var content = snapshot.Content;
        if (state.Disk is not null)
        {
            state.BindToGroup(content.Configuration.Identity);
            fetcher.FailFetch("another snapshot is being restored");
            if (durable.ContainsEntry(content.Index, content.Term))
            {
                OnRestored(snapshot);
                return true;
            }

            state.Commit();
        }

        if (!Checkpoint.Is(content))
        {
            return false;
        }

        FailRestore(snapshot, state.Disk is null
            ? DurableState.NotDurable
            : condition.InvalidReason ?? $"its on-disk state ends with entry {state.LastApplied}");
        return true;
    }

    public void LoadNextChunk()
    {
        if (_restoration is { } restoration)
        {
            replica.Snapshots.Load(restoration.Snapshot, restoration.NextChunk, replica.Self);
        }
    }

    public void OnChunkLoaded(LoadSnapshotResult loaded)
    {
        if (_restoration is not { } restoration || !restoration.IsNextChunk(loaded))
        {
            return;
        }

        // The store reads the next chunk while the state machine takes this one.
        if (restoration.NextChunk < restoration.Snapshot.Chunks)
        {
            replica.Snapshots.Load(restoration.Snapshot, restoration.NextChunk + 1, replica.Self);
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
            return;
        }

        var content = restoration.Snapshot.Content;
        state.AdoptReplacement(restoration.Replacement);
        state.AdvanceTo(content.Index, content.Term);
        state.SetVersion(content.Configuration.StateMachineVersion);
        EndRestoration();
        condition.Trust();
        condition.CancelQuarantine();
        NotifyRestoreObserver(restoration);
        if (condition.Isolation is { } isolation)
        {
            FailRestore(restoration.Snapshot, isolation.Reason);
            return;
        }

        state.ScheduleCommit();
        OnRestored(restoration.Snapshot);
    }

    /// <summary>Completes a restore: the state now includes everything in the snapshot.</summary>
    private void OnRestored(StoredSnapshot snapshot)
    {
        condition.EndWaiting();
        marks.Save(marks.Current with { Outvoted = null, IsQuarantined = false });
        state.CountAsReported(snapshot.Content);
        state.MeasureUsage();
        state.PublishDispute();
        replica.Node.Tell(new StateRestored(snapshot));
        timedCommands.Schedule();
        replica.Control.ApplyDeferred();
    }

    private void NotifyRestoreObserver(StateRestoration restoration)
    {
        try
        {
            if (!restoration.IsLibraryOnly)
            {
                state.NotifyRestored();
            }
            else
            {
                replica.Changes?.Restored(state.Revision);
            }
        }
        catch (Exception exception)
        {
            replica.Control.Fail(new StateMachineFault(state.LastApplied, state.LastAppliedTerm, state.LastApplied, exception));
        }
    }

    public void OnChunkLoadFailed(LoadSnapshotFailed failed)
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
        replica.Timers.StartSingleTimer(
            ReplicaTick.Load,
            ReplicaTick.Load,
            Backoff.Exponential(
                replica.Snapshots.MinBackoff, replica.Snapshots.MaxBackoff, restoration.LoadFailures, replica.Random));
    }

    /// <summary>
    /// Reports a failed restore to the node, and fails the requests that wait for deferred entries. The node resends those
    /// entries after the next successful restore.
    /// </summary>
    private void FailRestore(StoredSnapshot snapshot, string reason)
    {
        EndRestoration();
        preloader.Cancel();
        foreach (var pending in _deferred.SelectMany(static committed => committed.Replies))
        {
            pending.Client.Tell(new StateMachineFailed(pending.Index, reason, Outcome.Unknown));
        }

        _deferred.Clear();
        replica.Node.Tell(new RestoreFailed(snapshot, reason));
    }

    private void EndRestoration()
    {
        _restoration?.End();
        _restoration = null;
        replica.Timers.Cancel(ReplicaTick.Load);
    }

    public void Abort() => _restoration?.End();

    public void Defer(ApplyCommitted committed)
    {
        if (IsRestoring || condition.IsFetching)
        {
            _deferred.Add(committed);
            return;
        }

        foreach (var pending in committed.Replies)
        {
            pending.Client.Tell(new StateMachineFailed(pending.Index, "the state is lost", Outcome.Unknown));
        }
    }

    public void AssertInvariants()
    {
        condition.AssertInvariants(IsRestoring);

        // Nothing else would ever apply these entries, or respond to their clients.
        Invariant.Require(_deferred.Count == 0 || IsRestoring || condition.IsFetching);
    }

    public ApplyCommitted[] TakeDeferred()
    {
        ApplyCommitted[] deferred = [.. _deferred];
        _deferred.Clear();
        return deferred;
    }
}
