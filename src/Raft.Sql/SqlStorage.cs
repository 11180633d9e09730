using Akka.Actor.Setup;
using Akka.Persistence.Sql.Config;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Sql.Postgres;
using Raft.Sql.Sqlite;
using Raft.Sql.Tables;

namespace Raft.Sql;

/// <summary>
/// Stores journals and snapshots in SQLite or PostgreSQL through Akka.Persistence.Sql. The core library loads this class by
/// its type name.
/// </summary>
internal sealed class SqlStorage : IDatabaseStorage
{
    private readonly SqlPlugins _plugins = new();

    /// <inheritdoc />
    public Setup Setup => _plugins.AddTo(new MultiDataOptionsSetup());

    /// <inheritdoc />
    public ActorSystemSetup AddTo(ActorSystemSetup setup) =>
        setup.WithSetup(_plugins.AddTo(setup.Get<MultiDataOptionsSetup>().GetOrElse(new MultiDataOptionsSetup())));

    /// <inheritdoc />
    public void AddTo(ICollection<Setup> setups)
    {
        if (setups.OfType<MultiDataOptionsSetup>().FirstOrDefault() is { } existing)
        {
            _plugins.AddTo(existing);
        }
        else
        {
            setups.Add(Setup);
        }
    }

    /// <inheritdoc />
    public IJournalFiles Journal(string directory, string persistenceId, bool isReadOnly) =>
        new SqliteJournal(directory, persistenceId, isReadOnly, _plugins);

    /// <inheritdoc />
    public ISnapshotFiles Snapshots(string file, bool isReadOnly) => new SqliteSnapshots(file, isReadOnly, _plugins);

    /// <inheritdoc />
    public GroupStorage OpenPostgres(RaftStorageSettings settings, string group, ServerId server, bool mustExist) => mustExist
        ? PostgresGroupStorage.OpenExisting(settings, group, server, _plugins)
        : PostgresGroupStorage.Open(settings, group, server, _plugins);
}
