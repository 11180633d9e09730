using Akka.Persistence.Sql.Config;
using LinqToDB;

namespace Raft.Sql.Tables;

/// <summary>Generates the configuration of Akka.Persistence.Sql plugins, and keeps the connection options of each.</summary>
internal sealed class SqlPlugins
{
    private readonly Dictionary<string, DataOptions> _databases = [];

    /// <summary>Adds the connection options of all registered plugins to an actor system setup.</summary>
    public MultiDataOptionsSetup AddTo(MultiDataOptionsSetup setup)
    {
        foreach (var (pluginId, database) in _databases)
        {
            setup.AddDataOptions(pluginId, database);
        }

        return setup;
    }

    // Auto-initialize is off because we create the tables (see TableSchema). The replay batch size bounds the memory of one round
    // trip (a row holds up to 128 KiB). The circuit breaker resets quickly, because the
    // Raft node already restarts with its own backoff and should not then have its writes rejected for another 30 s.

    /// <summary>Registers a journal plugin.</summary>
    /// <returns>The HOCON content of the plugin's section.</returns>
    public string RegisterJournal(string pluginId, string providerName, DataOptions database)
    {
        _databases[pluginId] = database;
        return $$"""
            class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
            plugin-id = "{{pluginId}}"
            provider-name = "{{providerName}}"
            parallelism = 1
            tag-write-mode = Csv
            prefer-parameters-on-multirow-insert = true
            replay-batch-size = 100
            use-clone-connection = false
            auto-initialize = false
            replay-filter.mode = fail
            circuit-breaker { max-failures = 5, call-timeout = 10s, reset-timeout = 5s }
            default.journal.table-name = "{{JournalTable.Name}}"
            """;
    }

    /// <summary>Registers a snapshot store plugin.</summary>
    /// <returns>The HOCON content of the plugin's section.</returns>
    public string RegisterSnapshotStore(string pluginId, string providerName, DataOptions database)
    {
        _databases[pluginId] = database;
        return $$"""
            class = "Akka.Persistence.Sql.Snapshot.SqlSnapshotStore, Akka.Persistence.Sql"
            plugin-id = "{{pluginId}}"
            provider-name = "{{providerName}}"
            use-clone-connection = false
            auto-initialize = false
            circuit-breaker { max-failures = 5, call-timeout = 20s, reset-timeout = 5s }
            default.snapshot.table-name = "{{SnapshotTable.Name}}"
            """;
    }
}
