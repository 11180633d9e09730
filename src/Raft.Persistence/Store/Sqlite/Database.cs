using Raft.Persistence.Store.Sqlite.Checksums;
using SQLitePCL;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// A SQLite connection with a cache of prepared statements. Not thread-safe. Errors are thrown as <see cref="IOException"/>,
/// and corruption as <see cref="StateDamagedException"/>.
/// </summary>
internal sealed class Database : IDisposable
{
    // SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE
    private const int NoCheckpointOnClose = 1006;

    private readonly Dictionary<string, Statement> _statements = new(ReferenceEqualityComparer.Instance);
    private readonly sqlite3 _handle;

    static Database()
    {
        Batteries_V2.Init();
        ChecksumVfs.Register();
    }

    public Database(string path, bool isReadOnly)
    {
        Path = path;
        var access = isReadOnly ? raw.SQLITE_OPEN_READONLY : raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE;
        if (raw.sqlite3_open_v2(path, out _handle, access | raw.SQLITE_OPEN_NOMUTEX, ChecksumVfs.Name) != raw.SQLITE_OK
            || ChecksumVfs.ReserveTrailers(_handle) != raw.SQLITE_OK)
        {
            using (_handle)
            {
                throw Failure();
            }
        }

        // Without extended result codes, some statements report a failed checksum as a generic I/O error, even through
        // sqlite3_extended_errcode.
        Check(raw.sqlite3_extended_result_codes(_handle, 1));
        SetBusyTimeout(TimeSpan.FromMinutes(1));
    }

    public string Path { get; }

    public bool IsInTransaction => raw.sqlite3_get_autocommit(_handle) == 0;

    /// <summary>The number of rows changed by the last statement.</summary>
    public int ChangedRows => raw.sqlite3_changes(_handle);

    public long LastRowId => raw.sqlite3_last_insert_rowid(_handle);

    /// <summary>The number of pages that this connection has read from its files.</summary>
    public long PagesRead
    {
        get
        {
            Check(raw.sqlite3_db_status(_handle, raw.SQLITE_DBSTATUS_CACHE_MISS, out var pages, out _, 0));
            return pages;
        }
    }

    /// <summary>
    /// Gets the prepared statement for a SQL string. The string must be a constant, because the cache compares keys by
    /// reference.
    /// </summary>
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

    /// <summary>Begins a write transaction.</summary>
    public void BeginWrite()
    {
        this["BEGIN IMMEDIATE"].Run();
        ChecksumVfs.SetFirstNewPage(_handle, this["PRAGMA page_count"].Scalar()!.Value + 1);
    }

    /// <summary>Commits the transaction of <see cref="BeginWrite"/>.</summary>
    public void CommitWrite()
    {
        this["COMMIT"].Run();
        ChecksumVfs.SetFirstNewPage(_handle, 0);
    }

    /// <summary>Keeps this connection from copying the WAL into the database if it is the last one to be closed.</summary>
    public void SkipCheckpointOnClose() => Check(raw.sqlite3_db_config(_handle, NoCheckpointOnClose, 1, out _));

    public void SetBusyTimeout(TimeSpan timeout) => Check(raw.sqlite3_busy_timeout(_handle, (int)timeout.TotalMilliseconds));

    /// <summary>Executes one-off SQL without caching a prepared statement.</summary>
    public void Execute(string sql) => Check(raw.sqlite3_exec(_handle, sql));

    public void Check(int code)
    {
        if (code != raw.SQLITE_OK)
        {
            throw Failure();
        }
    }

    /// <summary>
    /// Verifies that WAL recovery found every frame that a checkpoint had begun to copy. Call it before the first write.
    /// </summary>
    public void VerifyWal()
    {
        if (ChecksumVfs.FindWalDamage(_handle) is { } damage)
        {
            throw Damage(damage);
        }
    }

    public StateDamagedException Damage(string description) => new($"{Path} is damaged: {description}.");

    public IOException Failure()
    {
        var code = raw.sqlite3_extended_errcode(_handle);
        var detail = ChecksumVfs.TakeLastError();
        var primary = code & 0xFF;
        var reason = primary == raw.SQLITE_IOERR && detail is not null ? detail : raw.sqlite3_errmsg(_handle).utf8_to_string();
        return code == ChecksumVfs.DataError || primary is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB
            ? Damage($"{reason} (SQLite error {code})")
            : new IOException($"{Path}: {reason} (SQLite error {code})", primary);
    }

    /// <summary>Closes all prepared statements, including those whose enumeration was abandoned.</summary>
    public void CloseStatements()
    {
        foreach (var statement in _statements.Values)
        {
            statement.Close();
        }

        _statements.Clear();
    }

    /// <summary>Closes the connection, rolling back any open transaction.</summary>
    public void Dispose()
    {
        CloseStatements();
        _handle.Dispose();

        // Closing runs a checkpoint, and SQLite keeps the WAL if that fails. Clear the VFS error so that it is not attributed
        // to a later failure.
        _ = ChecksumVfs.TakeLastError();
    }
}
