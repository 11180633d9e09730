namespace Raft.Actors.Protocol;

/// <summary>
/// Reserves the number of a snapshot. It is written to the journal before the first chunk is stored, so that no number or
/// store key is ever reused.
/// </summary>
internal sealed record SnapshotBegun(long Number) : IJournalEvent;

/// <summary>
/// Records that a snapshot is complete in the snapshot store and becomes the compaction point. It repeats the state of all
/// earlier events, so they can be deleted once the snapshot covers their entries.
/// </summary>
/// <param name="Snapshots">The retained snapshots, starting with the one just completed.</param>
/// <param name="DiscardsLog">
/// Whether the whole log was discarded because it did not match a snapshot from the leader (figure 13, rule
/// 7). Otherwise the log is unchanged.
/// </param>
/// <param name="Term">The node's current term.</param>
/// <param name="VotedFor">The node's vote in that term.</param>
internal sealed record SnapshotCompleted(ImmutableArray<StoredSnapshot> Snapshots, bool DiscardsLog, long Term, ServerId VotedFor)
    : IJournalEvent
{
    /// <summary>The journal's identity (<see cref="JournalIdentified"/>).</summary>
    public JournalIdentity Journal { get; init; }

    /// <summary>The group's identity, if this server knows it.</summary>
    public GroupIdentity Group { get; init; }

    /// <summary>The log's last index. If it is above the snapshot's, earlier events hold entries beyond the snapshot.</summary>
    public long LastLogIndex { get; init; }

    /// <summary>The snapshot that was completed.</summary>
    public StoredSnapshot Newest => Snapshots[0];
}
