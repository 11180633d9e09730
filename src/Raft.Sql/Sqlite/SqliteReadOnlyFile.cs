using Microsoft.Data.Sqlite;

namespace Raft.Sql.Sqlite;

/// <summary>
/// Reads a SQLite file that no process has open, without writing anything to its directory. SQLite can read a write-ahead log
/// only if it may create files next to it, so a non-empty log is copied with its database to a temporary directory and read
/// there.
/// </summary>
internal sealed class SqliteReadOnlyFile : IDisposable
{
    private readonly DirectoryInfo? _copy;

    private SqliteReadOnlyFile(SqliteConnection connection, DirectoryInfo? copy)
    {
        Connection = connection;
        _copy = copy;
    }

    public SqliteConnection Connection { get; }

    /// <summary>Opens the file, or a temporary copy of it, for reading.</summary>
    /// <exception cref="SqliteException">The file cannot be opened.</exception>
    /// <exception cref="IOException">There is no space for the copy.</exception>
    public static SqliteReadOnlyFile Open(string file)
    {
        var log = file + "-wal";
        var copy = File.Exists(log) && new FileInfo(log).Length > 0 ? Directory.CreateTempSubdirectory("raft-journal-") : null;
        try
        {
            var source = $"{new Uri(file).AbsoluteUri}?immutable=1";
            if (copy is not null)
            {
                source = Path.Combine(copy.FullName, "copy.db");
                File.Copy(file, source);
                File.Copy(log, source + "-wal");
                if (!OperatingSystem.IsWindows())
                {
                    // A copy inherits the permissions of the original, which may be read-only.
                    File.SetUnixFileMode(source, UnixFileMode.UserRead | UnixFileMode.UserWrite);
                    File.SetUnixFileMode(source + "-wal", UnixFileMode.UserRead | UnixFileMode.UserWrite);
                }
            }

            var connection = new SqliteConnection(
                new SqliteConnectionStringBuilder { DataSource = source, Mode = SqliteOpenMode.ReadOnly, Pooling = false }
                    .ToString());
            try
            {
                connection.Open();
                return new SqliteReadOnlyFile(connection, copy);
            }
            catch
            {
                connection.Dispose();
                throw;
            }
        }
        catch
        {
            copy?.Delete(recursive: true);
            throw;
        }
    }

    public void Dispose()
    {
        Connection.Dispose();
        _copy?.Delete(recursive: true);
    }
}
