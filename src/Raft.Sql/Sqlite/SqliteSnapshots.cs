using LinqToDB;
using Raft.Actors.Storage.Files;
using Raft.Sql.Tables;

namespace Raft.Sql.Sqlite;

/// <summary>
/// Stores snapshots in a separate SQLite file. SQLite allows one writer per file, so snapshot chunks in the journal's file
/// would block journal writes.
/// </summary>
internal sealed class SqliteSnapshots(string file, bool isReadOnly, SqlPlugins plugins) : ISnapshotFiles
{
    private readonly SqliteDatabase _database = new(file, TableSchema.SqliteSnapshots);

    /// <inheritdoc />
    public string SetUp(string pluginId, bool sharesThreads) =>
        plugins.RegisterSnapshotStore(pluginId, ProviderName.SQLiteMS, _database.Options);

    /// <inheritdoc />
    public void Check() => _database.CheckReadable(isReadOnly);

    /// <inheritdoc />
    public void PrepareForWriting() => _database.Prepare(TableSchema.SqliteSnapshots);

    public void Dispose()
    {
        if (!isReadOnly)
        {
            _database.Release();
        }
    }
}
