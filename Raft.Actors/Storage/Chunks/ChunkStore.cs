using Akka.Configuration;
using Akka.Persistence;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Chunks;

/// <summary>
/// The snapshot store plugin for a <see cref="ChunkFolder"/>. It implements the Akka.Persistence protocol directly and runs
/// on its own thread, so that a hung disk blocks only this server's snapshots.
/// </summary>
internal sealed class ChunkStore : UntypedActor
{
    private readonly ChunkFolder _folder;
    private readonly string _owner;

    /// <summary>Called by Akka.Persistence with the plugin's configuration section.</summary>
    public ChunkStore(Config config)
        : this(LocalFileSystem.Instance, config)
    {
    }

    public ChunkStore(IFileSystem fileSystem, Config config)
    {
        _folder = new ChunkFolder(fileSystem, config.GetString("directory"));
        _owner = config.GetString("persistence-id");
    }

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SaveSnapshot save:
                Respond(
                    () =>
                    {
                        CheckOwner(save.Metadata.PersistenceId);
                        Save(save.Metadata.SequenceNr, save.Snapshot);
                        return new SaveSnapshotSuccess(save.Metadata);
                    },
                    cause => new SaveSnapshotFailure(save.Metadata, cause));
                break;
            case LoadSnapshot load:
                Respond(
                    () => new LoadSnapshotResult(Load(load), load.ToSequenceNr),
                    static cause => new LoadSnapshotFailed(cause));
                break;
            case DeleteSnapshot delete:
                Respond(
                    () =>
                    {
                        CheckOwner(delete.Metadata.PersistenceId);
                        _folder.Delete(delete.Metadata.SequenceNr);
                        return new DeleteSnapshotSuccess(delete.Metadata);
                    },
                    cause => new DeleteSnapshotFailure(delete.Metadata, cause));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Respond(Func<object> work, Func<Exception, object> failure)
    {
        object response;
        try
        {
            response = work();
        }
        catch (Exception cause)
        {
            // The requester decides how to handle the failure.
            response = failure(cause);
        }

        Sender.Tell(response, Self);
    }

    private SelectedSnapshot? Load(LoadSnapshot load)
    {
        // Akka.Persistence requests a snapshot for every persistent actor that recovers, but this store holds data for only
        // one persistence id.
        if (load.PersistenceId != _owner || _folder.FindAtOrBelow(load.Criteria.MaxSequenceNr) is not { } sequenceNr)
        {
            return null;
        }

        var stored = _folder.Read(sequenceNr);
        var snapshot = RaftMessageSerializer.ReadStored(Context.System, stored.Bytes, stored.Serializer, stored.Manifest);
        return new SelectedSnapshot(
            new SnapshotMetadata(load.PersistenceId, sequenceNr, DateTime.UnixEpoch),
            snapshot is SnapshotChunk chunk ? chunk with { Buffer = stored.Buffer } : snapshot);
    }

    private void Save(long sequenceNr, object snapshot)
    {
        var serializer = Context.System.Serialization.FindSerializerFor(snapshot);
        var manifest = Akka.Serialization.Serialization.ManifestFor(serializer, snapshot);
        var pooled = (serializer as RaftMessageSerializer)?.ToPooled(snapshot);
        var bytes = pooled?.Memory ?? serializer.ToBinary(snapshot);
        _folder.Save(sequenceNr, new StoredObject(serializer.Identifier, manifest, bytes));
        pooled?.Return();
        (snapshot as SnapshotChunk)?.Buffer?.Dispose();
    }

    private void CheckOwner(string persistenceId)
    {
        if (persistenceId != _owner)
        {
            throw new InvalidOperationException(
                $"this snapshot store holds only the chunks of {_owner}; {persistenceId} needs another snapshot store");
        }
    }
}
