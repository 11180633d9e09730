namespace Raft.Persistence.Messages;

/// <summary>What became of a write.</summary>
internal enum WriteFate : byte
{
    /// <summary>Its events are stored, by this command or by an earlier copy.</summary>
    Stored,

    /// <summary>It is not stored: the entity's highest number is another than the writer knows.</summary>
    Refused,

    /// <summary>The entity has gone on, and has deleted the event that would tell whether an earlier copy was stored.</summary>
    Unknown,

    /// <summary>It can never be stored; <see cref="EntityLimits.ProblemOf(EntityWrite)"/> says why.</summary>
    Invalid,
}

/// <summary>The fate of a write, and its entity's highest number afterwards.</summary>
internal readonly record struct WriteResult(WriteFate Fate, long Highest);

/// <summary>The answer to a command or a query. Each of them may get <see cref="NotAccepted"/>.</summary>
internal abstract record EntityAnswer;

/// <summary>Nothing was changed: the request is malformed, or a backup is still being restored into the group.</summary>
internal sealed record NotAccepted(string Reason) : EntityAnswer;

/// <summary>A result for each write, in their order.</summary>
internal sealed record EventsAppended(ImmutableArray<WriteResult> Results) : EntityAnswer;

/// <summary>Where an entity stands. All is 0 for one that the group does not know.</summary>
/// <param name="Highest">The highest number that it ever stored.</param>
/// <param name="DeletedTo">Its events up to this number are deleted.</param>
/// <param name="Revision">For the next <see cref="SnapshotChange"/>.</param>
internal sealed record EntityState(long Highest, long DeletedTo, long Revision) : EntityAnswer;

/// <summary>The change is done. The next one needs this revision.</summary>
internal sealed record SnapshotsChanged(long Revision) : EntityAnswer;

/// <summary>This copy changed nothing. Begin again, from part 0, with this revision.</summary>
internal sealed record RevisionOutdated(long Revision) : EntityAnswer;

/// <summary>Events of one entity, by rising numbers.</summary>
/// <param name="Highest">The highest number that the entity ever stored.</param>
/// <param name="DeletedTo">Its events up to this number are deleted. If that reaches the beginning of a later page, events were
/// deleted beneath the reader.</param>
/// <param name="Events">The events.</param>
/// <param name="HasMore">The page is full in bytes, and more of what was asked may follow. Such a page is never empty.</param>
internal sealed record HistoryPage(long Highest, long DeletedTo, ImmutableArray<StoredEvent> Events, bool HasMore) : EntityAnswer;

/// <summary>A part of a snapshot. The stamp tells this snapshot from all others, also from those with its number.</summary>
internal sealed record SnapshotPart(SnapshotHeader Header, long Stamp, ReadOnlyMemory<byte> Bytes) : EntityAnswer;

/// <summary>There is no such snapshot.</summary>
internal sealed record NoSnapshot : EntityAnswer;

/// <summary>Events by rising positions.</summary>
/// <param name="Events">The events. Among many deleted ones a page may be empty before the end.</param>
/// <param name="Reached">The next page's <c>After</c>; never below this one's. The reader is at the end when it is at least
/// <paramref name="LastPosition"/> or its own <c>To</c>.</param>
/// <param name="LastPosition">The last position that this server has given out.</param>
internal sealed record EventPage(ImmutableArray<StoredEvent> Events, long Reached, long LastPosition) : EntityAnswer;

/// <summary>Where the last events begin. One query counts a bounded number of them.</summary>
/// <param name="After">They are above this position.</param>
/// <param name="Missing">If it is not 0, ask again with it as <c>Count</c> and <paramref name="After"/> as <c>To</c>.</param>
internal sealed record StartFound(long After, long Missing) : EntityAnswer;

/// <summary>Persistence ids, and how many there are in all. The next page is after <c>After</c> + their count.</summary>
internal sealed record EntityPage(ImmutableArray<string> Entities, long Total) : EntityAnswer;

/// <summary>How much a server holds.</summary>
/// <param name="Entities">How many persistence ids it knows.</param>
/// <param name="LastPosition">The last event's position; see <see cref="OffsetEpoch"/>.</param>
/// <param name="Bytes">The size of this server's database.</param>
/// <param name="Changes">Counts all other changes than new events. With the last position it tells how far a state is.</param>
internal sealed record EntityStatistics(long Entities, long LastPosition, long Bytes, long Changes) : EntityAnswer;

/// <summary>The result of a query, and the version of the state that it has read.</summary>
internal sealed record Versioned(StateVersion Version, EntityAnswer Result) : EntityAnswer;

/// <summary>Tells a group's later states from those of a group that has replaced it. The default is the empty state.</summary>
/// <param name="Backup">The backup that the group began with, or empty.</param>
/// <param name="LastPosition">The last event's position.</param>
/// <param name="Changes">The number of all other changes.</param>
internal readonly record struct StateVersion(Guid Backup, long LastPosition, long Changes)
{
    /// <summary>The group's identity, which the client adds; null if it is unknown or the own server responded.</summary>
    public string? Group { get; init; }

    /// <summary>Whether this state can have developed from an earlier one.</summary>
    public bool Continues(StateVersion earlier) => earlier with { Group = null } == default
        || (Backup == earlier.Backup && LastPosition >= earlier.LastPosition && Changes >= earlier.Changes
            && (Group is null || earlier.Group is null || Group == earlier.Group));
}
