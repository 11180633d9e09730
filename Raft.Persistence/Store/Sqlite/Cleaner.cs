namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// Removes the rows of deleted events and of replaced states, some with each commit. Nobody sees those rows, so each server has
/// its own pace. An entity's oldest rows go first: the newer ones lead to them.
/// </summary>
internal sealed class Cleaner(SqliteRows rows)
{
    private const int RowWeight = 512;

    private readonly Database _database = rows.Database;
    private long _entity;

    /// <summary>Notes that an entity has deleted more of its events.</summary>
    public void Note(EntityHead before, EntityHead head)
    {
        _database["INSERT OR REPLACE INTO garbage VALUES (?, ?)"].With(head.Id).With(head.DeletedTo).Run();
        if (head.DeletedTo > before.Highest && before.Last > 0)
        {
            // A transfer brings no deleted event, so no newer row leads to the rows that are here.
            _database["INSERT OR IGNORE INTO milestone VALUES (?, ?, ?)"]
                .With(head.Id).With(before.Highest).With(before.Last).Run();
        }
    }

    /// <summary>Goes through rows of about this weight.</summary>
    public void Clean(long weight)
    {
        while (weight > 0 && (CleanStretch() ?? CleanRetired()) is { } done)
        {
            weight -= done;
        }
    }

    private long? CleanStretch()
    {
        // In a circle, so that entities that delete all the time keep nobody waiting.
        if ((GarbageAfter(_entity) ?? GarbageAfter(0)) is not { } entity)
        {
            return null;
        }

        var head = rows.HeadOf(_entity = entity);
        var (weight, isAllDeleted) = ((long)RowWeight, true);
        var end = rows.EndOfStretch(head, 0);
        for (var position = end; Find(position) is var (previous, number, length, tags); position = previous)
        {
            weight += Math.Max(RowWeight, length);
            isAllDeleted &= number <= head.DeletedTo;
            if (number <= head.DeletedTo)
            {
                Remove(position, tags);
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
        _database["SELECT entity FROM garbage WHERE entity > ? ORDER BY entity LIMIT 1"].With(entity).Number();

    private (long Previous, long Number, long Length, List<long> Tags)? Find(long position)
    {
        using var row = _database["SELECT previous, number, length(payload), tags FROM event WHERE position = ?"].With(position);
        return row.Next() ? (row[0], row[1], row[2], Words.Unpack(row.Bytes(3))) : null;
    }

    private void Remove(long position, List<long> tags)
    {
        _database["DELETE FROM event WHERE position = ?"].With(position).Run();
        foreach (var tag in tags)
        {
            _database["DELETE FROM tagged WHERE tag = ? AND position = ?"].With(tag).With(position).Run();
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

            (name, key) = (row.Text(0), row.Text(1));
        }

        _database.Execute($"DELETE FROM {name} WHERE ({key}) IN (SELECT {key} FROM {name} LIMIT {Rows})");
        if (_database.ChangedRows < Rows)
        {
            _database.Execute($"DROP TABLE {name}; DELETE FROM retired WHERE name = '{name}'");
        }

        return Rows * RowWeight;
    }
}
