using LinqToDB;
using LinqToDB.Data;
using Microsoft.Data.Sqlite;

namespace Raft.Sql.Sqlite;

/// <summary>Opens, initializes, checks and releases a SQLite database file.</summary>
internal sealed class SqliteDatabase
{
    /// <summary>Configures access to a database file without opening it.</summary>
    /// <param name="file">The full path of the file.</param>
    /// <param name="schema">
    /// The statements that recreate the tables if the file disappears while the server runs, or null if it must not be
    /// recreated.
    /// </param>
    public SqliteDatabase(string file, string? schema = null)
    {
        File = file;

        // The command timeout matches that of the journal plugin's circuit breaker (10 s).
        var connection = new SqliteConnectionStringBuilder
        {
            DataSource = file,
            Mode = SqliteOpenMode.ReadWriteCreate,
            Pooling = true,
            DefaultTimeout = 10,
        };
        Options = new DataOptions()
            .UseConnectionString(ProviderName.SQLiteMS, connection.ToString())
            .UseInterceptor(new WriteAheadLogInterceptor(schema));
    }

    /// <summary>The full path of the database file.</summary>
    public string File { get; }

    /// <summary>The connection options for the Akka.Persistence.Sql plugins.</summary>
    public DataOptions Options { get; }

    /// <summary>Opens a read-only connection, which the caller must dispose.</summary>
    /// <exception cref="SqliteException">The file cannot be opened.</exception>
    public static SqliteConnection OpenReader(string file)
    {
        var connection = new SqliteConnection(
            new SqliteConnectionStringBuilder { DataSource = file, Mode = SqliteOpenMode.ReadOnly, Pooling = false }.ToString());
        try
        {
            connection.Open();
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Creates the tables if they do not exist. It connects exactly as the plugin does, including the interceptor, so any
    /// failure that the plugin would hit surfaces here.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The database cannot be used.</exception>
    public void Prepare(string schema)
    {
        try
        {
            using var connection = new DataConnection(Options);
            connection.Execute(schema);
        }
        catch (SqliteException error)
        {
            throw Unusable(error);
        }
    }

    /// <summary>Verifies that the database is readable, if the file exists.</summary>
    /// <param name="isStrictlyReadOnly">Whether the check must not create or modify any file next to the database.</param>
    /// <exception cref="RaftConfigurationException">The database cannot be read.</exception>
    public void CheckReadable(bool isStrictlyReadOnly)
    {
        if (!System.IO.File.Exists(File))
        {
            return;
        }

        try
        {
            using var copy = isStrictlyReadOnly ? SqliteReadOnlyFile.Open(File) : null;
            using var reader = isStrictlyReadOnly ? null : OpenReader(File);
            using var command = (reader ?? copy!.Connection).CreateCommand();
            command.CommandText = "SELECT COUNT(*) FROM sqlite_master";
            command.ExecuteScalar();
        }
        catch (SqliteException unusable)
        {
            throw Unusable(unusable);
        }
    }

    /// <summary>
    /// Closes the idle pooled connections, which keep the file open. Closing the last one also checkpoints the write-ahead
    /// log into the database.
    /// </summary>
    public void Release()
    {
        using var connection = new SqliteConnection(Options.ConnectionOptions.ConnectionString);
        SqliteConnection.ClearPool(connection);
    }

    private RaftConfigurationException Unusable(SqliteException error) => new(
        $"{File} cannot be used ({error.Message}); it must be a SQLite file created by this library, writable by this "
        + "process, and on a local disk with free space (raft.storage.directory)",
        error);
}
