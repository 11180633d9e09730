using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine;

/// <summary>
/// Loads the first chunks of a snapshot while the rest is still being received. It never loads the last one, so it changes no
/// state, and may be cancelled at any time. <see cref="SnapshotRestorer"/> takes over once the snapshot is installed.
/// </summary>
internal sealed class SnapshotPreloader(ReplicaContext replica, AppliedState state)
{
    private StateRestoration? _restoration;
    private int _storedChunks;
    private long _lastNumber;

    public bool IsPreloading => _restoration is not null;

    public void OnChunksStored(ChunksStored stored)
    {
        // A snapshot gets one attempt. If that fails, its regular load finds the cause again, and reports it.
        if (stored.Snapshot.Number != _lastNumber)
        {
            Cancel();
            state.Replacement.DiscardPrepared();
            _lastNumber = stored.Snapshot.Number;
            _restoration = state.BeginRestoration(new RestoreState(stored.Snapshot, LibraryOnly: false));
            _storedChunks = 0;
        }

        var wasWaiting = _restoration?.NextChunk > _storedChunks;
        _storedChunks = stored.Chunks;
        if (wasWaiting)
        {
            LoadNextChunk();
        }
    }

    public void OnChunkLoaded(LoadSnapshotResult loaded)
    {
        if (_restoration?.IsNextChunk(loaded) != true)
        {
            return;
        }

        try
        {
            _restoration.AddChunk(loaded);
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
    public StateRestoration? Take(StoredSnapshot snapshot)
    {
        if (_restoration?.Snapshot.Number != snapshot.Number)
        {
            Cancel();
        }

        var taken = _restoration;
        _restoration = null;
        return taken;
    }

    public void Cancel()
    {
        _restoration?.End();
        _restoration = null;
    }

    private void LoadNextChunk()
    {
        if (_restoration!.NextChunk <= _storedChunks)
        {
            replica.Snapshots.Load(_restoration.Snapshot, _restoration.NextChunk, replica.Self);
        }
    }
}
