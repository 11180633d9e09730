namespace Raft.Persistence.Store;

/// <summary>
/// Read access to the rows of an entity store. Not thread-safe. Enumerations are lazy; finish one before starting another of
/// the same kind. Servers remove the rows of deleted events at different times, so no result may depend on whether such a row
/// still exists.
/// </summary>
internal interface IEventRows
{
    Totals Totals { get; }

    /// <summary>The size of the store, in bytes.</summary>
    long Bytes { get; }

    EntityHead? HeadOf(string name);

    string NameOf(long entity);

    /// <summary>
    /// Enumerates the metadata of the entities whose numeric ID is greater than <paramref name="after"/>, in ascending ID
    /// order.
    /// </summary>
    IEnumerable<EntityHead> Heads(long after);

    /// <summary>
    /// Returns an entity's events after a sequence number, up to the next event in the sparse index (see
    /// <see cref="EventRow.Stretch"/>). The sequence number must be at least the entity's <c>DeletedTo</c>.
    /// </summary>
    IReadOnlyList<EventRow> Stretch(EntityHead head, long after);

    /// <summary>
    /// Enumerates the events with a tag (null for all events) after a position, in ascending order. A deleted event is either
    /// omitted or returned with a null row.
    /// </summary>
    IEnumerable<(long Position, EventRow? Row)> Events(string? tag, long after);

    /// <summary>
    /// Enumerates the positions of the events with a tag (null for all events), in descending order from a given position.
    /// </summary>
    IEnumerable<(long Position, bool IsDeleted)> PositionsDescending(string? tag, long from);

    /// <summary>
    /// Enumerates an entity's snapshots in an inclusive range of sequence numbers, in descending order. The caller may remove
    /// the current snapshot while enumerating.
    /// </summary>
    IEnumerable<SnapshotRow> Snapshots(long entity, long lowest, long highest);

    ReadOnlyMemory<byte> Part(long snapshot, int part);

    /// <summary>
    /// Enumerates the snapshot parts whose change stamp is greater than <paramref name="after"/>, in the order in which they
    /// were stored.
    /// </summary>
    IEnumerable<PartRow> Parts(long after);

    /// <summary>
    /// Enumerates values whose sum is the state's hash: the sum of the <see cref="RowHash"/> of all entities, snapshots,
    /// snapshot parts and undeleted events. The individual values differ between servers. Computing one reads at most one
    /// row.
    /// </summary>
    IEnumerable<ulong> HashTerms();
}

/// <summary>A read-only view of the rows as of one commit. Later commits do not affect it.</summary>
internal sealed class EventView(IEventRows rows, Action end) : IDisposable
{
    private Action? _end = end;

    public IEventRows Rows => rows;

    public void Dispose() => Interlocked.Exchange(ref _end, null)?.Invoke();
}

/// <summary>
/// The storage layer for entities: tables with no validation rules, modified within one open transaction. Open, commit, sync
/// and dispose have the same contract as in <see cref="IDurableStateMachine"/>. A store copies any bytes
/// that it retains.
/// </summary>
internal interface IEventStore : IDisposable
{
    /// <summary>The current rows, including uncommitted changes.</summary>
    IEventRows Rows { get; }

    Totals Totals { get; set; }

    ReadOnlyMemory<byte> Open(string directory);

    void Commit(ReadOnlyMemory<byte> bookmark);

    /// <summary>Discards all changes since the last commit.</summary>
    void Rollback();

    void Sync();

    /// <inheritdoc cref="IDurableStateMachine.Scrub" />
    IEnumerable<long> Scrub();

    /// <inheritdoc cref="IDurableStateMachine.ReleaseSpace" />
    bool ReleaseSpace();

    /// <summary>Takes a step in erasing deleted rows from the files, and returns whether none is left.</summary>
    bool EraseDeleted();

    /// <summary>Removes all rows in constant time.</summary>
    void Clear();

    /// <summary>Inserts an entity's metadata, or replaces it if <paramref name="before"/> is not null.</summary>
    void Put(EntityHead? before, EntityHead head);

    /// <summary>
    /// Updates an entity's metadata when only appended events have changed it. Much cheaper than <see cref="Put"/>.
    /// </summary>
    void Advance(EntityHead before, EntityHead head);

    void Add(EventRow row);

    void Add(SnapshotRow row);

    void Add(PartRow row);

    /// <summary>Removes a snapshot with its parts.</summary>
    void Remove(SnapshotRow row);

    void RemoveParts(long snapshot);

    /// <summary>Opens a view of the last commit. There must be no uncommitted changes.</summary>
    EventView TakeView();

    /// <summary>
    /// Returns a function with which another thread can open a short-lived view of the next commit or a later one. In that
    /// view, only the given entity's metadata is guaranteed to reflect its newest events.
    /// </summary>
    Func<EventView> PrepareView(string? entity);
}
