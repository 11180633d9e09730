namespace Raft.Messages;

/// <summary>
/// The metadata of a snapshot, independent of where it is stored. A snapshot holds the state after all entries up to an index
/// have been applied (dissertation, chapter 5).
/// </summary>
/// <param name="Index">The index of the last entry that the snapshot includes.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Configuration">The configuration in effect at that entry.</param>
/// <param name="ConfigurationIndex">The log index of that configuration.</param>
/// <param name="Bytes">The length of the snapshot's content, in bytes.</param>
/// <param name="Checksum">The CRC-32C of the snapshot's content.</param>
internal sealed record SnapshotDescriptor(
    long Index, long Term, Configuration Configuration, long ConfigurationIndex, long Bytes, uint Checksum)
{
    /// <summary>
    /// The timestamp of the last entry that the state had applied. A log that is compacted to nothing continues from it.
    /// </summary>
    public long Timestamp { get; init; }
}

/// <summary>
/// A snapshot in this server's snapshot store, split into chunks of equal length. The last chunk may be shorter.
/// </summary>
/// <param name="Content">The snapshot's metadata.</param>
/// <param name="Number">
/// The snapshot's sequence number on this server. Failed snapshots use a number too, so keys in the store are never reused.
/// </param>
/// <param name="Chunks">The number of chunks.</param>
/// <param name="ChunkBytes">The length of a chunk, in bytes.</param>
internal sealed record StoredSnapshot(SnapshotDescriptor Content, long Number, int Chunks, int ChunkBytes)
{
    /// <inheritdoc cref="SnapshotDescriptor.Index" />
    public long Index => Content.Index;
}

/// <summary>A record in the snapshot store that is written by the library's own serializer.</summary>
internal interface ISnapshotRecord;

/// <summary>A chunk of a snapshot's content, stored with a checksum as one row of the snapshot store.</summary>
/// <param name="Number">The number of the snapshot.</param>
/// <param name="Chunk">The chunk's position, starting at 1.</param>
/// <param name="Bytes">The chunk's content.</param>
internal sealed record SnapshotChunk(long Number, int Chunk, ReadOnlyMemory<byte> Bytes) : ISnapshotRecord
{
    /// <summary>
    /// The pooled memory behind <see cref="Bytes"/>, or null. Only a user that knows itself to be the last one disposes it.
    /// Otherwise each snapshot would leave twice the state's size as garbage on the large object heap.
    /// </summary>
    public IDisposable? Buffer { get; init; }
}
