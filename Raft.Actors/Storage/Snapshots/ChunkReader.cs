using Akka.Persistence;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Reads a stored snapshot's chunks in order, and verifies each chunk's identity and the total length and checksum.
/// </summary>
internal sealed class ChunkReader(StoredSnapshot snapshot)
{
    private long _bytes;
    private uint _checksum;

    /// <summary>The 1-based number of the next chunk to load.</summary>
    public int Next { get; private set; } = 1;

    public bool IsAtEnd => Next > snapshot.Chunks;

    /// <summary>Verifies the store's response for chunk <see cref="Next"/> and returns the chunk's bytes.</summary>
    /// <exception cref="MalformedMessageException">The chunk is missing, or the snapshot is corrupt.</exception>
    public ReadOnlyMemory<byte> Accept(LoadSnapshotResult response)
    {
        var bytes = BytesOf(snapshot, Next, response);
        _bytes += bytes.Length;
        _checksum = Crc32C.Continue(_checksum, bytes.Span);
        if (Next++ == snapshot.Chunks && (_bytes != snapshot.Content.Bytes || _checksum != snapshot.Content.Checksum))
        {
            throw new MalformedMessageException(
                $"snapshot {snapshot.Number} has {_bytes} bytes with checksum {_checksum:X8}, expected "
                + $"{snapshot.Content.Bytes} bytes with checksum {snapshot.Content.Checksum:X8}");
        }

        return bytes;
    }

    /// <summary>
    /// Returns a chunk's bytes after verifying that the response contains that chunk. If the row is missing, a store may
    /// return an older row instead.
    /// </summary>
    public static ReadOnlyMemory<byte> BytesOf(StoredSnapshot snapshot, int chunk, LoadSnapshotResult response) =>
        response.Snapshot is { } found
        && found.Metadata.SequenceNr == SnapshotKeys.SequenceNr(snapshot.Number, chunk)
        && found.Snapshot is SnapshotChunk stored
        && stored.Number == snapshot.Number
        && stored.Chunk == chunk
            ? stored.Bytes
            : throw new MalformedMessageException(
                $"chunk {chunk} of {snapshot.Chunks} of snapshot {snapshot.Number} is missing from the snapshot store");

    /// <summary>Returns whether a load failure indicates a corrupt row rather than a temporarily unavailable store.</summary>
    public static bool IsDamage(Exception cause) =>
        cause.GetBaseException() is System.Runtime.Serialization.SerializationException;
}
