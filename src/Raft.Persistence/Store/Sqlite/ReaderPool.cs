using System.Collections.Concurrent;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>Read-only connections, for any thread. Each view is a transaction on one of them.</summary>
internal sealed class ReaderPool(string path) : IDisposable
{
    private const int MaxIdle = 8;

    private readonly ConcurrentStack<SqliteRows> _idle = new();

    /// <summary>A view with a connection of its own: it may end in the middle of a sequence.</summary>
    public EventView TakeLong(RecentHeads recent) => Begin(Connect(), _ => recent, static rows => rows.Dispose());

    /// <summary>A view for a query, with a head that was ahead of its row in a generation of the state.</summary>
    public EventView TakeShort(EntityHead? head, long generation)
    {
        return Begin(_idle.TryPop(out var idle) ? idle : Connect(), StillRecent, GiveBack);

        // The view may be of a later commit. A row that was written since then knows of deletions, which the head does not.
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
            // The first read chooses the commit.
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

    private void GiveBack(SqliteRows rows)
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
