using System.Collections.Concurrent;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>A thread-safe pool of read-only connections. Each view is a read transaction on one connection.</summary>
internal sealed class ReaderPool(string path) : IDisposable
{
    private const int MaxIdle = 8;

    private readonly ConcurrentStack<SqliteRows> _idle = new();

    /// <summary>
    /// Opens a long-lived view on a dedicated connection, which is not pooled because the view may be disposed in the middle
    /// of an enumeration.
    /// </summary>
    public EventView TakeLong(RecentHeads recent) => Begin(Connect(), _ => recent, static rows => rows.Dispose());

    /// <summary>
    /// Opens a short-lived view for one query. <paramref name="head"/> is the queried entity's cached metadata if that is
    /// newer than its row; it is used only if the state still has the given <see cref="StateRow.Generation"/>.
    /// </summary>
    public EventView TakeShort(EntityHead? head, long generation)
    {
        return Begin(_idle.TryPop(out var idle) ? idle : Connect(), StillRecent, ReturnToPool);

        // The view may see a later commit. If the entity's row has been written since, prefer it, because it reflects
        // deletions that the cached metadata does not.
        RecentHeads StillRecent(SqliteRows rows)
        {
            rows.Recent = new RecentHeads();
            if (head is not null && rows.State.Generation == generation && rows.HeadOf(head.Id).Last < head.Last)
            {
                rows.Recent.Put(head);
            }

            return rows.Recent;
        }
    }

    public void Dispose()
    {
        while (_idle.TryPop(out var rows))
        {
            rows.Dispose();
        }
    }

    private static EventView Begin(SqliteRows rows, Func<SqliteRows, RecentHeads> recent, Action<SqliteRows> end)
    {
        try
        {
            // The first read determines which commit the transaction sees.
            rows.Database["BEGIN"].Run();
            rows.State = StateRow.Read(rows.Database);
            rows.Recent = recent(rows);
            return new EventView(rows, () => end(rows));
        }
        catch
        {
            rows.Dispose();
            throw;
        }
    }

    private SqliteRows Connect() => new(new Database(path, isReadOnly: true));

    private void ReturnToPool(SqliteRows rows)
    {
        // An error may have ended the transaction.
        if (_idle.Count >= MaxIdle || !rows.Database.IsInTransaction)
        {
            rows.Dispose();
            return;
        }

        rows.Database["ROLLBACK"].Run();
        _idle.Push(rows);
    }
}
