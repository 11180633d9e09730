using Akka.Event;
using Akka.Persistence;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Loads the first chunks of a snapshot while the rest is still being received. It never loads the last one, so it changes no
/// state, and may be cancelled at any time. <see cref="StateLoader"/> takes over once the snapshot is installed.
/// </summary>
internal sealed class StatePreloader(ReplicaContext replica, AppliedState state)
{
    private StateLoad? _load;
    private int _storedChunks;
    private long _lastNumber;

    public bool IsPreloading => _load is not null;

    public void OnChunksStored(ChunksStored stored)
    {
        // A snapshot gets one attempt. If that fails, its regular load finds the cause again, and reports it.
        if (stored.Snapshot.Number != _lastNumber)
        {
            Cancel();
            state.Replacement.DiscardPrepared();
            _lastNumber = stored.Snapshot.Number;
            _load = StateLoad.Begin(new LoadState(stored.Snapshot, LibraryOnly: false), replica, state);
            _storedChunks = 0;
        }

        var wasWaiting = _load?.NextChunk > _storedChunks;
        _storedChunks = stored.Chunks;
        if (wasWaiting)
        {
            LoadNextChunk();
        }
    }

    public void OnChunkLoaded(LoadSnapshotResult loaded)
    {
        if (_load?.IsNextChunk(loaded) != true)
        {
            return;
        }

        // A heap that runs out now would fail the transfer too, which would then begin again.
        if (replica.Resources.FindHeapShortage(0) is not null)
        {
            Cancel();
            return;
        }

        try
        {
            _load.AddChunk(loaded);
        }
        catch (Exception exception)
        {
            replica.Log.Debug(exception, "{Server} failed to preload a snapshot", replica.Settings.PersistenceId);
            Cancel();
            return;
        }

        LoadNextChunk();
    }

    /// <summary>Ends the preload, and returns its progress if it is of this snapshot.</summary>
    public StateLoad? Take(StoredSnapshot snapshot)
    {
        if (_load?.Snapshot.Number != snapshot.Number)
        {
            Cancel();
        }

        var taken = _load;
        _load = null;
        return taken;
    }

    public void Cancel()
    {
        _load?.End();
        _load = null;
    }

    private void LoadNextChunk()
    {
        if (_load!.NextChunk <= _storedChunks)
        {
            replica.Snapshots.Load(_load.Snapshot, _load.NextChunk, replica.Self);
        }
    }
}
