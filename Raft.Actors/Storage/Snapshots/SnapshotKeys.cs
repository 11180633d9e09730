using Akka.Persistence;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Maps snapshot chunks to keys of an Akka.Persistence snapshot store. Chunks use a separate persistence id. The upper 32
/// bits of the sequence number are the snapshot number, and the lower 32 bits are the chunk number.
/// </summary>
/// <remarks>
/// The Akka.Persistence.Sql stores honor only the upper bound of a selection: a load returns the newest row at or below it,
/// and a delete by selection removes everything below it. Therefore each loaded row is checked against the requested key, and
/// rows are deleted individually. All rows share one timestamp, because some stores include it in a row's identity.
/// </remarks>
internal sealed class SnapshotKeys(string persistenceId)
{
    private static readonly DateTime Timestamp = DateTime.UnixEpoch;

    public static string PersistenceIdOf(string nodePersistenceId) => $"{nodePersistenceId}/snapshot";

    public static long SequenceNr(long number, int chunk) => (number << 32) | (uint)chunk;

    public static (long Number, int Chunk) Parse(long sequenceNr) => (sequenceNr >> 32, (int)(sequenceNr & int.MaxValue));

    public SaveSnapshot Save(SnapshotChunk chunk) => new(Metadata(SequenceNr(chunk.Number, chunk.Chunk)), chunk);

    public LoadSnapshot Load(long number, int chunk) => LoadAtOrBelow(SequenceNr(number, chunk));

    public LoadSnapshot LoadAtOrBelow(long sequenceNr) =>
        new(persistenceId, new SnapshotSelectionCriteria(sequenceNr, DateTime.MaxValue), sequenceNr);

    public DeleteSnapshot Delete(long number, int chunk) => new(Metadata(SequenceNr(number, chunk)));

    private SnapshotMetadata Metadata(long sequenceNr) => new(persistenceId, sequenceNr, Timestamp);
}
