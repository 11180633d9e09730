using Raft.Persistence.Store;

namespace Raft.Simulation.Entities;

/// <summary>The immutable rows of a small in-memory entity store, so that commits and views need no copy.</summary>
internal sealed record MemoryRows(
    Totals Totals,
    ImmutableArray<EntityHead> AllHeads,
    ImmutableArray<EventRow> AllEvents,
    ImmutableArray<SnapshotRow> AllSnapshots,
    ImmutableArray<PartRow> AllParts) : IEventRows
{
    public static readonly MemoryRows Empty = new(default, [], [], [], []);

    public long Bytes => 0;

    public bool IsDeleted(EventRow row) => row.Data.Number <= AllHeads[(int)row.Entity - 1].DeletedTo;

    public EntityHead? HeadOf(string name) => AllHeads.FirstOrDefault(head => head.Name == name);

    public string NameOf(long entity) => AllHeads[(int)entity - 1].Name;

    public IEnumerable<EntityHead> Heads(long after) => AllHeads.Where(head => head.Id > after);

    public IReadOnlyList<EventRow> Stretch(EntityHead head, long after)
    {
        var rows = AllEvents.Where(row => row.Entity == head.Id && row.Data.Number > after).ToList();
        return rows.FindIndex(static row => row.Stretch == 0) is >= 0 and var milestone ? rows[..(milestone + 1)] : rows;
    }

    public IEnumerable<(long Position, EventRow? Row)> Events(string? tag, long after) => AllEvents
        .Where(row => row.Position > after && (tag is null || row.Data.Tags.Contains(tag)))
        .Select(row => (row.Position, IsDeleted(row) ? null : row));

    public IEnumerable<(long Position, bool IsDeleted)> PositionsDescending(string? tag, long from) =>
        Events(tag, 0).Where(found => found.Position <= from).Select(found => (found.Position, found.Row is null)).Reverse();

    public IEnumerable<SnapshotRow> Snapshots(long entity, long lowest, long highest) => AllSnapshots
        .Where(row => row.Entity == entity && row.Header.Number >= lowest && row.Header.Number <= highest)
        .OrderByDescending(static row => row.Header.Number);

    public ReadOnlyMemory<byte> Part(long snapshot, int part) =>
        AllParts.Single(row => row.Snapshot == snapshot && row.Part == part).Bytes;

    public IEnumerable<PartRow> Parts(long after) => AllParts.Where(row => row.Stamp > after);

    public IEnumerable<ulong> HashTerms() =>
    [
        .. AllHeads.Select(RowHash.Of), .. AllEvents.Where(row => !IsDeleted(row)).Select(RowHash.Of),
        .. AllSnapshots.Select(RowHash.Of), .. AllParts.Select(RowHash.Of),
    ];
}

/// <summary>
/// An in-memory substitute for the SQLite entity store. The enclosing state machine writes each commit to a simulated disk,
/// and loads a commit from that disk to open the store.
/// </summary>
internal class MemoryEventStore : IEventStore
{
    // Servers commit at different times, so they differ in which deleted rows they have purged.
    private const int CommitsPerPurge = 7;

    private MemoryRows _rows = MemoryRows.Empty;
    private int _commits;

    public MemoryRows Committed { get; set; } = MemoryRows.Empty;

    public IEventRows Rows => _rows;

    public Totals Totals
    {
        get => _rows.Totals;
        set => _rows = _rows with { Totals = value };
    }

    public virtual ReadOnlyMemory<byte> Open(string directory)
    {
        Rollback();
        return default;
    }

    public virtual void Commit(ReadOnlyMemory<byte> bookmark) => Committed = _rows =
        ++_commits % CommitsPerPurge == 0 ? _rows with { AllEvents = _rows.AllEvents.RemoveAll(_rows.IsDeleted) } : _rows;

    public void Rollback() => _rows = Committed;

    public virtual void Sync()
    {
        // Nothing to do: the enclosing state machine syncs the simulated disk.
    }

    public virtual IEnumerable<long> Scrub() => [];

    public bool ReleaseSpace() => false;

    public bool EraseDeleted() => true;

    public void Clear() => _rows = MemoryRows.Empty;

    public void Put(EntityHead? before, EntityHead head) => _rows = _rows with
    {
        AllHeads = before is null ? _rows.AllHeads.Add(head) : _rows.AllHeads.SetItem((int)head.Id - 1, head),
    };

    public void Advance(EntityHead before, EntityHead head) => Put(before, head);

    public void Add(EventRow row) => _rows = _rows with
    {
        AllEvents = _rows.AllEvents.Add(row with { Data = row.Data with { Payload = row.Data.Payload.ToArray() } }),
    };

    public void Add(SnapshotRow row) => _rows = _rows with { AllSnapshots = _rows.AllSnapshots.Add(row) };

    public void Add(PartRow row) =>
        _rows = _rows with { AllParts = _rows.AllParts.Add(row with { Bytes = row.Bytes.ToArray() }) };

    public void Remove(SnapshotRow row)
    {
        _rows = _rows with { AllSnapshots = _rows.AllSnapshots.Remove(row) };
        RemoveParts(row.Stamp);
    }

    public void RemoveParts(long snapshot) =>
        _rows = _rows with { AllParts = _rows.AllParts.RemoveAll(row => row.Snapshot == snapshot) };

    public EventView TakeView() => new(Committed, static () => { });

    public Func<EventView> PrepareView(string? entity) => TakeView;

    public void Dispose() => Rollback();
}
