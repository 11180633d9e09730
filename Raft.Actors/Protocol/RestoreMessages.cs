using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// The base type of the steps of a manual snapshot restore (hashicorp/raft's user restore), which replaces the state of a
/// running group. The leader handles each step as a log entry, so every server switches to the new state at the same index,
/// and a restore survives a leader change.
/// </summary>
/// <remarks>
/// Send <see cref="BeginRestore"/>, then each <see cref="RestoreBlock"/> in order, then <see cref="CompleteRestore"/>. The
/// group keeps serving the old state until the last step. The configuration and the client sessions are not changed.
/// <see cref="RaftClient.RestoreSnapshotAsync"/> performs the whole sequence.
/// </remarks>
internal abstract record RestoreRequest : IRaftRequest;

/// <summary>
/// Starts a restore, or resumes one in progress that has the same length and checksum. The request is idempotent.
/// </summary>
/// <param name="Bytes">The length of the snapshot content in bytes; must be positive.</param>
/// <param name="Checksum">The CRC-32C of the snapshot content.</param>
/// <remarks>
/// The response is <see cref="RestoreBegun"/> on success, or <see cref="RestoreRefused"/> if a different restore is in progress.
/// A restore that no client continues gives way to another after one minute, and is abandoned after 30, by log timestamps.
/// </remarks>
internal sealed record BeginRestore(long Bytes, uint Checksum) : RestoreRequest
{
    /// <summary>The log time that the state's deadlines refer to. A group whose log time is lower continues from it.</summary>
    internal long LogTime { get; init; }

    /// <summary>Whether the upload will be cancelled, so that a real restore of the same content must not resume it.</summary>
    internal bool IsDryRun { get; init; }
}

/// <summary>Uploads the next chunk of the snapshot content. The request is idempotent.</summary>
/// <param name="RestoreId">The ID returned in <see cref="RestoreBegun"/>.</param>
/// <param name="Offset">The byte offset of the chunk within the content.</param>
/// <param name="Bytes">The chunk: at least one byte, and at most <c>raft.admission.max-command-bytes</c>.</param>
/// <remarks>
/// The response is <see cref="RestoreBlockAccepted"/>, even for a duplicate or out-of-order chunk. Continue from its
/// <see cref="RestoreBlockAccepted.Offset"/>.
/// </remarks>
internal sealed record RestoreBlock(long RestoreId, long Offset, ReadOnlyMemory<byte> Bytes) : RestoreRequest;

/// <summary>Replaces the group's state with the uploaded snapshot.</summary>
/// <param name="RestoreId">The ID returned in <see cref="RestoreBegun"/>.</param>
/// <remarks>
/// The response is <see cref="SnapshotRestored"/>, or <see cref="RestoreRefused"/> if chunks are missing, the checksum does
/// not match, or the leader's state machine cannot read the content. The request is idempotent: duplicates receive the same
/// response until a later restore completes.
/// </remarks>
internal sealed record CompleteRestore(long RestoreId) : RestoreRequest
{
    /// <summary>
    /// Whether the leader has verified that its state machine can read the uploaded snapshot, and that the group's phase allows
    /// the step. Only the leader sets this flag, in the log entry. Without it the entry changes nothing.
    /// </summary>
    internal bool IsChecked { get; init; }

    /// <inheritdoc cref="Epoch.IsForeign"/>
    internal bool IsForeign { get; init; }

    /// <summary>
    /// Whether the leader refuses the request unless the group still <see cref="Configuration.IsWaiting"/>. Another
    /// operator may have opened the group since this restore began, and the writes since then would be lost.
    /// </summary>
    internal bool IsForWaitingGroup { get; init; }

    /// <summary>
    /// The state that the sender has saved, or has found empty; null if it gives the state up. The leader refuses the request
    /// if it has appended a write since. The log entry does not have it.
    /// </summary>
    internal SavedIndex? Saved { get; init; }

    /// <summary>
    /// Whether the sender does not say if it has saved the state, or when. The leader refuses the request if it has appended a
    /// write since the upload began.
    /// </summary>
    // COMPAT(0.4.0): its processes save the state after the upload, without a pause.
    internal bool IsUnpaused { get; init; }
}

/// <summary>
/// Asks the leader for the group's phase, and optionally changes it. The response is the leader's
/// <see cref="ConfigurationInfo"/>, with its <see cref="ConfigurationInfo.Phase"/>.
/// </summary>
/// <param name="Open">
/// The waiting group that is to serve; none to open nothing. A retry may reach its successor, which must go on waiting. Repeat
/// the request until the configuration is committed, and no longer waits.
/// </param>
internal sealed record ChangePhase(GroupIdentity Open) : IRaftRequest
{
    /// <summary>The time after which a pause ends by itself, because the restoring process may have died.</summary>
    public static readonly TimeSpan PauseTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Whether the sender has restored the group, so that opening it is no <c>init</c>.</summary>
    [Key(1)] public bool IsRestored { get; init; }

    /// <summary>The restore for which the leader is to pause the writes, or to extend their pause; 0 for none.</summary>
    [Key(2)] public long PauseFor { get; init; }
}

/// <summary>Discards an upload, unless it has been completed. The request is idempotent.</summary>
internal sealed record CancelRestore(long RestoreId) : RestoreRequest;

/// <summary>The response to <see cref="CancelRestore"/>.</summary>
internal sealed record RestoreCancelled : IRaftReply;

/// <summary>
/// Asks one replica, before the upload, whether it could hold a restored state. The response is <see cref="RestoreRoom"/> or
/// <see cref="RestoreRefused"/>.
/// </summary>
/// <param name="Bytes">The size of the state in the backup.</param>
/// <param name="StateMachine">The name of the state machine that wrote it; null if it is unknown.</param>
internal sealed record CheckRestore(long Bytes, string? StateMachine) : IRaftRequest;

/// <summary>A replica's room for a restore. The client adds up the needs of the groups that share a disk.</summary>
/// <param name="NeededBytes">The estimated disk space that the restore needs.</param>
/// <param name="AvailableBytes">The free disk space beyond the reserve; null if it is unknown.</param>
/// <param name="DiskBytes">The size of the disk, by which a server's disks are distinguished.</param>
/// <param name="MaxCommandBytes">The value of <c>raft.admission.max-command-bytes</c>.</param>
internal sealed record RestoreRoom(long NeededBytes, [Signed] long? AvailableBytes, long DiskBytes, int MaxCommandBytes)
    : IRaftReply
{
    /// <summary>Whether the replica's log proves that no command or restore has ever reached it.</summary>
    [Key(4)] public bool IsUnused { get; init; }
}

/// <summary>
/// Asks one replica to build the state of a complete upload beside its current state. Repeat it while the response is
/// <see cref="RestorePreparing"/>; the last one is <see cref="RestorePrepared"/> or a failure.
/// </summary>
internal sealed record PrepareRestore(long RestoreId) : IRaftRequest;

/// <summary>The replica is still receiving or reading the upload.</summary>
/// <param name="Progress">A number that changes whenever the replica has advanced.</param>
internal sealed record RestorePreparing(long Progress) : IRaftReply;

/// <summary>The replica's state machine has accepted the new state, and holds it in memory.</summary>
internal sealed record RestorePrepared : IRaftReply
{
    /// <summary>Why a deploy of the replica's release would be refused on that state, as after a rename; null if not.</summary>
    [Key(0)] public string? Doubt { get; init; }
}

/// <summary>The response to a successful <see cref="BeginRestore"/>.</summary>
/// <param name="RestoreId">The ID of the restore, which is the index of its first log entry.</param>
/// <param name="Offset">The number of bytes that the group already has. Upload from this offset.</param>
internal sealed record RestoreBegun(long RestoreId, long Offset) : IRaftReply;

/// <summary>The response to <see cref="RestoreBlock"/>, which reports the upload's progress.</summary>
/// <param name="RestoreId">The ID of the restore.</param>
/// <param name="Offset">The number of bytes that the group has. The next chunk must start at this offset.</param>
internal sealed record RestoreBlockAccepted(long RestoreId, long Offset) : IRaftReply;
