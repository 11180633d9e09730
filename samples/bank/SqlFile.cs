using Akka.Actor.Setup;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Persistence.Sql;
using Raft.Hosting;
using Raft.Persistence;

namespace ShardedBank;

/// <summary>A SQLite file of Akka.Persistence.Sql, from which the bank can move to Raft, and to which it can return.</summary>
public sealed class SqlFile(string path)
{
    /// <summary>The settings of the SQL plugins. They do not make them the default plugins.</summary>
    public Config Plugins => ConfigurationFactory.ParseString($$"""
        akka.persistence {
          journal.sql { {{Connection}} }
          snapshot-store.sql { {{Connection}} }
          query.journal.sql { {{Connection}}, write-plugin = akka.persistence.journal.sql }
        }
        """).WithFallback(SqlPersistence.DefaultConfiguration);

    /// <summary>The settings of a bank that stores its accounts in this file.</summary>
    public Config AsDefault => ConfigurationFactory.ParseString("""
        akka.persistence.journal.plugin = akka.persistence.journal.sql
        akka.persistence.snapshot-store.plugin = akka.persistence.snapshot-store.sql
        """).WithFallback(Plugins);

    private string Connection => $"connection-string = \"Data Source={path.Replace('\\', '/')}\", provider-name = SQLite.MS";

    /// <summary>Copies all events and snapshots into this file. No branch may run its accounts meanwhile.</summary>
    public async Task<ExportReport> ExportAsync(RaftRuntime raft, ExportTarget target)
    {
        // The verification reads Cluster Sharding's own events too, which need its serializer and those of Akka.Remote.
        var config = ConfigurationFactory
            .ParseString("akka { actor.provider = remote, remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }")
            .WithFallback(Plugins)
            .WithFallback(ClusterSharding.DefaultConfig());
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), raft);
        using var system = ActorSystem.Create("export", setup);
        return await JournalExport.RunAsync(system, target);
    }
}
