using Microsoft.Data.Sqlite;
using Raft.Actors.Storage.Files;
using Raft.Sql.Tables;

namespace Raft.Sql.Sqlite;

/// <summary>
/// Checks a SQLite journal for corruption before anything is written to it. SQLite has no page checksums and notices damage
/// only in pages that it happens to read, so this check scans all of them. That is faster than the node's journal recovery
/// (0.1 to 0.7 s for 200 MB). The content of each event is verified separately, by its own checksum, when the node reads it.
/// </summary>
internal static class SqliteJournalCheck
{
    /// <summary>
    /// Checks that the database file and its write-ahead log are consistent. No connection may have them open.
    /// </summary>
    /// <param name="file">The path of the database file.</param>
    /// <returns>A description of the problem, or null if there is none.</returns>
    public static string? FindFileProblem(string file)
    {
        var log = file + "-wal";
        return !File.Exists(file) && File.Exists(log) && new FileInfo(log).Length > 0
            ? $"{log} exists, but {file} is missing"
            : WriteAheadLogCheck.FindDamage(log);
    }

    /// <summary>Checks the integrity and completeness of an open database.</summary>
    /// <param name="connection">A connection to the database.</param>
    /// <param name="location">The database's location, for messages.</param>
    /// <param name="persistenceId">The journal's persistence ID.</param>
    /// <param name="confirmed">
    /// The sequence number that the journal must at least reach (<see cref="ConfirmedMark"/>).
    /// </param>
    /// <returns>A description of the problem, or null if there is none.</returns>
    public static string? FindProblem(SqliteConnection connection, string location, string persistenceId, long confirmed)
    {
        try
        {
            if (Scalar<string>(connection, "PRAGMA integrity_check(1)") is var found && found != "ok")
            {
                return $"{location} is damaged: {found?.ReplaceLineEndings(" ")}";
            }

            var last = 0L;
            const string table =
                $"SELECT COUNT(*) FROM sqlite_master WHERE type = 'table' AND name = '{JournalTable.Name}'";
            if (Scalar<long>(connection, table) > 0)
            {
                last = LastSequenceNr(connection, persistenceId);
                if (Scalar<long>(connection, DeletedAfterLiveRowQuery, persistenceId) is > 0 and var row)
                {
                    return $"{location} is damaged: event {row} is marked as deleted, but an earlier one is not";
                }
            }
            else if (Scalar<string>(connection, "SELECT MIN(name) FROM sqlite_master") is { } other)
            {
                return $"{location} has no table {JournalTable.Name}, but contains {other.ReplaceLineEndings(" ")}: it is "
                    + "damaged, or it is not a journal";
            }

            return last < confirmed ? ConfirmedMark.DataLossMessage(location, last, confirmed) : null;
        }
        catch (Exception unreadable) when (unreadable is SqliteException or InvalidCastException)
        {
            return $"{location} cannot be used ({unreadable.Message})";
        }
    }

    /// <summary>
    /// Returns the sequence number of the last committed, and therefore durable, event; 0 if there is none.
    /// </summary>
    public static long LastSequenceNr(SqliteConnection connection, string persistenceId) =>
        Scalar<long>(
            connection,
            $"SELECT COALESCE(MAX(sequence_number), 0) FROM {JournalTable.Name} WHERE persistence_id = @id",
            persistenceId);

    private static string DeletedAfterLiveRowQuery => $"""
        SELECT COALESCE(MAX(sequence_number), 0) FROM {JournalTable.Name}
            WHERE persistence_id = @id AND deleted <> 0 AND sequence_number >
            (SELECT MIN(sequence_number) FROM {JournalTable.Name} WHERE persistence_id = @id AND deleted = 0)
        """;

    private static T? Scalar<T>(SqliteConnection connection, string sql, string? persistenceId = null)
    {
        using var command = connection.CreateCommand();
#pragma warning disable CA2100 // The statements are constants of this class.
        command.CommandText = sql;
#pragma warning restore CA2100
        command.Parameters.AddWithValue("@id", persistenceId ?? string.Empty);
        return command.ExecuteScalar() is T value ? value : default;
    }
}
