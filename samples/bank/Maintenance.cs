using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Raft.Backups;
using Raft.Hosting;
using Raft.Persistence;

namespace ShardedBank;

/// <summary>
/// Operator commands (docs/operations/backup.md). Backup and restore are clients, so they can run on any machine that the
/// servers can reach.
/// </summary>
public sealed class Maintenance(Branch here, IReadOnlyList<Branch> all)
{
    public const string Usage = """
        bank 1|2|3 backup FILE   writes a backup of the running bank.
        bank 1|2|3 server        runs only this branch's server. Run all three before the next two commands.
        bank 1|2|3 restore FILE  replaces the servers' data with a backup.
        bank 1|2|3 export FILE   copies the servers' data into a new SQLite file of Akka.Persistence.Sql.
        bank 1|2|3 sql FILE      runs this branch on such a file, without Raft.
        bank 1|2|3 import FILE   runs this branch, after moving in from such a file.
        To back up or restore from another machine than the branch's, set BANK_CLIENT_HOST to that machine's address.
        """;

    /// <summary>Runs a command and returns the process exit code.</summary>
    public async Task<int> RunAsync(string[] command)
    {
        try
        {
            return command switch
            {
                ["server"] => await ServeAsync(),
                ["backup", var file] => await ReportAsync(backups => backups.WriteAsync(file)),
                ["restore", var file] => await RestoreAsync(file),
                ["import", var file] => await ImportAsync(file),
                ["export", var file] => await ExportAsync(file),
                ["sql", var file] => await RunOnSqlAsync(file),
                _ => Fail(Usage),
            };
        }
        catch (Exception failure)
            when (failure is BackupException or RaftPersistenceException or IOException or InvalidDataException)
        {
            return Fail(failure.Message);
        }
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine(message);
        return 1;
    }

    private RaftRuntime StartClient()
    {
        var host = Environment.GetEnvironmentVariable("BANK_CLIENT_HOST") ?? here.Host;
        return RaftRuntime.Start(raft => raft
            .AddHocon(here.RaftSettings(all))
            .AddHocon($"raft.client-only = on, akka.loglevel = WARNING, akka.remote.dot-netty.tcp.hostname = \"{host}\"")
            .AddPersistence());
    }

    private async Task<int> ServeAsync()
    {
        await using var server = RaftRuntime.Start(raft => raft.AddHocon(here.RaftSettings(all)).AddPersistence());
        await server.ActorSystem.WhenTerminated;
        return 0;
    }

    private async Task<int> RestoreAsync(string file)
    {
        await using var backup = File.OpenRead(file);
        return await ReportAsync(backups => backups.RestoreAsync(backup));
    }

    private async Task<int> ReportAsync(Func<BackupClient, Task<BackupManifest>> work)
    {
        await using var client = StartClient();
        var backup = await work(client.Backups);
        var entities = backup.Groups[0].Part;
        Console.WriteLine($"Backup {backup.Id} has the events up to offset {entities.LastOffset}.");
        return 0;
    }

    private async Task<int> ExportAsync(string file)
    {
        await using var client = StartClient();

        // The bank has no projection that stores an offset.
        var report = await new SqlFile(file).ExportAsync(client, new ExportTarget { Offsets = [] });
        Console.WriteLine($"{file} has {report.Events} events and {report.Snapshots} snapshots of {report.Entities} entities.");
        return 0;
    }

    private async Task<int> RunOnSqlAsync(string file)
    {
        await here.Build(all, sql: new SqlFile(file)).RunAsync();
        return Environment.ExitCode;
    }

    private async Task<int> ImportAsync(string file)
    {
        if (!File.Exists(file))
        {
            return Fail($"{file} does not exist.");
        }

        var options = new ImportOptions { Progress = new Progress<ImportProgress>(Console.WriteLine) };

        // The import runs before the port for 'raftctl init' opens. It fills the new group, so that need not wait.
        await here.Build(all, "raft.auto-init = on", akka => akka
            .AddHocon(new SqlFile(file).Plugins, HoconAddMode.Append)
            .WithActors(async (system, _, services) =>
            {
                var stopping = services.GetService<IHostApplicationLifetime>().ApplicationStopping;
                Console.WriteLine(await JournalImport.RunAsync(system, [ImportSource.Sql()], options, stopping));
            })).RunAsync();
        return Environment.ExitCode;
    }
}
