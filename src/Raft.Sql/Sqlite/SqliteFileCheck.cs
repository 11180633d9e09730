using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;

namespace Raft.Sql.Sqlite;

/// <summary>
/// Detects whether the file of an open SQLite connection is still the file at its path. On Unix, an open file can be deleted
/// or replaced, and SQLite then keeps writing to the unlinked file.
/// </summary>
internal static class SqliteFileCheck
{
    private const int Ok = 0;

    // SQLITE_FCNTL_HAS_MOVED. It is not supported on Windows, where an open file cannot be deleted.
    private const int HasMovedQuery = 20;

    public static bool HasMoved(SqliteConnection connection) =>
        connection.Handle is { } handle
        && sqlite3_file_control(handle, "main", HasMovedQuery, out var hasMoved) == Ok && hasMoved != 0;

    [DllImport("e_sqlite3", CharSet = CharSet.Ansi, BestFitMapping = false, ThrowOnUnmappableChar = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories | DllImportSearchPath.AssemblyDirectory)]
    private static extern int sqlite3_file_control(SafeHandle database, string name, int operation, out int result);
}
