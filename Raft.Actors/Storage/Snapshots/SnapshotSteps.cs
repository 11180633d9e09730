using Akka.Event;
using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Asks the state machine actor for a point-in-time view of its state, from which the snapshot with this number is written.
/// </summary>
internal sealed record TakeView(long Number);

/// <summary>
/// Delivers to the node a point-in-time view of the state machine at a log index, together with the serialized session table.
/// Both are absent for a <see cref="Checkpoint"/>, which contains no state.
/// </summary>
internal sealed record ViewTaken(
    long Number,
    long Index,
    long Term,
    ImmutableArray<ReadOnlyMemory<byte>> Library,
    IStateMachineSnapshot? Replacement,
    IStateMachineSnapshot? View)
{
    /// <inheritdoc cref="SnapshotDescriptor.Timestamp"/>
    public long Timestamp { get; init; }

    /// <summary>
    /// Disposes a view that will not be written. That runs the application's code, which may block. So it moves to the thread
    /// pool if this thread is running Raft's actors (a <see cref="Turn"/>).
    /// </summary>
    public void Discard(ILoggingAdapter logger)
    {
        if (Turn.Current is not null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(Discard, logger, preferLocal: false);
            return;
        }

        try
        {
            Replacement?.Dispose();
            View?.Dispose();
        }
        catch (Exception exception)
        {
            logger.Error(exception, "The state machine failed to dispose its unused snapshot of index {Index}", Index);
        }
    }
}

/// <summary>Asks the state machine actor whether a manual restore can be completed. Does not change any state.</summary>
internal sealed record CheckReplacement(long RestoreId);

/// <summary>Reports the result of <see cref="CheckReplacement"/> to the node.</summary>
/// <param name="RestoreId">The id of the manual restore.</param>
/// <param name="Response">The failure to send to the client, or null if the completion step must be proposed.</param>
/// <param name="IsValidated">Whether the content was complete and passed validation.</param>
internal sealed record ReplacementChecked(long RestoreId, RaftFailure? Response, bool IsValidated);

/// <summary>Instructs the state machine actor to replace its state with a stored snapshot.</summary>
/// <param name="Snapshot">The snapshot to restore.</param>
/// <param name="LibraryOnly">
/// Whether to restore only the library's own state, such as the session table, because the state machine persists its state
/// itself (<c>raft.snapshots.restore-on-start = off</c>).
/// </param>
internal sealed record LoadState(StoredSnapshot Snapshot, bool LibraryOnly);

/// <summary>Notifies the node that the snapshot could not be loaded.</summary>
internal sealed record StateLoadFailed(StoredSnapshot Snapshot, string Reason, LoadObstacle Obstacle = LoadObstacle.Snapshot);

/// <summary>The cause of a failed load, which decides whether another copy of the snapshot can help.</summary>
internal enum LoadObstacle
{
    /// <summary>The snapshot is damaged, or is not trusted.</summary>
    Snapshot,

    /// <summary>The state machine has thrown.</summary>
    StateMachine,

    /// <summary>The state does not fit into the heap.</summary>
    Memory,
}

/// <summary>Instructs the snapshotter to write a point-in-time view of the state machine to the snapshot store.</summary>
internal sealed record WriteSnapshot(ViewTaken View, Configuration Configuration, long ConfigurationIndex);

/// <summary>Instructs the snapshotter to start receiving a snapshot from the leader, and carries the first chunk.</summary>
internal sealed record BeginReceive(long Number, InstallSnapshot First, IActorRef Sender);

/// <summary>Passes the next chunk of an incoming snapshot from the node to the snapshotter.</summary>
internal sealed record ReceiveChunk(long Number, InstallSnapshot Chunk, IActorRef Sender);

/// <summary>Instructs the snapshotter to abandon the snapshot that it is writing or receiving.</summary>
internal sealed record AbandonSnapshot(long Number);

/// <summary>Notifies the node, and then the state machine actor, that a received snapshot is stored in part.</summary>
/// <param name="Snapshot">The snapshot as it will be stored.</param>
/// <param name="Chunks">The number of its first chunks that can be loaded. The last one is never among them.</param>
internal sealed record ChunksStored(StoredSnapshot Snapshot, int Chunks);

/// <summary>Notifies the node that the snapshot is completely stored.</summary>
internal sealed record SnapshotStored(StoredSnapshot Snapshot);

/// <summary>
/// Notifies the node that the snapshot could not be taken, written or received. Its partial chunks are deleted later.
/// </summary>
internal sealed record SnapshotFailed(long Number, string Reason);

/// <summary>Instructs the snapshotter to delete all chunks that belong to no retained snapshot.</summary>
/// <param name="Retained">The numbers of the retained snapshots.</param>
/// <param name="Highest">
/// The highest snapshot number so far. A snapshot that starts during the sweep has a higher number and is not affected.
/// </param>
internal sealed record SweepSnapshots(ImmutableArray<long> Retained, long Highest);

/// <summary>Sent by a replicator to the node when the follower needs compacted entries or has requested a snapshot.</summary>
internal sealed record SnapshotNeeded(ServerId Follower, long Term) : IFollowerReport;

/// <summary>Sent by a snapshot sender to the node to report the progress of a transfer.</summary>
internal sealed record SnapshotTransferProgress(ServerId Follower, long Term, SnapshotTransfer Transfer) : IFollowerReport;

/// <summary>
/// Sent by a snapshot sender to the node when the follower has installed the snapshot or the transfer has failed.
/// </summary>
internal sealed record SnapshotTransferEnded(
    ServerId Follower, long Term, StoredSnapshot Snapshot, string? Failure, bool IsUnreadable) : IFollowerReport
{
    /// <summary>The identity of the follower's journal that now holds the snapshot. Unset after a failure.</summary>
    public JournalIdentity Journal { get; init; }
}

/// <summary>
/// Notifies a replicator that its follower has installed a snapshot, and identifies the follower's journal.
/// </summary>
internal sealed record SnapshotInstalled(long Index, JournalIdentity Journal);

/// <summary>
/// Notifies a replicator that the snapshot transfer failed, so that it probes the follower again after a delay.
/// </summary>
internal sealed record SnapshotNotInstalled
{
    public static readonly SnapshotNotInstalled Instance = new();
}
