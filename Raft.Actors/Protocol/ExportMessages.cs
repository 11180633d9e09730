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

/// <summary>
/// Opens a point-in-time view of one server's state for a backup, without writing a snapshot. The response is an empty first
/// <see cref="ExportChunk"/>, or a <see cref="RaftFailure"/>.
/// </summary>
/// <param name="Export">A random ID that the client chooses.</param>
/// <param name="Group">The identity of the group whose state is wanted.</param>
/// <param name="Verified">The leader's commit index and term. The state must include that entry.</param>
/// <param name="Selection">
/// The argument of <see cref="StateMachine.IBackupSource.TakeBackup"/>; empty for the state machine's ordinary snapshot.
/// </param>
internal sealed record OpenExport(long Export, GroupIdentity Group, LeaderVerified Verified, ReadOnlyMemory<byte> Selection)
    : IRaftRequest;

/// <summary>Reads the next chunk of an open export. Chunks can be read only once, and in order.</summary>
internal sealed record ReadExport(long Export, long Offset) : IRaftRequest;

/// <summary>One chunk of an export, whose content is framed like a snapshot's.</summary>
/// <param name="Index">The index of the last entry that the state includes.</param>
/// <param name="Version">The state machine version at that entry.</param>
/// <param name="Bytes">The chunk.</param>
/// <param name="Checksum">The CRC-32C of the content up to the end of this chunk.</param>
/// <param name="IsLast">Whether the content ends with this chunk.</param>
internal sealed record ExportChunk(long Index, int Version, ReadOnlyMemory<byte> Bytes, uint Checksum, bool IsLast) : IRaftReply;
