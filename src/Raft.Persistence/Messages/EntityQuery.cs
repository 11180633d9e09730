namespace Raft.Persistence.Messages;

/// <summary>
/// A query about entities. Servers keep no cursor between queries. A page holds at most <c>MaxBytes</c>, except that a larger
/// event is returned alone. No query returns a deleted event.
/// </summary>
internal abstract record EntityQuery;

/// <summary>Reads an entity's <see cref="EntityState"/>.</summary>
internal sealed record ReadEntity(string Entity) : EntityQuery;

/// <summary>
/// Reads an entity's highest sequence number, and the first page of its events from <c>From</c> to <c>To</c> inclusive. The
/// result is a <see cref="HistoryPage"/>. The next page starts after the last sequence number returned, and its cost does not
/// depend on where it starts. <c>MaxCount</c> may be 0.
/// </summary>
internal sealed record ReadHistory(string Entity, long From, long To, long MaxCount, int MaxBytes) : EntityQuery;

/// <summary>
/// Finds the snapshot with the highest sequence number in a range. The result is its first <see cref="SnapshotPart"/>, or
/// <see cref="NoSnapshot"/>.
/// </summary>
internal sealed record FindSnapshot(string Entity, SnapshotRange Range) : EntityQuery;

/// <summary>
/// Reads another part of a snapshot. The result is a <see cref="SnapshotPart"/>, or <see cref="NoSnapshot"/> if the snapshot
/// has since been deleted or replaced; the caller must then search again.
/// </summary>
internal sealed record ReadSnapshotPart(string Entity, long Number, long Stamp, int Part) : EntityQuery;

/// <summary>
/// Reads the first page of events with a tag (null for all events), at positions above <c>After</c> and up to <c>To</c>. The
/// result is an <see cref="EventPage"/>.
/// </summary>
internal sealed record ReadEvents(string? Tag, long After, long To, int MaxBytes) : EntityQuery;

/// <summary>
/// Finds where the last <c>Count</c> events with a tag (null for all events) start, among those up to position <c>To</c>,
/// which is initially <see cref="long.MaxValue"/>. The result is <see cref="StartFound"/>.
/// </summary>
internal sealed record FindStart(string? Tag, long Count, long To) : EntityQuery;

/// <summary>
/// Lists persistence IDs in the order in which they first stored an event or a snapshot, skipping the first <c>After</c>. An
/// ID's position never changes. The result is an <see cref="EntityPage"/>.
/// </summary>
internal sealed record ReadEntities(long After, int MaxBytes) : EntityQuery;

/// <summary>Reads the <see cref="EntityStatistics"/>, without accessing any table.</summary>
internal sealed record ReadStatistics : EntityQuery;

/// <summary>
/// Wraps another query, to also return the version of the state that it read. The result is <see cref="VersionedResult"/>.
/// </summary>
internal sealed record ReadVersioned(EntityQuery Query) : EntityQuery;
