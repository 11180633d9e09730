using Akka.Persistence;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Reports to the snapshotter whether a stored snapshot could be read back. <c>Problem</c> is null on success.
/// </summary>
internal sealed record ReadBackEnded(StoredSnapshot Snapshot, string? Problem);

/// <summary>
/// Verifies a new snapshot by reading it back from the store. The journal is compacted once a snapshot is accepted, so a
/// store that acknowledges writes without persisting them would otherwise cause data loss.
/// </summary>
internal sealed class SnapshotReadBack : UntypedActor
{
    private readonly StoredSnapshot _snapshot;
    private readonly IActorRef _store;
    private readonly SnapshotKeys _keys;
    private readonly ChunkReader _reader;

    public SnapshotReadBack(StoredSnapshot snapshot, IActorRef store, SnapshotKeys keys)
    {
        _snapshot = snapshot;
        _store = store;
        _keys = keys;
        _reader = new ChunkReader(snapshot);
    }

    protected override void PreStart() => LoadNext();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case LoadSnapshotResult loaded:
                OnLoaded(loaded);
                break;
            case LoadSnapshotFailed failed:
                End(failed.Cause.Message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnLoaded(LoadSnapshotResult loaded)
    {
        try
        {
            _reader.Accept(loaded);
            ((SnapshotChunk)loaded.Snapshot.Snapshot).Buffer?.Dispose();
        }
        catch (MalformedMessageException exception)
        {
            End(exception.Message);
            return;
        }

        LoadNext();
    }

    private void LoadNext()
    {
        if (_reader.IsAtEnd)
        {
            End(null);
        }
        else
        {
            _store.Tell(_keys.Load(_snapshot.Number, _reader.Next), Self);
        }
    }

    private void End(string? problem)
    {
        Context.Parent.Tell(new ReadBackEnded(_snapshot, problem));
        Context.Stop(Self);
    }
}
