namespace Raft.Persistence.Store;

/// <summary>
/// The rows of one state, for one thread at a time. Sequences are lazy; end one before you begin another of its kind. Whether a
/// deleted event's row is still there differs between servers, so no decision may rest on it.
/// </summary>
internal interface IEventRows
{
    Totals Totals { get; }

    /// <summary>The size of the store, in bytes.</summary>
    long Bytes { get; }

    EntityHead? HeadOf(string name);

    string NameOf(long entity);

    /// <summary>The entities above an id, by rising ids.</summary>
    IEnumerable<EntityHead> Heads(long after);

    /// <summary>An entity's events above a number that is at least its <c>DeletedTo</c>, up to the next milestone.</summary>
    IReadOnlyList<EventRow> Stretch(EntityHead head, long after);

    /// <summary>The events with a tag (null: all) above a position, rising. A deleted one has no row, or is left out.</summary>
    IEnumerable<(long Position, EventRow? Row)> Events(string? tag, long after);

    /// <summary>The positions of the same events, from one position downwards.</summary>
    IEnumerable<(long Position, bool IsDeleted)> PositionsDown(string? tag, long from);

    /// <summary>An entity's snapshots between two numbers, both included, falling. The present one may be removed.</summary>
    IEnumerable<SnapshotRow> Snapshots(long entity, long lowest, long highest);

    ReadOnlyMemory<byte> Part(long snapshot, int part);

    /// <summary>The parts above a stamp, rising.</summary>
    IEnumerable<PartRow> Parts(long after);

    /// <summary>
    /// Numbers that add up to the sum of the <see cref="RowHash"/> of all heads, snapshots, parts and live events.
    /// The terms differ between servers, and each takes one row's work at most.
    /// </summary>
    IEnumerable<ulong> HashTerms();
}

/// <summary>The rows of one commit, which later commits do not change.</summary>
internal sealed class EventView(IEventRows rows, Action end) : IDisposable
{
    private Action? _end = end;

    public IEventRows Rows => rows;

    public void Dispose() => Interlocked.Exchange(ref _end, null)?.Invoke();
}

/// <summary>
/// Tables without rules, within one open transaction. Opening, committing, syncing and disposing mean what they mean for a
/// <see cref="Actors.StateMachine.IDurableStateMachine"/>. A store copies the bytes that it keeps.
/// </summary>
internal interface IEventStore : IDisposable
{
    /// <summary>The rows with all changes so far.</summary>
    IEventRows Rows { get; }

    Totals Totals { get; set; }

    ReadOnlyMemory<byte> Open(string directory);

    void Commit(ReadOnlyMemory<byte> bookmark);

    /// <summary>Goes back to the last commit.</summary>
    void Rollback();

    void Sync();

    /// <inheritdoc cref="Actors.StateMachine.IDurableStateMachine.Scrub" />
    IEnumerable<long> Scrub();

    /// <summary>Removes all rows, in a time that does not depend on their number.</summary>
    void Clear();

    /// <summary>Stores a head in the place of the one before, if there was one.</summary>
    void Put(EntityHead? before, EntityHead head);

    /// <summary>Stores a head of which only new events have changed anything. That is much cheaper.</summary>
    void Advance(EntityHead before, EntityHead head);

    void Add(EventRow row);

    void Add(SnapshotRow row);

    void Add(PartRow row);

    /// <summary>Removes a snapshot with its parts.</summary>
    void Remove(SnapshotRow row);

    void RemoveParts(long snapshot);

    /// <summary>A view of the last commit. Nothing may have changed since.</summary>
    EventView TakeView();

    /// <summary>
    /// Lets another thread take a short view of the next commit or a later one. In it the heads of other entities than the given
    /// one may lack their newest events.
    /// </summary>
    Func<EventView> PrepareView(string? entity);
}
