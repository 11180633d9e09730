using System.Text;
using SQLitePCL;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>A prepared statement. Its parameters are given in their order. Disposing makes it ready for its next use.</summary>
internal sealed class Statement(Database database, sqlite3_stmt handle) : IDisposable
{
    private int _bound;

    /// <summary>A number of the present row.</summary>
    public long this[int column] => raw.sqlite3_column_int64(handle, column);

    public int Columns => raw.sqlite3_column_count(handle);

    public Statement With(long value) => Bound(raw.sqlite3_bind_int64(handle, ++_bound, value));

    public Statement With(bool value) => With(value ? 1 : 0);

    public Statement With(string value) => Bound(raw.sqlite3_bind_text(handle, ++_bound, value));

    public Statement With(scoped ReadOnlySpan<byte> value) => Bound(raw.sqlite3_bind_blob(handle, ++_bound, value));

    public Statement With(Guid value)
    {
        Span<byte> bytes = stackalloc byte[16];
        return With(value != Guid.Empty && value.TryWriteBytes(bytes) ? bytes : []);
    }

    /// <summary>Goes to the next row, if there is one.</summary>
    public bool Next() => raw.sqlite3_step(handle) switch
    {
        raw.SQLITE_ROW => true,
        raw.SQLITE_DONE => false,
        _ => throw database.Failure(),
    };

    /// <summary>Goes to a row that must be there.</summary>
    public void Expect(string what)
    {
        if (!Next())
        {
            throw database.Damage($"it lacks {what}");
        }
    }

    public void Run() => Number();

    /// <summary>Runs it, and returns the first number of its first row.</summary>
    public long? Number()
    {
        using (this)
        {
            return Next() ? this[0] : null;
        }
    }

    /// <summary>SQLite's own memory, until the next row.</summary>
    public ReadOnlySpan<byte> Bytes(int column) => raw.sqlite3_column_blob(handle, column);

    // As bytes, because a text may hold the character 0.
    public string Text(int column) => Encoding.UTF8.GetString(Bytes(column));

    public Guid Id(int column) => Bytes(column) is { IsEmpty: false } bytes ? new Guid(bytes) : Guid.Empty;

    public bool IsText(int column) => raw.sqlite3_column_type(handle, column) == raw.SQLITE_TEXT;

    public void Dispose()
    {
        _bound = 0;
        if (!handle.IsClosed)
        {
            // Its result repeats the last step's, which has thrown.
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
