using Akka.Hosting;
using Akka.Persistence.Sql;
using Microsoft.Extensions.Hosting;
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
        bank 1|2|3 server        runs only this branch's server. Run all three before the next command.
        bank 1|2|3 restore FILE  fills new servers from a backup.
        bank 1|2|3 import FILE   runs this branch, after moving in from a SQLite file of Akka.Persistence.Sql.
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

        var source = $$"""{ connection-string = "Data Source={{file.Replace('\\', '/')}}", provider-name = SQLite.MS }""";
        var options = new ImportOptions { Progress = new Progress<ImportProgress>(Console.WriteLine) };
        await here.Build(all, beforeAccounts: akka => akka
            .AddHocon($"akka.persistence.journal.sql {source}", HoconAddMode.Prepend)
            .AddHocon($"akka.persistence.snapshot-store.sql {source}", HoconAddMode.Prepend)
            .AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append)
            .WithActors(async (system, _, services) =>
            {
                var stopping = services.GetService<IHostApplicationLifetime>().ApplicationStopping;
                Console.WriteLine(await JournalImport.RunAsync(system, [ImportSource.Sql()], options, stopping));
            })).RunAsync();
        return Environment.ExitCode;
    }
}
