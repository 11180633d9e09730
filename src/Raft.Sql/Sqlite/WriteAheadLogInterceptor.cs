using System.Data.Common;
using System.Globalization;
using LinqToDB.Interceptors;
using Microsoft.Data.Sqlite;

namespace Raft.Sql.Sqlite;

/// <summary>
/// Configures each connection that linq2db opens so that commits survive a power failure: WAL mode, with an fsync on every
/// commit. Microsoft.Data.Sqlite has no connection string keyword for either, and does not use WAL by default. Also fails the
/// operation if the file was deleted, moved or replaced while the server is running.
/// </summary>
/// <param name="schema">
/// The DDL that recreates the tables in a new file if the old file disappears. Null for a file that only an operator can
/// restore.
/// </param>
internal sealed class WriteAheadLogInterceptor(string? schema) : ConnectionInterceptor
{
    /// <summary>
    /// SQLite's own busy timeout, in milliseconds. Without it, Microsoft.Data.Sqlite would poll for the lock every 150 ms.
    /// </summary>
    internal const int BusyTimeout = 5000;

    private const long SynchronousFull = 2;

    private volatile bool _isFileMissing;

    public override void ConnectionOpening(ConnectionEventData eventData, DbConnection connection) =>
        ThrowIfFileMissing(connection);

    public override Task ConnectionOpeningAsync(
        ConnectionEventData eventData, DbConnection connection, CancellationToken cancellationToken)
    {
        ThrowIfFileMissing(connection);
        return Task.CompletedTask;
    }

    public override void ConnectionOpened(ConnectionEventData eventData, DbConnection connection) => OnOpened(connection);

    public override Task ConnectionOpenedAsync(
        ConnectionEventData eventData, DbConnection connection, CancellationToken cancellationToken)
    {
        OnOpened(connection);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Throws if an irreplaceable file has disappeared, so that SQLite does not create an empty one at its path.
    /// </summary>
    private void ThrowIfFileMissing(DbConnection connection)
    {
        if (_isFileMissing && schema is null)
        {
            throw FileMissingError(
                connection, "the server stays unavailable until you stop it, restore the file, and start it again");
        }
    }

    private void OnOpened(DbConnection connection)
    {
        if (connection is SqliteConnection sqlite && SqliteFileCheck.HasMoved(sqlite))
        {
            _isFileMissing = true;
            SqliteConnection.ClearPool(sqlite);
            throw FileMissingError(
                connection,
                schema is null
                    ? "all further writes are rejected"
                    : "the server continues with a new file, which has no snapshot yet");
        }

        Prepare(connection);
        if (_isFileMissing)
        {
            using var command = connection.CreateCommand();
            command.CommandText = schema;
            command.ExecuteNonQuery();
        }
    }

    private static IOException FileMissingError(DbConnection connection, string consequence) =>
        new($"{connection.DataSource} was deleted, moved or replaced while this server was running: {consequence}");

    /// <summary>Sets the durability pragmas and verifies that they took effect.</summary>
    /// <exception cref="RaftConfigurationException">The database did not accept the pragmas.</exception>
    internal static void Prepare(DbConnection connection)
    {
        using var command = connection.CreateCommand();

        // On macOS, fsync stops at the drive's cache, and only F_FULLFSYNC flushes it. Other platforms ignore the two pragmas.
        command.CommandText = string.Create(
            CultureInfo.InvariantCulture,
            $"PRAGMA busy_timeout={BusyTimeout}; PRAGMA fullfsync=ON; PRAGMA checkpoint_fullfsync=ON; "
            + $"PRAGMA synchronous=FULL; PRAGMA journal_mode=WAL; PRAGMA synchronous;");
        using var reader = command.ExecuteReader();
        reader.NextResult();
        var mode = reader.Read() ? reader.GetString(0) : string.Empty;
        reader.NextResult();
        var synchronous = reader.Read() ? reader.GetInt64(0) : -1;
        if (mode != "wal" || synchronous != SynchronousFull)
        {
            throw new RaftConfigurationException(
                $"{connection.DataSource}: SQLite reports journal_mode={mode} and synchronous={synchronous}, but a Raft "
                + "journal needs wal and 2 (FULL), or an acknowledged write could be lost; set raft.storage.directory to a "
                + "directory on a local disk");
        }
    }
}
