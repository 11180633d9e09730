using LinqToDB;
using Microsoft.Data.Sqlite;
using Raft.Actors.Protocol;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Sql.Tables;

namespace Raft.Sql.Sqlite;

/// <summary>A Raft journal stored in a SQLite file and accessed through Akka.Persistence.Sql.</summary>
internal sealed class SqliteJournal : IJournalFiles
{
    private const string Remedy = $": {JournalDamage.Remedy}";

    private readonly string _directory;
    private readonly string _persistenceId;
    private readonly bool _isReadOnly;
    private readonly SqlPlugins _plugins;
    private readonly SqliteDatabase _database;
    private SqliteReadOnlyFile? _readOnlyFile;
    private SqliteMarkUpdater? _markUpdater;

    public SqliteJournal(string directory, string persistenceId, bool isReadOnly, SqlPlugins plugins)
    {
        _directory = directory;
        _persistenceId = persistenceId;
        _isReadOnly = isReadOnly;
        _plugins = plugins;
        _database = new SqliteDatabase(Path.Combine(directory, JournalDirectory.DatabaseFileName));
    }

    /// <inheritdoc />
    public string Location => _database.File;

    private SqliteReadOnlyFile ReadOnlyFile => _readOnlyFile ??= SqliteReadOnlyFile.Open(Location);

    /// <inheritdoc />
    public string SetUp(string pluginId, bool sharesThreads) =>
        _plugins.RegisterJournal(pluginId, ProviderName.SQLiteMS, _database.Options);

    /// <inheritdoc />
    public string? FindDamage()
    {
        var confirmed = ConfirmedMark.Read(LocalFileSystem.Instance, _directory, _persistenceId);
        if (SqliteJournalCheck.FindFileProblem(Location) is { } problem)
        {
            return problem + Remedy;
        }

        if (!File.Exists(Location))
        {
            return confirmed > 0 ? ConfirmedMark.DataLossMessage(Location, 0, confirmed) + Remedy : null;
        }

        try
        {
            using var reader = _isReadOnly ? null : SqliteDatabase.OpenReader(Location);
            var connection = reader ?? ReadOnlyFile.Connection;
            return SqliteJournalCheck.FindProblem(connection, Location, _persistenceId, confirmed) is { } damage
                ? damage + Remedy
                : null;
        }
        catch (SqliteException unusable)
        {
            return $"{Location} cannot be used ({unusable.Message}){Remedy}";
        }
    }

    /// <inheritdoc />
    public void PrepareForWriting()
    {
        _database.Prepare(TableSchema.SqliteJournal);
        _markUpdater = SqliteMarkUpdater.Start(Location, _directory, _persistenceId);
    }

    /// <inheritdoc />
    public IEnumerable<JournalRow> Read()
    {
        // Until the write-ahead log is checkpointed, SQLite needs auxiliary files next to the database and creates them, so
        // read-only mode cannot use an ordinary connection.
        using var reader = _isReadOnly ? null : SqliteDatabase.OpenReader(Location);
        foreach (var row in JournalTable.Read(reader ?? ReadOnlyFile.Connection, _persistenceId))
        {
            yield return row;
        }
    }

    public void Dispose()
    {
        _readOnlyFile?.Dispose();
        _markUpdater?.Dispose();
        if (!_isReadOnly)
        {
            _database.Release();
        }
    }
}
