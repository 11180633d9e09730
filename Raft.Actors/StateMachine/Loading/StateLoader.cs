using Akka.Persistence;
using Raft.Actors.Common;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Verifying;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>Loads the state from a snapshot, and holds back the entries that are committed meanwhile.</summary>
internal sealed class StateLoader(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, TimedCommands timedCommands,
    ReplicaChecks checks, DurableState durable, StateFetcher fetcher, StatePreloader preloader)
{
    private readonly List<ApplyCommitted> _deferred = [];
    private StateLoad? _load;

    public bool IsLoading => _load is not null;

    public long LoadedChunks => _load?.NextChunk ?? 0;

    /// <summary>
    /// Starts a load and cancels the one in progress. The latest request wins, because the log continues from a snapshot
    /// that the leader sent while an older one was being read.
    /// </summary>
    public void OnLoadState(LoadState request)
    {
        _load?.End();
        _load = null;
        condition.BeginWaiting();
        durable.ReopenIfRestoreFailed();
        checks.StopHashing();
        state.Replacement.DiscardPrepared();
        if (request.Snapshot.Index < condition.Isolation?.Index)
        {
            FailLoad(request.Snapshot, $"it is not trusted, because {condition.Isolation.Reason}");
            return;
        }

        if (TryLoadFromDisk(request.Snapshot))
        {
            return;
        }

        _load = preloader.Take(request.Snapshot)
            ?? StateLoad.Begin(request with { LibraryOnly = request.LibraryOnly && state.Disk is null }, replica, state);
        LoadNextChunk();
    }

    /// <summary>
    /// Handles a request without reading the snapshot, if the on-disk state already includes the snapshot's last
    /// entry, or if the snapshot is a checkpoint, which contains no state.
    /// </summary>
    /// <returns>False if the snapshot must be read from the snapshot store.</returns>
    private bool TryLoadFromDisk(StoredSnapshot snapshot)
    {
        var content = snapshot.Content;
        if (state.Disk is not null)
        {
            state.BindToGroup(content.Configuration.Identity);
            fetcher.FailFetch("another snapshot is being restored");
            if (durable.ContainsEntry(content.Index, content.Term))
            {
                OnLoaded(snapshot);
                return true;
            }

            state.Commit();
        }

        if (!Checkpoint.Is(content))
        {
            return false;
        }

        FailLoad(snapshot, state.Disk is null
            ? DurableState.NotDurable
            : condition.InvalidReason ?? $"its on-disk state ends with entry {state.LastApplied}");
        return true;
    }

    public void LoadNextChunk()
    {
        if (_load is { } load)
        {
            replica.Snapshots.Load(load.Snapshot, load.NextChunk, replica.Self);
        }
    }

    public void OnChunkLoaded(LoadSnapshotResult loaded)
    {
        if (_load is not { } load || !load.IsNextChunk(loaded))
        {
            return;
        }

        // The store reads the next chunk while the state machine takes this one.
        if (load.NextChunk < load.Snapshot.Chunks)
        {
            replica.Snapshots.Load(load.Snapshot, load.NextChunk + 1, replica.Self);
        }

        bool isDone;
        try
        {
            isDone = load.AddChunk(loaded);
        }
        catch (Exception exception)
        {
            // AddChunk also runs the application's restore code. After any exception the snapshot is unusable and the state
            // is unchanged.
            var isDamage = exception is MalformedMessageException or StateDamagedException;
            FailLoad(load.Snapshot, exception, isDamage ? LoadObstacle.Snapshot : LoadObstacle.StateMachine);
            return;
        }

        if (!isDone)
        {
            return;
        }

        var content = load.Snapshot.Content;
        state.AdoptReplacement(load.Replacement);
        state.AdvanceTo(content.Index, content.Term);
        state.SetVersion(content.Configuration.StateMachineVersion);
        state.SetLevel(content.Configuration.Level);
        EndLoad();
        condition.Trust();
        condition.CancelQuarantine();
        NotifyRestoreObserver(load);

        // The observer may have found damage, which isolates the replica again.
        if (condition.Isolation is { } isolation)
        {
            FailLoad(load.Snapshot, isolation.Reason);
            return;
        }

        state.ScheduleCommit();
        OnLoaded(load.Snapshot);
    }

    /// <summary>Completes a load: the state now includes everything in the snapshot.</summary>
    private void OnLoaded(StoredSnapshot snapshot)
    {
        condition.EndWaiting();
        marks.Save(marks.Current with { Outvoted = null, IsQuarantined = false });
        state.CountAsReported(snapshot.Content);
        state.MeasureUsage();
        state.PublishDispute();
        replica.Node.Tell(new StateLoaded(snapshot, state.DescribeProgress(snapshot.Index)));
        timedCommands.Schedule();
        replica.Control.ApplyDeferred();
    }

    private void NotifyRestoreObserver(StateLoad load)
    {
        try
        {
            if (!load.IsLibraryOnly)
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
        if (_load is not { } load)
        {
            return;
        }

        if (ChunkReader.IsDamage(failed.Cause) || IsOutOfMemory(failed.Cause))
        {
            FailLoad(load.Snapshot, failed.Cause, LoadObstacle.Snapshot);
            return;
        }

        // The store is temporarily unreachable. Keep retrying, because a snapshot from the leader would need the store too.
        load.LoadFailures++;
        replica.Timers.StartSingleTimer(
            ReplicaTick.Load,
            ReplicaTick.Load,
            Backoff.Exponential(
                replica.Snapshots.MinBackoff, replica.Snapshots.MaxBackoff, load.LoadFailures, replica.Random));
    }

    private static bool IsOutOfMemory(Exception failure) => failure.GetBaseException() is OutOfMemoryException;

    private void FailLoad(StoredSnapshot snapshot, Exception failure, LoadObstacle obstacle)
    {
        if (IsOutOfMemory(failure))
        {
            FailLoad(snapshot, $"out of memory, with a heap limit of {replica.Resources.HeapLimit} bytes", LoadObstacle.Memory);
        }
        else
        {
            FailLoad(snapshot, failure.Message, obstacle);
        }
    }

    /// <summary>
    /// Reports a failed load to the node, and fails the requests that wait for deferred entries. The node resends those
    /// entries after the next successful load.
    /// </summary>
    private void FailLoad(StoredSnapshot snapshot, string reason, LoadObstacle obstacle = LoadObstacle.Snapshot)
    {
        EndLoad();
        durable.ReopenIfRestoreFailed();
        preloader.Cancel();
        foreach (var pending in _deferred.SelectMany(static committed => committed.Replies))
        {
            pending.Client.Tell(new StateMachineFailed(pending.Index, reason, RaftOutcome.Unknown));
        }

        _deferred.Clear();
        replica.Node.Tell(new StateLoadFailed(snapshot, reason, obstacle));
    }

    private void EndLoad()
    {
        _load?.End();
        _load = null;
        replica.Timers.Cancel(ReplicaTick.Load);
    }

    public void Abort() => _load?.End();

    public void Defer(ApplyCommitted committed)
    {
        if (IsLoading || condition.IsFetching)
        {
            _deferred.Add(committed);
            return;
        }

        foreach (var pending in committed.Replies)
        {
            pending.Client.Tell(new StateMachineFailed(pending.Index, "the state is lost", RaftOutcome.Unknown));
        }
    }

    public void AssertInvariants()
    {
        condition.AssertInvariants(IsLoading);

        // Nothing else would ever apply these entries, or respond to their clients.
        Invariant.Require(_deferred.Count == 0 || IsLoading || condition.IsFetching);
    }

    public ApplyCommitted[] TakeDeferred()
    {
        ApplyCommitted[] deferred = [.. _deferred];
        _deferred.Clear();
        return deferred;
    }
}
