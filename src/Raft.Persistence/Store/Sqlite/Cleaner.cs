namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// Incrementally removes the rows of deleted events, and the old tables that a full state transfer replaced, a batch per
/// commit. Queries cannot see these rows, so each server cleans at its own pace. An entity's oldest rows are removed first,
/// because they are reachable only through the newer ones.
/// </summary>
internal sealed class Cleaner(SqliteRows rows)
{
    private const int RowWeight = 512;

    private readonly Database _database = rows.Database;
    private long _entity;

    /// <summary>Whether any obsolete rows remain.</summary>
    public bool HasWork => GarbageAfter(0) is not null || _database["SELECT count(*) FROM retired"].Scalar() > 0;

    /// <summary>Schedules an entity's newly deleted events for removal.</summary>
    public void Schedule(EntityHead before, EntityHead head)
    {
        _database["INSERT OR REPLACE INTO garbage VALUES (?, ?)"].With(head.Id).With(head.DeletedTo).Run();
        if (head.DeletedTo > before.Highest && before.Last > 0)
        {
            // A state transfer omits deleted events, so no newer row links to the entity's existing rows. Add the newest of
            // them to the sparse index (the milestone table), so that the cleanup can still find them.
            _database["INSERT OR IGNORE INTO milestone VALUES (?, ?, ?)"]
                .With(head.Id).With(before.Highest).With(before.Last).Run();
        }
    }

    /// <summary>Removes obsolete rows until their estimated read cost reaches the given budget, in bytes.</summary>
    public void Clean(long weight)
    {
        while (weight > 0 && (CleanStretch() ?? CleanRetired()) is { } done)
        {
            weight -= done;
        }
    }

    private long? CleanStretch()
    {
        // Visit entities round-robin, so that those that delete constantly do not starve the others.
        if ((GarbageAfter(_entity) ?? GarbageAfter(0)) is not { } entity)
        {
            return null;
        }

        var head = rows.HeadOf(_entity = entity);
        var weight = (long)RowWeight;
        var isAllDeleted = true;
        foreach (var row in rows.Chain(rows.EndOfStretch(head, 0), above: 0))
        {
            weight += Math.Max(RowWeight, row.Data.Payload.Length);
            isAllDeleted &= row.Data.Number <= head.DeletedTo;
            if (row.Data.Number <= head.DeletedTo)
            {
                Remove(row);
            }
        }

        if (isAllDeleted)
        {
            _database["""
                DELETE FROM milestone WHERE entity = ?1 AND number = (SELECT min(number) FROM milestone WHERE entity = ?1)
                """].With(entity).Run();
        }

        if (!isAllDeleted || _database.ChangedRows == 0)
        {
            _database["DELETE FROM garbage WHERE entity = ?"].With(entity).Run();
        }

        return weight;
    }

    private long? GarbageAfter(long entity) =>
        _database["SELECT entity FROM garbage WHERE entity > ? ORDER BY entity LIMIT 1"].With(entity).Scalar();

    private void Remove(EventRow row)
    {
        _database["DELETE FROM event WHERE position = ?"].With(row.Position).Run();
        rows.ChangeHash(removed: RowHash.Of(row));
        foreach (var tag in row.Data.Tags)
        {
            _database["DELETE FROM tagged WHERE tag = ? AND position = ?"].With(rows.IdOf(tag)).With(row.Position).Run();
        }
    }

    private long? CleanRetired()
    {
        const int Rows = 64;
        string name, key;
        using (var row = _database["SELECT name, key FROM retired LIMIT 1"])
        {
            if (!row.Next())
            {
                return null;
            }

            name = row.Text(0);
            key = row.Text(1);
        }

        _database.Execute($"DELETE FROM {name} WHERE ({key}) IN (SELECT {key} FROM {name} LIMIT {Rows})");
        if (_database.ChangedRows < Rows)
        {
            _database.Execute($"DROP TABLE {name}; DELETE FROM retired WHERE name = '{name}'");
        }

        return Rows * RowWeight;
    }
}
