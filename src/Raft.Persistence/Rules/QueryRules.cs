using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>
/// Executes queries against the stored rows. Each query is a short read, because a long read transaction would let SQLite's
/// WAL grow.
/// </summary>
internal static class QueryRules
{
    private const int MaxRowsScanned = 10_000;

    /// <summary>
    /// Returns whether a query reads at most one entity's metadata row, as most queries of a recovering entity do. Executing
    /// such a query inline is cheaper than the commit needed to run it on another thread.
    /// </summary>
    public static bool IsQuick(IEventRows rows, EntityQuery query) => query switch
    {
        ReadHistory read => read.MaxCount <= 0 || rows.HeadOf(read.Entity) is not { } head || head.Highest < read.From,
        FindSnapshot find => rows.HeadOf(find.Entity) is null or { Revision: 0 },
        ReadEvents read => read.After >= rows.Totals.LastPosition,
        ReadVersioned read => IsQuick(rows, read.Query),
        _ => query is ReadEntity or ReadStatistics,
    };

    public static EntityResult Execute(IEventRows rows, EntityQuery query) => query switch
    {
        ReadVersioned read =>
            new VersionedResult(
                new(rows.Totals.Gaps.End, rows.Totals.LastPosition, rows.Totals.Changes), Execute(rows, read.Query)),
        ReadEntity read => rows.HeadOf(read.Entity).ToState(),
        ReadHistory read => rows.HeadOf(read.Entity) is { } head ? History(rows, head, read) : new HistoryPage(0, 0, [], false),
        FindSnapshot { Range: var range } find =>
            Part(rows, find.Entity, range.MinNumber, range.MaxNumber, 0, row => range.Contains(row.Header)),
        ReadSnapshotPart read => Part(rows, read.Entity, read.Number, read.Number, read.Part, row => row.Stamp == read.Stamp),
        ReadEvents read when rows.Totals.Gaps.Find(read.After) is { } gap => RefuseOffset(read.After, gap),
        ReadEvents read => Events(rows, read),
        FindStart find => Start(rows, find),
        ReadEntities read => Entities(rows, read),
        ReadStatistics => new EntityStatistics(rows.Totals.Entities, rows.Totals.LastPosition, rows.Bytes, rows.Totals.Changes),
        _ => new NotAccepted($"no rule answers {query.GetType().Name}"),
    };

    private static NotAccepted RefuseOffset(long offset, OffsetGap gap)
    {
        if (gap.Before == ImportRange.StartOf(ImportRange.Of(gap.Before)))
        {
            return new(
                $"offset {offset} does not belong to this group, whose offsets have started at {gap.Before} since its import. It "
                + "comes from the journal that was imported. Set it to the import's LastOffset, repeat the import with "
                + "ImportSource.WithProjection if the projection stores it in the journal, or rebuild the projection");
        }

        return new(
            $"offset {offset} belongs to events that were lost when the group was restored from a backup, recovered or "
            + $"replaced. Rebuild the projection, or undo what it processed after offset {gap.After} and resume from its last "
            + "remaining event");
    }

    private static HistoryPage History(IEventRows rows, EntityHead head, ReadHistory read)
    {
        var page = new Page<StoredEvent>(read.MaxBytes);
        var after = Math.Max(head.DeletedTo, Math.Max(read.From, 1) - 1);
        var to = Math.Min(head.Highest, read.To);
        while (after < to && page.Count < read.MaxCount)
        {
            // The events between two entries of the sparse index (a stretch) are always read together. End a half-full page
            // here rather than read the next stretch and discard part of it.
            if (page.IsHalfFull)
            {
                return End(hasMore: true);
            }

            var stretch = rows.Stretch(head, after);
            foreach (var row in stretch.TakeWhile(row => row.Data.Number <= to && page.Count < read.MaxCount))
            {
                var stored = new StoredEvent(row.Position, head.Name, row.Writer, row.Data);
                if (!page.TryAdd(stored, stored.Size))
                {
                    return End(hasMore: true);
                }
            }

            after = stretch is [.., var last] ? last.Data.Number : to;
        }

        return End(hasMore: false);

        HistoryPage End(bool hasMore) => new(head.Highest, head.DeletedTo, page.Items, hasMore);
    }

    private static EntityResult Part(
        IEventRows rows, string entity, long lowest, long highest, int part, Func<SnapshotRow, bool> isWanted) =>
        rows.HeadOf(entity) is { } head
        && rows.Snapshots(head.Id, lowest, highest).FirstOrDefault(isWanted) is { } row
        && part < row.Header.Parts
            ? new SnapshotPart(row.Header, row.Stamp, rows.Part(row.Stamp, part))
            : new NoSnapshot();

    private static EventPage Events(IEventRows rows, ReadEvents read)
    {
        var page = new Page<StoredEvent>(read.MaxBytes);
        var end = Math.Min(read.To, rows.Totals.LastPosition);
        var scanned = 0;
        foreach (var (position, row) in rows.Events(read.Tag, read.After).TakeWhile(found => found.Position <= end))
        {
            var stored = row is null ? null : new StoredEvent(position, rows.NameOf(row.Entity), row.Writer, row.Data);
            if (++scanned > MaxRowsScanned || (stored is not null && !page.TryAdd(stored, stored.Size)))
            {
                return new EventPage(page.Items, position - 1, rows.Totals.LastPosition);
            }
        }

        return new EventPage(page.Items, Math.Max(read.After, end), rows.Totals.LastPosition);
    }

    private static StartFound Start(IEventRows rows, FindStart find)
    {
        if (find.Count == 0)
        {
            return new StartFound(Math.Min(find.To, rows.Totals.LastPosition), 0);
        }

        var missing = find.Count;
        var scanned = 0;
        foreach (var (position, isDeleted) in rows.PositionsDescending(find.Tag, find.To))
        {
            missing -= isDeleted ? 0 : 1;
            if (missing == 0 || ++scanned == MaxRowsScanned)
            {
                return new StartFound(position - 1, missing);
            }
        }

        return new StartFound(0, 0);
    }

    private static EntityPage Entities(IEventRows rows, ReadEntities read)
    {
        var page = new Page<string>(read.MaxBytes);
        foreach (var head in rows.Heads(read.After).Take(MaxRowsScanned))
        {
            if (!page.TryAdd(head.Name, EntityLimits.SizeOf(head.Name)))
            {
                break;
            }
        }

        return new EntityPage(page.Items, rows.Totals.Entities);
    }

    /// <summary>Collects items up to a size limit. The first item is always accepted.</summary>
    private sealed class Page<T>(int maxBytes)
    {
        private readonly List<T> _items = [];
        private readonly int _maxBytes = Math.Min(maxBytes, EntityLimits.MaxPageBytes);
        private int _bytes;

        public int Count => _items.Count;

        public bool IsHalfFull => _bytes > _maxBytes / 2;

        public ImmutableArray<T> Items => [.. _items];

        public bool TryAdd(T item, int size)
        {
            if (_items.Count > 0 && _bytes + size > _maxBytes)
            {
                return false;
            }

            _items.Add(item);
            _bytes += size;
            return true;
        }
    }
}
