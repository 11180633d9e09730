namespace Raft.Actors.Protocol;

/// <summary>
/// Reads a chunk of a node's stored snapshot, for export. Any node responds, with <see cref="SnapshotChunkRead"/> or
/// <see cref="SnapshotNotFound"/>. The snapshot is retained until one minute after the last such request.
/// </summary>
/// <param name="Number">
/// The snapshot's number, as returned in <see cref="SnapshotChunkRead"/>; 0 selects the latest snapshot.
/// </param>
/// <param name="Offset">The byte offset in the content at which to start.</param>
public sealed record ReadSnapshot(long Number, long Offset) : IRaftRequest;

/// <summary>The successful response to <see cref="ReadSnapshot"/>: one chunk of a snapshot's content.</summary>
/// <param name="Number">The snapshot's number, to be used when requesting the next chunk.</param>
/// <param name="Content">The descriptor of the whole snapshot.</param>
/// <param name="Offset">The byte offset of the chunk in the content.</param>
/// <param name="Bytes">The chunk; empty only at the end of the content.</param>
public sealed record SnapshotChunkRead(long Number, SnapshotDescriptor Content, long Offset, ReadOnlyMemory<byte> Bytes)
    : IRaftReply;

/// <summary>The requested snapshot does not exist on this server, has been deleted, or cannot be read.</summary>
/// <param name="Reason">A description of the cause.</param>
public sealed record SnapshotNotFound(string Reason) : RaftFailure(Outcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => Reason;
}
