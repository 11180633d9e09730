using MessagePack;

namespace Raft.Messages;

/// <summary>
/// Takes a snapshot on the receiving node now, regardless of its thresholds (dissertation 5). Any node accepts it. The
/// response is <see cref="SnapshotTaken"/> once the snapshot is complete, or <see cref="SnapshotNotTaken"/>.
/// </summary>
public sealed record TakeSnapshot : GroupBoundRequest;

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
public sealed record SnapshotNotTaken(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => $"no snapshot was taken: {Reason}";
}

/// <summary>The progress of a snapshot transfer to a follower.</summary>
/// <param name="Index">The index of the last entry included in the snapshot.</param>
/// <param name="BytesSent">The number of bytes that the follower has acknowledged.</param>
/// <param name="Bytes">The total size in bytes; 0 for on-disk state, whose size is not known in advance.</param>
public sealed record SnapshotTransfer(long Index, long BytesSent, long Bytes)
{
    /// <summary>The percentage that the follower has acknowledged, from 0 to 100; 0 if the total size is unknown.</summary>
    public int Percent => Bytes == 0 ? 0 : (int)(100 * BytesSent / Bytes);

    /// <summary>The time from the start of the transfer to the last acknowledgement.</summary>
    [Key(3)] public TimeSpan Elapsed { get; init; }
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

/// <summary>
/// The response to a successful <see cref="CompleteRestore"/>. The state has been replaced, and subsequent reads reflect it.
/// </summary>
/// <param name="Index">
/// The log index at which the state was replaced. The effects of earlier commands are discarded with the old state; later
/// commands apply to the new state.
/// </param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Size">The length of the snapshot content in bytes.</param>
public sealed record SnapshotRestored(long Index, long Term, long Size) : IRaftReply
{
    /// <summary>The number of keys that had expired since the backup. The response to a repeated request may have 0.</summary>
    internal long ExpiredKeys { get; init; }
}

/// <summary>The failure returned when a step of a restore is rejected.</summary>
/// <param name="Reason">The reason for the rejection.</param>
/// <param name="Outcome">
/// Unknown only if the restore is so old that it may have completed before a later one. Otherwise this step changed nothing.
/// </param>
public sealed record RestoreRefused(string Reason, RaftOutcome Outcome) : RaftFailure(Outcome)
{
    /// <summary>Whether another upload is in progress, so that a later attempt may succeed.</summary>
    [Key(4)] internal bool IsBusy { get; init; }

    /// <inheritdoc />
    public override string Message => $"the snapshot was not restored: {Reason}";
}
