using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Query;
using Microsoft.Data.Sqlite;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Migration;

namespace ShardedBank;

/// <summary>Operator commands. Each runs on the machine of one branch (docs/operations/backup.md).</summary>
public sealed class Maintenance(Branch here, IReadOnlyList<Branch> all)
{
    public const string Usage = """
        bank 1|2|3 backup FILE   writes a backup from this running branch.
        bank 1|2|3 server        runs only this branch's server. Start all three so for the next two commands.
        bank 1|2|3 restore FILE  fills new servers from a backup.
        bank 1|2|3 import FILE   copies the accounts from a SQLite file of Akka.Persistence.Sql.
        """;

    /// <summary>Runs a command and returns the process exit code.</summary>
    public async Task<int> RunAsync(string[] command)
    {
        try
        {
            return command switch
            {
                ["server"] => await ServeAsync(),
                ["backup", var file] =>
                    await ReportAsync(group => EntityBackup.WriteAsync(group, $"data/entities/{here.Id}/state", file)),
                ["restore", var file] => await ReportAsync(group => EntityBackup.RestoreAsync(group, file)),
                ["import", var file] => await ImportAsync(file),
                _ => Fail(Usage),
            };
        }
        catch (Exception failure) when (failure is RaftPersistenceException or IOException or InvalidDataException)
        {
            return Fail(failure.Message);
        }
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine(message);
        return 1;
    }

    private RaftRuntime StartClient() => RaftRuntime.Start(raft => raft
        .AddHocon(here.RaftSettings(all))
        .AddHocon($"raft.client-only = on, akka.loglevel = WARNING, akka.remote.dot-netty.tcp.hostname = \"{here.Host}\"")
        .AddPersistence());

    private async Task<int> ServeAsync()
    {
        await using var server = RaftRuntime.Start(raft => raft.AddHocon(here.RaftSettings(all)).AddPersistence());
        await server.ActorSystem.WhenTerminated;
        return 0;
    }

    private async Task<int> ReportAsync(Func<EntityStore, Task<BackupReport>> work)
    {
        await using var client = StartClient();
        Console.WriteLine(await work(RaftPersistence.Get(client)));
        return 0;
    }

    private async Task<int> ImportAsync(string file)
    {
        if (!File.Exists(file))
        {
            return Fail($"{file} does not exist.");
        }

        await using var database = new SqliteConnection($"Data Source={file.Replace('\\', '/')}");
        await database.OpenAsync();
        var source = $$"""{ connection-string = "{{database.ConnectionString}}", provider-name = SQLite.MS }""";

        // Akka.Remote provides serializers that the branches use, such as the one for strings.
        Config plugins = $"""
            akka.loglevel = WARNING
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp.hostname = 127.0.0.1
            akka.remote.dot-netty.tcp.port = 0
            akka.persistence.journal.plugin = akka.persistence.journal.sql
            akka.persistence.journal.sql {source}
            akka.persistence.snapshot-store.sql {source}
            akka.persistence.query.journal.sql {source}
            """;

        // Cluster Sharding persists which accounts are running (remember entities), and those events need its serializer.
        var defaults = SqlPersistence.DefaultConfiguration.WithFallback(ClusterSharding.DefaultConfig());
        await using var client = StartClient();
        var setup = BootstrapSetup.Create().WithConfig(plugins.WithFallback(defaults)).And(client);
        using var system = ActorSystem.Create("import", setup);
        var queries = PersistenceQuery.Get(system).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
        var options = new ImportOptions("akka.persistence.journal.sql", "akka.persistence.snapshot-store.sql", queries)
        {
            MoreEntities = JournalImport.UnlistedSqlEntities(database),
            OnEntity = Console.WriteLine,
        };
        var report = await JournalImport.RunAsync(system, options);
        Console.WriteLine(report);
        return report.Conflicts == 0 ? 0 : 1;
    }
}
