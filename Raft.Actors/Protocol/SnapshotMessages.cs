namespace Raft.Actors.Protocol;

/// <summary>
/// Takes a snapshot on the receiving node now, regardless of its thresholds (dissertation 5). Any node accepts it. The
/// response is <see cref="SnapshotTaken"/> once the snapshot is complete, or <see cref="SnapshotNotTaken"/>.
/// </summary>
public sealed record TakeSnapshot : IRaftRequest;

/// <summary>The response to a successful <see cref="TakeSnapshot"/>. The snapshot is complete and durable.</summary>
/// <param name="Index">The index of the last entry included in the snapshot.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Size">The size of the snapshot in bytes.</param>
public sealed record SnapshotTaken(long Index, long Term, long Size) : IRaftReply;

/// <summary>
/// The failure returned when no snapshot was taken: nothing has changed since the last one, another is in progress, or the
/// attempt failed.
/// </summary>
/// <param name="Reason">The reason why no snapshot was taken.</param>
public sealed record SnapshotNotTaken(string Reason) : RaftFailure(Outcome.NotDone)
{
    internal const string Receiving = "one is being received from the leader";
    internal const string InProgress = "one is under way";
    internal const string UpToDate = "nothing is new since the last one";

    /// <summary>
    /// Whether the request was unnecessary because another snapshot is in progress or up to date. False if the attempt
    /// failed.
    /// </summary>
    internal bool IsRedundant => Reason is Receiving or InProgress or UpToDate;

    /// <inheritdoc />
    public override string Message => $"no snapshot was taken: {Reason}";
}

/// <summary>
/// The InstallSnapshot RPC (dissertation, figure 5.3): one chunk of the leader's snapshot, for a follower that needs entries
/// which the leader has compacted.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Sequence">The sequence number within the transfer, echoed in the response.</param>
/// <param name="Content">The snapshot's descriptor, which is identical in every message of the transfer.</param>
/// <param name="Offset">The byte offset of the chunk within the snapshot.</param>
/// <param name="Bytes">The chunk; empty if the message only queries the follower's progress.</param>
internal sealed record InstallSnapshot(
    PeerHeader Header, long Sequence, SnapshotDescriptor Content, long Offset, ReadOnlyMemory<byte> Bytes) : IPeerMessage;

/// <summary>A follower's status in a snapshot transfer.</summary>
public enum InstallStatus : byte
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
    : IPeerResponse;

/// <summary>The progress of a snapshot transfer to a follower.</summary>
/// <param name="Index">The index of the last entry included in the snapshot.</param>
/// <param name="BytesSent">The number of bytes that the follower has acknowledged.</param>
/// <param name="Bytes">The total size in bytes; 0 for on-disk state, whose size is not known in advance.</param>
public sealed record SnapshotTransfer(long Index, long BytesSent, long Bytes)
{
    /// <summary>The percentage that the follower has acknowledged, from 0 to 100; 0 if the total size is unknown.</summary>
    public int Percent => Bytes == 0 ? 0 : (int)(100 * BytesSent / Bytes);
}

/// <summary>Describes a node's latest complete snapshot.</summary>
/// <param name="Index">The index of the last entry included in the snapshot; 0 if there is no snapshot.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Size">The size of the snapshot in bytes.</param>
public sealed record SnapshotStatus(long Index, long Term, long Size)
{
    /// <summary>The status of a node that has no snapshot.</summary>
    public static readonly SnapshotStatus None = new(0, 0, 0);
}

/// <summary>
/// The progress of a manual snapshot restore. Every server stages the applied chunks on disk until the restore completes
/// or is abandoned.
/// </summary>
/// <param name="RestoreId">The ID of the restore, which is the index of its first log entry.</param>
/// <param name="BytesReceived">The number of bytes received so far.</param>
/// <param name="Bytes">The total size in bytes.</param>
public sealed record RestoreStatus(long RestoreId, long BytesReceived, long Bytes);
