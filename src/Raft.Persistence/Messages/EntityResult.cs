using Raft.Messages;

namespace Raft.Persistence.Messages;

/// <summary>The status of one write after its command was applied.</summary>
internal enum EntityWriteStatus : byte
{
    /// <summary>The events are stored, by this command or by an earlier attempt.</summary>
    Stored,

    /// <summary>
    /// The events were not stored, because the entity's highest sequence number differs from the one that the writer
    /// expected.
    /// </summary>
    Refused,

    /// <summary>
    /// It is unknown whether an earlier attempt was stored, because the entity has since deleted the event whose writer ID
    /// would prove it.
    /// </summary>
    Unknown,

    /// <summary>The write can never be stored; <see cref="EntityLimits.ProblemOf(EntityWrite)"/> gives the reason.</summary>
    Invalid,

    /// <summary>The writer recovered in an earlier epoch. An attempt from before that epoch's end may have been stored.</summary>
    Outdated,
}

/// <summary>The status of a write, and its entity's highest sequence number afterwards.</summary>
internal readonly record struct WriteResult(EntityWriteStatus Status, long Highest);

/// <summary>The result of a command or a query. Any request may result in <see cref="NotAccepted"/>.</summary>
internal abstract record EntityResult;

/// <summary>Nothing was changed: the request is malformed, or belongs to a history that the group has lost.</summary>
internal sealed record NotAccepted(string Reason) : EntityResult;

/// <summary>One result per write, in the order of the writes.</summary>
internal sealed record EventsAppended(ImmutableArray<WriteResult> Results) : EntityResult;

/// <summary>An entity's sequence numbers and snapshot revision. All values are 0 for an unknown entity.</summary>
/// <param name="Highest">The highest sequence number ever stored.</param>
/// <param name="DeletedTo">The sequence number up to which events are deleted.</param>
/// <param name="Revision">The revision to pass in the next <see cref="SnapshotChange"/>.</param>
internal sealed record EntityState(long Highest, long DeletedTo, long Revision) : EntityResult;

/// <summary>The snapshot change was applied. The next change must pass this revision.</summary>
internal sealed record SnapshotsChanged(long Revision) : EntityResult;

/// <summary>
/// The snapshot change was rejected because its expected revision was stale. Start again from part 0 with the revision in
/// this result.
/// </summary>
internal sealed record RevisionOutdated(long Revision) : EntityResult;

/// <summary>A page of one entity's events, ordered by sequence number.</summary>
/// <param name="Highest">The highest sequence number that the entity ever stored.</param>
/// <param name="DeletedTo">
/// The sequence number up to which events are deleted. If it reaches the start of a later page, events were deleted during
/// the read.
/// </param>
/// <param name="Events">The events.</param>
/// <param name="HasMore">
/// Whether the page reached its byte limit, so that more events may follow. Such a page is never empty.
/// </param>
internal sealed record HistoryPage(long Highest, long DeletedTo, ImmutableArray<StoredEvent> Events, bool HasMore) : EntityResult;

/// <summary>
/// One part of a snapshot. The stamp identifies the snapshot uniquely, even among snapshots with the same sequence number.
/// </summary>
internal sealed record SnapshotPart(SnapshotHeader Header, long Stamp, ReadOnlyMemory<byte> Bytes) : EntityResult;

/// <summary>There is no such snapshot.</summary>
internal sealed record NoSnapshot : EntityResult;

/// <summary>A page of events, ordered by position.</summary>
/// <param name="Events">The events. A page may be empty before the end if many events were deleted.</param>
/// <param name="Reached">
/// The <c>After</c> of the next page; never below this page's. The reader has reached the end when this is at least
/// <paramref name="LastPosition"/> or its own <c>To</c>.
/// </param>
/// <param name="LastPosition">The last position that this server has assigned.</param>
internal sealed record EventPage(ImmutableArray<StoredEvent> Events, long Reached, long LastPosition) : EntityResult;

/// <summary>The position at which the last N events start. One query scans a bounded number of events.</summary>
/// <param name="After">The events are above this position.</param>
/// <param name="Missing">
/// If not 0, repeat the query with this value as <c>Count</c> and <paramref name="After"/> as <c>To</c>.
/// </param>
internal sealed record StartFound(long After, long Missing) : EntityResult;

/// <summary>
/// A page of persistence IDs, and their total number. The next page starts at <c>After</c> plus this page's count.
/// </summary>
internal sealed record EntityPage(ImmutableArray<string> Entities, long Total) : EntityResult;

/// <summary>The statistics of a server's entity store.</summary>
/// <param name="Entities">The number of persistence IDs.</param>
/// <param name="LastPosition">The last event's position; see <see cref="ImportRange"/>.</param>
/// <param name="Bytes">The size of this server's database.</param>
/// <param name="Changes">
/// The number of changes other than appended events. Together with the last position, it measures the state's progress.
/// </param>
internal sealed record EntityStatistics(long Entities, long LastPosition, long Bytes, long Changes) : EntityResult;

/// <summary>The result of a query, and the version of the state that it has read.</summary>
internal sealed record VersionedResult(StateVersion Version, EntityResult Result) : EntityResult;

/// <summary>
/// The version of a group's entity state. It lets a query detect that the group was restored or replaced between two reads.
/// The default value is the empty state.
/// </summary>
/// <param name="Epoch">The <see cref="OffsetGaps.End"/> that identifies the current epoch.</param>
/// <param name="LastPosition">The last event's position.</param>
/// <param name="Changes">The number of changes other than appended events.</param>
internal readonly record struct StateVersion(long Epoch, long LastPosition, long Changes)
{
    /// <summary>The group's identity, which the client copies from the read's response.</summary>
    public GroupIdentity Group { get; init; }

    /// <summary>Whether this version can be a successor of an earlier one.</summary>
    public bool Continues(StateVersion earlier) => earlier is { LastPosition: 0, Changes: 0 }
        || (Group == earlier.Group && Epoch == earlier.Epoch
            && LastPosition >= earlier.LastPosition && Changes >= earlier.Changes);
}
