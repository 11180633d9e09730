using Akka.Persistence;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Snapshots;
using static Raft.Simulation.Storage.StorageViolationException;

namespace Raft.Simulation.Storage;

/// <summary>Saves and deletes chunks. An acknowledged one must stay, and any other must be complete or missing.</summary>
internal sealed class ChunkWorkload(StorageServer server)
{
    private readonly SnapshotKeys _keys = new(SnapshotKeys.PersistenceIdOf(StorageServer.PersistenceId));
    private readonly List<SnapshotChunk> _chunks = [];
    private readonly HashSet<SnapshotChunk> _acknowledged = [];

    public static string Directory { get; } = Path.Combine(StorageServer.Directory, ChunkFiles.Folder);

    public void Save(SnapshotChunk chunk)
    {
        _chunks.Add(chunk);
        server.Ask<SaveSnapshotSuccess>(server.Store, _keys.Save(chunk));
        _acknowledged.Add(chunk);
    }

    public void DeleteSnapshotsBefore(long number)
    {
        foreach (var chunk in _chunks.FindAll(chunk => chunk.Number < number))
        {
            _acknowledged.Remove(chunk);
            server.Ask<DeleteSnapshotSuccess>(server.Store, _keys.Delete(chunk.Number, chunk.Chunk));
            _chunks.Remove(chunk);
        }
    }

    public void Check() => _chunks.ForEach(Check);

    private void Check(SnapshotChunk chunk)
    {
        var name = $"chunk {chunk.Chunk} of snapshot {chunk.Number}";
        var sequenceNr = SnapshotKeys.SequenceNr(chunk.Number, chunk.Chunk);
        var file = server.FileSystem.FindFile(Path.Combine(Directory, $"{sequenceNr:D19}.chunk"));
        if (file is null)
        {
            Require(!_acknowledged.Contains(chunk), $"{name} was acknowledged, but is missing");
            return;
        }

        var response = server.Send(server.Store, _keys.Load(chunk.Number, chunk.Chunk)).Single();
        if (file.DamagedAt is not null)
        {
            Require(
                response is LoadSnapshotFailed failed && ChunkReader.IsDamage(failed.Cause),
                $"the damage in {name} was not reported");
            server.Count("damaged chunk reported");
            return;
        }

        var loaded = StorageServer.Expect<LoadSnapshotResult>(response).Snapshot?.Snapshot as SnapshotChunk;
        Require(loaded is not null && loaded.Bytes.Span.SequenceEqual(chunk.Bytes.Span), $"{name} differs from what was saved");
    }
}
