using Raft.Persistence.Messages;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>Reads the entity store's tables through one SQLite connection, which it owns.</summary>
internal sealed class SqliteRows(Database database) : IEventRows, IDisposable
{
    private const string IsDeleted = "e.number <= coalesce((SELECT deleted_to FROM garbage g WHERE g.entity = e.entity), 0)";
    private const string Tagged = "tagged t CROSS JOIN event e ON e.position = t.position WHERE t.tag = ?";

    private (Guid Id, string Text) _lastWriter = (Guid.Empty, Guid.Empty.ToString());

    public Database Database => database;

    public StringTable Strings { get; } = new(database);

    public StateRow State { get; set; }

    /// <summary>The cached entity metadata, which takes precedence over the rows of the <c>entity</c> table.</summary>
    public RecentHeads Recent { get; set; } = new();

    public Totals Totals => State.Totals;

    public long Bytes => database["SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"].Scalar() ?? 0;

    /// <summary>
    /// Loads the state of the last commit, and rebuilds the cache of entity metadata from the most recent events.
    /// </summary>
    public void Load()
    {
        Strings.ClearCache();
        State = StateRow.Read(database);
        Recent = new RecentHeads();
        var newest = new Dictionary<long, (long Position, long Number, int Stretch)>();
        using var row = database["SELECT entity, position, number, stretch FROM event WHERE position > ? ORDER BY position"]
            .With(State.HeadsTo);
        while (row.Next())
        {
            newest[row[0]] = (row[1], row[2], (int)row[3]);
        }

        foreach (var (entity, last) in newest.OrderBy(static pair => pair.Key))
        {
            if (HeadOf(entity) is var head && head.Last < last.Position)
            {
                Recent.Put(head with { Last = last.Position, Highest = last.Number, Stretch = last.Stretch });
            }
        }
    }

    public EntityHead? HeadOf(string name)
    {
        if (Recent.Find(name) is { } head)
        {
            return head;
        }

        using var row = database["SELECT * FROM entity WHERE name = ?"].With(name);
        return row.Next() ? ReadHead(row, name) : null;
    }

    public EntityHead HeadOf(long entity)
    {
        using var row = database["SELECT * FROM entity WHERE id = ?"].With(entity);
        row.Expect("an entity");
        return ReadHead(row, row.Text(1));
    }

    public string NameOf(long entity)
    {
        using var row = database["SELECT name FROM entity WHERE id = ?"].With(entity);
        row.Expect("an entity");
        return row.Text(0);
    }

    public IEnumerable<EntityHead> Heads(long after)
    {
        using var row = database["SELECT * FROM entity WHERE id > ? ORDER BY id"].With(after);
        while (row.Next())
        {
            yield return ReadHead(row, row.Text(1));
        }
    }

    /// <summary>
    /// Returns the position of an entity's first event in the sparse index (the <c>milestone</c> table) after a sequence
    /// number, or of its newest event if there is none.
    /// </summary>
    public long EndOfStretch(EntityHead head, long after) => Math.Min(
        head.Last,
        database["SELECT position FROM milestone WHERE entity = ? AND number > ? ORDER BY number LIMIT 1"]
            .With(head.Id).With(after).Scalar() ?? head.Last);

    public IReadOnlyList<EventRow> Stretch(EntityHead head, long after)
    {
        var rows = new List<EventRow>();
        for (var position = EndOfStretch(head, after); position > 0; position = rows[^1].Previous)
        {
            using var row = database["SELECT * FROM event WHERE position = ? AND number > ?"].With(position).With(after);
            if (!row.Next())
            {
                break;
            }

            rows.Add(ReadEvent(row));
        }

        rows.Reverse();
        return rows;
    }

    public IEnumerable<(long Position, EventRow? Row)> Events(string? tag, long after)
    {
        using var row = tag is null
            ? database[$"SELECT e.*, {IsDeleted} FROM event e WHERE position > ? ORDER BY position"]
            : database[$"SELECT e.*, {IsDeleted} FROM {Tagged} AND t.position > ? ORDER BY t.position"].With(IdOf(tag));
        row.With(after);
        while (row.Next())
        {
            yield return (row[0], row[12] == 0 ? ReadEvent(row) : null);
        }
    }

    public IEnumerable<(long Position, bool IsDeleted)> PositionsDescending(string? tag, long from)
    {
        using var row = tag is null
            ? database[$"SELECT position, {IsDeleted} FROM event e WHERE position <= ? ORDER BY 1 DESC"]
            : database[$"SELECT t.position, {IsDeleted} FROM {Tagged} AND t.position <= ? ORDER BY 1 DESC"].With(IdOf(tag));
        row.With(from);
        while (row.Next())
        {
            yield return (row[0], row[1] != 0);
        }
    }

    public IEnumerable<SnapshotRow> Snapshots(long entity, long lowest, long highest)
    {
        using var row = database["SELECT * FROM snapshot WHERE entity = ? AND number BETWEEN ? AND ? ORDER BY number DESC"]
            .With(entity).With(lowest).With(highest);
        while (row.Next())
        {
            yield return new(
                entity, row[2], new SnapshotHeader(row[1], row[3], (int)row[4], Strings.GetString(row[5]), (int)row[6]));
        }
    }

    public ReadOnlyMemory<byte> Part(long snapshot, int part)
    {
        using var row = database["SELECT bytes FROM part WHERE snapshot = ? AND part = ?"].With(snapshot).With(part);
        row.Expect("a part of a snapshot");
        return row.Bytes(0).ToArray();
    }

    public IEnumerable<PartRow> Parts(long after)
    {
        using var row = database["SELECT * FROM part WHERE stamp > ? ORDER BY stamp"].With(after);
        while (row.Next())
        {
            yield return ReadPart(row);
        }
    }

    public IEnumerable<PartRow> PartsOf(long snapshot)
    {
        using var row = database["SELECT * FROM part WHERE snapshot = ?"].With(snapshot);
        while (row.Next())
        {
            yield return ReadPart(row);
        }
    }

    /// <summary>
    /// Follows an entity's event links backwards from a position, until a row is missing or the position is no longer greater
    /// than <paramref name="above"/>.
    /// </summary>
    public IEnumerable<EventRow> Chain(long from, long above)
    {
        for (var position = from; position > above && EventAt(position) is { } row; position = row.Previous)
        {
            yield return row;
        }
    }

    public long IdOf(string tag) => Strings.Find(tag) ?? -1;

    public void ChangeHash(ulong added = 0, ulong removed = 0) => State = State with { Hash = State.Hash + added - removed };

    /// <summary>
    /// Returns the stored hash, followed by terms that subtract the deleted events that the <see cref="Cleaner"/> has not yet
    /// removed.
    /// </summary>
    public IEnumerable<ulong> HashTerms()
    {
        yield return State.Hash;
        using var garbage = database["SELECT entity FROM garbage"];
        while (garbage.Next())
        {
            var head = HeadOf(garbage[0]);
            var above = 0L;
            var isAllDeleted = true;
            using var milestone = database["SELECT position FROM milestone WHERE entity = ? ORDER BY number"].With(head.Id);
            while (isAllDeleted && above < head.Last)
            {
                var end = milestone.Next() ? Math.Min(milestone[0], head.Last) : head.Last;
                foreach (var row in Chain(end, above))
                {
                    isAllDeleted &= row.Data.Number <= head.DeletedTo;
                    yield return row.Data.Number <= head.DeletedTo ? 0 - RowHash.Of(row) : 0;
                }

                above = end;
            }
        }
    }

    public void Dispose() => database.Dispose();

    private static PartRow ReadPart(Statement row) => new(row[0], row[1], (int)row[2], row.Bytes(3).ToArray());

    private EventRow? EventAt(long position)
    {
        using var row = database["SELECT * FROM event WHERE position = ?"].With(position);
        return row.Next() ? ReadEvent(row) : null;
    }

    private EntityHead ReadHead(Statement row, string name) => Recent.Find(name) ?? new(row[0], name)
    {
        Last = row[2],
        Highest = row[3],
        Stretch = (int)row[4],
        DeletedTo = row[5],
        Changed = row[6],
        Revision = row[7],
        LastChange = row.Id(8),
        Unfinished = row[9],
        NextPart = (int)row[10],
        ImportedTo = row[11],
        HasWritten = row[12] != 0,
    };

    private EventRow ReadEvent(Statement row)
    {
        ImmutableArray<string> tags = row.Bytes(5) is { IsEmpty: false } ids
            ? [.. StringTable.Unpack(ids).Select(Strings.GetString)]
            : [];
        var data = new EventData(
            row[3], row[6], (int)row[8], Strings.GetString(row[9]), Strings.GetString(row[10]), row.Bytes(11).ToArray(), tags);
        return new(row[0], row[1], row[2], (int)row[4], row.IsText(7) ? row.Text(7) : WriterOf(row.Id(7)), data);
    }

    private string WriterOf(Guid id) => (_lastWriter = id == _lastWriter.Id ? _lastWriter : (id, id.ToString())).Text;
}
