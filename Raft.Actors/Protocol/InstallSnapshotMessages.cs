using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// The InstallSnapshot RPC (figure 13): one chunk of the leader's snapshot, for a follower that needs entries
/// which the leader has compacted.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Sequence">The sequence number within the transfer, echoed in the response.</param>
/// <param name="Content">The snapshot's descriptor, which is identical in every message of the transfer.</param>
/// <param name="Offset">The byte offset of the chunk within the snapshot.</param>
/// <param name="Bytes">The chunk; empty if the message only queries the follower's progress.</param>
internal sealed record InstallSnapshot(
    PeerHeader Header, long Sequence, SnapshotDescriptor Content, long Offset, ReadOnlyMemory<byte> Bytes) : IPeerMessage
{
    /// <summary>The compressed chunk, which is sent in its place; empty if there is none, and at the receiver.</summary>
    public ReadOnlyMemory<byte> Compressed { get; init; }
}

/// <summary>A follower's status in a snapshot transfer.</summary>
internal enum InstallStatus : byte
{
    /// <summary>The follower is receiving chunks.</summary>
    Receiving = 0,

    /// <summary>The follower has durably stored the snapshot, or the log entries up to its index.</summary>
    Installed = 1,

    /// <summary>
    /// The follower rejected the snapshot: the leader's term is stale, or the snapshot is invalid or older than the follower
    /// needs.
    /// </summary>
    Refused = 2,
}

/// <summary>The response to <see cref="InstallSnapshot"/>.</summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Sequence">The sequence number of the request.</param>
/// <param name="Status">The follower's status.</param>
/// <param name="Offset">
/// While receiving, the number of bytes that the follower has, which is the offset of the next chunk.
/// </param>
internal sealed record InstallSnapshotResponse(PeerHeader Header, long Sequence, InstallStatus Status, long Offset)
    : IPeerResponse
{
    /// <summary>Whether the follower can read compressed chunks.</summary>
    [Key(3)] public bool AcceptsCompression { get; init; }
}
