using SQLitePCL;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>A connection to SQLite with its prepared statements, for one thread at a time. Errors are IOExceptions.</summary>
internal sealed class Database : IDisposable
{
    private readonly Dictionary<string, Statement> _statements = new(ReferenceEqualityComparer.Instance);
    private readonly sqlite3 _handle;

    static Database() => Batteries_V2.Init();

    public Database(string path, bool isReadOnly)
    {
        Path = path;
        var access = isReadOnly ? raw.SQLITE_OPEN_READONLY : raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE;
        if (raw.sqlite3_open_v2(path, out _handle, access | raw.SQLITE_OPEN_NOMUTEX, null) != raw.SQLITE_OK)
        {
            using (_handle)
            {
                throw Failure();
            }
        }

        WaitForLocks(TimeSpan.FromMinutes(1));
    }

    public string Path { get; }

    public bool IsInTransaction => raw.sqlite3_get_autocommit(_handle) == 0;

    /// <summary>How many rows the last statement has changed.</summary>
    public int ChangedRows => raw.sqlite3_changes(_handle);

    public long LastRowId => raw.sqlite3_last_insert_rowid(_handle);

    /// <summary>The statement of a text, which must be a constant: it is found again by reference.</summary>
    public Statement this[string sql]
    {
        get
        {
            if (!_statements.TryGetValue(sql, out var statement))
            {
                Check(raw.sqlite3_prepare_v2(_handle, sql, out var prepared));
                _statements[sql] = statement = new Statement(this, prepared);
            }

            return statement;
        }
    }

    public void WaitForLocks(TimeSpan patience) => Check(raw.sqlite3_busy_timeout(_handle, (int)patience.TotalMilliseconds));

    /// <summary>Lets long statements fail once the token is cancelled.</summary>
    public void StopAt(CancellationToken cancellation) =>
        raw.sqlite3_progress_handler(_handle, 10_000, _ => cancellation.IsCancellationRequested ? 1 : 0, null);

    /// <summary>Runs statements that are not worth keeping.</summary>
    public void Execute(string sql) => Check(raw.sqlite3_exec(_handle, sql));

    public void Check(int code)
    {
        if (code != raw.SQLITE_OK)
        {
            throw Failure();
        }
    }

    public IOException Failure() =>
        new($"{Path}: {raw.sqlite3_errmsg(_handle).utf8_to_string()} (SQLite error {raw.sqlite3_extended_errcode(_handle)})");

    /// <summary>Drops an open transaction.</summary>
    public void Dispose()
    {
        foreach (var statement in _statements.Values)
        {
            statement.Close();
        }

        _handle.Dispose();
    }
}
