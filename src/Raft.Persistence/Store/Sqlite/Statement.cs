using System.Text;
using SQLitePCL;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>A prepared statement. Parameters are bound in order. Disposing resets the statement for reuse.</summary>
internal sealed class Statement(Database database, sqlite3_stmt handle) : IDisposable
{
    private int _bound;

    /// <summary>Gets an integer column of the current row.</summary>
    public long this[int column] => raw.sqlite3_column_int64(handle, column);

    public Statement With(long value) => Bound(raw.sqlite3_bind_int64(handle, ++_bound, value));

    public Statement With(bool value) => With(value ? 1 : 0);

    public Statement With(string value) => Bound(raw.sqlite3_bind_text(handle, ++_bound, value));

    public Statement With(scoped ReadOnlySpan<byte> value) => Bound(raw.sqlite3_bind_blob(handle, ++_bound, value));

    public Statement With(Guid value)
    {
        Span<byte> bytes = stackalloc byte[16];
        return With(value != Guid.Empty && value.TryWriteBytes(bytes) ? bytes : []);
    }

    /// <summary>Advances to the next row. Returns false if there is none.</summary>
    public bool Next() => raw.sqlite3_step(handle) switch
    {
        raw.SQLITE_ROW => true,
        raw.SQLITE_DONE => false,
        _ => throw database.Failure(),
    };

    /// <summary>Advances to a row that must exist, and reports the database as corrupt if it does not.</summary>
    public void Expect(string description)
    {
        if (!Next())
        {
            throw database.Damage($"it is missing {description}");
        }
    }

    public void Run() => Scalar();

    /// <summary>Executes the statement and returns the first column of the first row, or null if there are no rows.</summary>
    public long? Scalar()
    {
        using (this)
        {
            return Next() ? this[0] : null;
        }
    }

    /// <summary>
    /// Gets a blob column. The span points into SQLite's memory and is valid only until the next row is read.
    /// </summary>
    public ReadOnlySpan<byte> Bytes(int column) => raw.sqlite3_column_blob(handle, column);

    // Read as bytes, because a string may contain NUL characters.
    public string Text(int column) => Encoding.UTF8.GetString(Bytes(column));

    public Guid Id(int column) => Bytes(column) is { IsEmpty: false } bytes ? new Guid(bytes) : Guid.Empty;

    public bool IsText(int column) => raw.sqlite3_column_type(handle, column) == raw.SQLITE_TEXT;

    public void Dispose()
    {
        _bound = 0;
        if (!handle.IsClosed)
        {
            // Ignore the return code: sqlite3_reset only repeats the error of the last step, which has already been thrown.
            _ = raw.sqlite3_reset(handle);
        }
    }

    public void Close() => handle.Dispose();

    private Statement Bound(int code)
    {
        database.Check(code);
        return this;
    }
}
