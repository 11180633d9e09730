namespace Raft.Persistence.Messages;

/// <summary>
/// A question about entities. A server keeps nothing between two. A page has at most <c>MaxBytes</c>, but an event that is
/// larger comes alone. No query shows a deleted event.
/// </summary>
internal abstract record EntityQuery;

/// <summary>The answer is <see cref="EntityState"/>.</summary>
internal sealed record ReadEntity(string Entity) : EntityQuery;

/// <summary>
/// An entity's highest number, and its first events with numbers from <c>From</c> to <c>To</c>, both included. The answer is
/// <see cref="HistoryPage"/>. The next page is from the last number + 1, and costs the same wherever it begins. <c>MaxCount</c>
/// may be 0.
/// </summary>
internal sealed record ReadHistory(string Entity, long From, long To, long MaxCount, int MaxBytes) : EntityQuery;

/// <summary>
/// The snapshot with the highest number within a range. The answer is <see cref="SnapshotPart"/> with part 0, or
/// <see cref="NoSnapshot"/>.
/// </summary>
internal sealed record FindSnapshot(string Entity, SnapshotRange Range) : EntityQuery;

/// <summary>
/// A further part of a snapshot that was found. The answer is <see cref="SnapshotPart"/>, or <see cref="NoSnapshot"/> if it was
/// deleted or replaced meanwhile: find one anew.
/// </summary>
internal sealed record ReadSnapshotPart(string Entity, long Number, long Stamp, int Part) : EntityQuery;

/// <summary>
/// The first events with a tag (null: all events) at positions above <c>After</c> and up to <c>To</c>. The answer is
/// <see cref="EventPage"/>.
/// </summary>
internal sealed record ReadEvents(string? Tag, long After, long To, int MaxBytes) : EntityQuery;

/// <summary>
/// Where the last <c>Count</c> events with a tag (null: of all) begin, among those up to the position <c>To</c>; at first
/// <see cref="long.MaxValue"/>. The answer is <see cref="StartFound"/>.
/// </summary>
internal sealed record FindStart(string? Tag, long Count, long To) : EntityQuery;

/// <summary>
/// Persistence ids in the order in which they first stored an event or a snapshot, but for the first <c>After</c> of them. An id
/// keeps its place for ever. The answer is <see cref="EntityPage"/>.
/// </summary>
internal sealed record ReadEntities(long After, int MaxBytes) : EntityQuery;

/// <summary>The answer is <see cref="EntityStatistics"/>. It reads no table.</summary>
internal sealed record ReadStatistics : EntityQuery;

/// <summary>
/// Any other query, with the version of the state that it has read. The answer is <see cref="Versioned"/>. A server of 0.1.0
/// responds with <see cref="NotAccepted"/>.
/// </summary>
internal sealed record ReadVersioned(EntityQuery Query) : EntityQuery;
