using Akka.Persistence.Sql.Config;
using LinqToDB;

namespace Raft.Sql.Tables;

/// <summary>The plugins of Akka.Persistence.Sql that were set up: their settings, and how they reach their databases.</summary>
internal sealed class SqlPlugins
{
    private readonly Dictionary<string, DataOptions> _databases = [];

    /// <summary>Tells a setup how all of them reach their databases.</summary>
    public MultiDataOptionsSetup AddTo(MultiDataOptionsSetup setup)
    {
        foreach (var (pluginId, database) in _databases)
        {
            setup.AddDataOptions(pluginId, database);
        }

        return setup;
    }

    // We make the tables (see Schema). One round trip carries what memory can hold (a row has up to
    // raft.journal.max-bytes-per-event, 128 KiB). An open circuit breaker tries again soon: a node restarts with a backoff of its
    // own, and needs no half minute of refusals on top of it.

    /// <summary>Sets a journal plugin up.</summary>
    /// <returns>The settings of the plugin's section.</returns>
    public string Journal(string pluginId, string providerName, DataOptions database)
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

    /// <summary>Sets a snapshot store plugin up.</summary>
    /// <returns>The settings of the plugin's section.</returns>
    public string Snapshots(string pluginId, string providerName, DataOptions database)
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
