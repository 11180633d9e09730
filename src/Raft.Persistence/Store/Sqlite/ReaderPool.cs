using System.Collections.Concurrent;
using Raft.Actors.Storage.Files;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>A thread-safe pool of read-only connections. Each view is a read transaction on one connection.</summary>
internal sealed class ReaderPool : IDisposable
{
    private const int MaxIdle = 8;

    private readonly ConcurrentStack<SqliteRows> _idle = new();
    private readonly string _path;
    private readonly (FileIdentity?, FileIdentity?) _identities;

    // A file that was deleted, moved or replaced cannot be opened again, but its rows may be the last copy. This connection stays
    // open for their backup. It is null while a view has it.
    private SqliteRows? _spare;
    private volatile bool _isDisposed;

    public ReaderPool(string path)
    {
        _path = path;
        _identities = FindIdentities();

        // The first read opens the WAL too.
        Begin(Connect(), static rows => rows.Recent, KeepAsSpare).Dispose();
    }

    private bool IsFileLost => FindIdentities() != _identities;

    /// <summary>
    /// Opens a long-lived view on a dedicated connection, which is not pooled because the view may be disposed in the middle
    /// of an enumeration.
    /// </summary>
    public EventView TakeLong(RecentHeads recent)
    {
        if (IsFileLost && Interlocked.Exchange(ref _spare, null) is { } spare)
        {
            return Begin(spare, _ => recent, KeepAsSpare);
        }

        return Begin(Connect(), _ => recent, static rows => rows.Dispose());
    }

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
        _isDisposed = true;
        Interlocked.Exchange(ref _spare, null)?.Dispose();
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

    private (FileIdentity? Database, FileIdentity? Wal) FindIdentities() =>
        (FileIdentity.Of(_path), FileIdentity.Of($"{_path}-wal"));

    private SqliteRows Connect() => IsFileLost
        ? throw new IOException($"{_path} or its WAL is gone or replaced, so only one backup at a time can read it; try again")
        : new SqliteRows(new Database(_path, isReadOnly: true));

    private void KeepAsSpare(SqliteRows rows)
    {
        rows.Database.CloseStatements();
        if (rows.Database.IsInTransaction)
        {
            rows.Database["ROLLBACK"].Run();
        }

        Interlocked.Exchange(ref _spare, rows);
        if (_isDisposed)
        {
            Dispose();
        }
    }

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
