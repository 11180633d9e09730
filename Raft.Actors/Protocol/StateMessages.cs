using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// Requests the leader's on-disk state. A follower sends it on receiving a checkpoint (a snapshot without state) that is
/// ahead of its own on-disk state. It also sends one to acknowledge each chunk, and retransmits it after a timeout.
/// </summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Stream">The follower's ID for this transfer attempt.</param>
/// <param name="Offset">The number of bytes of the stream that the follower has received.</param>
/// <param name="IsRepeated">Whether this is a retransmission, because the chunks after the offset appear to be lost.</param>
/// <param name="Lineage">
/// The recoveries and skipped entries that the follower's state reflects. An incremental transfer requires the same ones on
/// the leader.
/// </param>
/// <param name="Mark">
/// The state machine's description of the state that it already has, for an incremental transfer; empty to request the full
/// state.
/// </param>
internal sealed record StateTransferRequest(
    PeerHeader Header, long Stream, long Offset, bool IsRepeated, Lineage Lineage, ReadOnlyMemory<byte> Mark) : IPeerResponse
{
    /// <summary>The maximum length of <see cref="Mark"/> in bytes.</summary>
    public const int MaxMarkBytes = 1024;

    /// <inheritdoc cref="InstallSnapshotResponse.AcceptsCompression"/>
    [Key(5)] public bool AcceptsCompression { get; init; }
}

/// <summary>A chunk of the leader's on-disk state. The stream's total length is unknown until it ends.</summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Stream">The follower's ID for this transfer attempt.</param>
/// <param name="Offset">The byte offset of the chunk within the stream.</param>
/// <param name="Bytes">The chunk.</param>
/// <param name="Checksum">
/// The CRC-32C of the stream up to the end of this chunk. It prevents mixing chunks of two different views of the state.
/// </param>
/// <param name="IsLast">Whether this is the last chunk.</param>
internal sealed record StateChunk(
    PeerHeader Header, long Stream, long Offset, ReadOnlyMemory<byte> Bytes, uint Checksum, bool IsLast) : IPeerMessage
{
    /// <summary>Whether the chunk only shows that the stream is open, while the leader may be waiting for a block.</summary>
    public bool IsKeepAlive => Bytes.IsEmpty && !IsLast;

    /// <inheritdoc cref="InstallSnapshot.Compressed"/>
    public ReadOnlyMemory<byte> Compressed { get; init; }
}

/// <summary>
/// Identifies the operator interventions (recoveries, restores and skipped entries) that a state reflects. Each one may roll
/// back applied entries, so an earlier state can be updated incrementally to a later one only if both have the same lineage.
/// </summary>
/// <param name="Epoch">The revision offset that identifies the state's epoch.</param>
/// <param name="LastSkip">The index of the last skip entry; 0 if there is none.</param>
internal readonly record struct Lineage(long Epoch, long LastSkip);
