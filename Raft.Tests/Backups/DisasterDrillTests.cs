using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups;

/// <summary>Follows docs/operations/restore.md from a backup of five loaded servers to a restore onto three new ones.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DisasterDrillTests(ITestOutputHelper output) : IDisposable
{
    public const string Command = "store";
    private const string Ballast = "ballast";

    private readonly TemporaryDirectory _directory = new();
    private readonly ConcurrentQueue<string> _acknowledged = new();
    private readonly ConcurrentQueue<long> _tokens = new();
    private volatile bool _isStopping;

    private string BackupFile => _directory["monday.raftbackup"];

    [Fact]
    public async Task Backup_during_a_kill_restores_every_acknowledged_write_onto_fewer_servers()
    {
        var (acknowledged, token) = await BackUpAndDestroyAsync();
        Assert.Contains("diary: ", await RunAsync(0, "backup", "verify", BackupFile));

        using var fresh = Start(3);
        await using var client = StartClient(fresh);
        var url = UrlOf(fresh.Hosts[0]);
        using var http = new HttpClient();
        await fresh.EventuallyAsync(() => http.GetStringAsync($"{url}/health/ready"), Store.WaitTimeout);
        Assert.Contains("add --yes", await RunAsync(1, "backup", "restore", BackupFile, "--url", url));
        await RunAsync(0, "backup", "restore", BackupFile, "--url", url, "--yes");

        var restored = new Store(client);
        Assert.All(await restored.ReadAsync(), keys =>
        {
            Assert.Empty(acknowledged.Except(keys));
            Assert.Distinct(keys);
        });
        Assert.True(await restored.TokenOfAsync("report") > token);
        await restored.WriteAsync("afterwards");
    }

    public void Dispose() => _directory.Dispose();

    /// <summary>The entry point of each server process.</summary>
    internal static int RunServer()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        builder.Services.AddRaft(AddGroups);
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        var application = builder.Build();
        application.MapRaft(operate: "all");
        application.Run();
        return 0;
    }

    private static void AddGroups(RaftBuilder raft) => Store.AddTo(raft.AddDictionary<int, byte[]>(Ballast));

    private static string UrlOf(HostProcess host) => $"{host.Options.Http}raft";

    private static string ServersOf(HostGroup group) =>
        string.Join(',', group.Hosts.Select(host => $"{host.Id}@{group.AddressOf(host)}"));

    private static RaftRuntime StartClient(HostGroup group) => RaftRuntime.Start(
        static raft => AddGroups(raft.AddHocon("akka.loglevel = OFF")),
        new ConfigurationBuilder().AddCommandLine(
        [
            "Raft:ClientOnly=true", "Raft:Address=127.0.0.1:0", $"Raft:Servers={ServersOf(group)}",
            "Raft:Persistence:WriteTimeout=2m", "Raft:Persistence:ReadTimeout=2m",
        ]).Build());

    private HostGroup Start(int size)
    {
        var group = new HostGroup(
            output,
            static options =>
                options with { ProgramDirectory = AppContext.BaseDirectory, Assembly = "Raft.Tests.dll", Command = Command },
            size);
        foreach (var host in group.Hosts)
        {
            host.SetEnvironment(host.Options.Environment.SetItems(new Dictionary<string, string>
            {
                ["ASPNETCORE_URLS"] = host.Options.Http.ToString(),
                ["Raft__ServerId"] = host.Id,
                ["Raft__Servers"] = ServersOf(group),
                ["Raft__Storage__Directory"] = host.Options.DataDirectory,
            }));
            host.Start();
        }

        return group;
    }

    /// <summary>Returns the keys that were acknowledged before the backup began, and the highest token ever issued.</summary>
    private async Task<(string[] Keys, long Token)> BackUpAndDestroyAsync()
    {
        using var group = Start(5);
        await using var client = StartClient(group);
        var store = new Store(client);
        await Task.WhenAll(Enumerable.Range(0, 300).Select(key => WriteAsync(store, $"first-{key}")));

        // Data that cannot be compressed makes the download last until the kill.
        var ballast = client.GetDictionary<int, byte[]>(Ballast);
        for (var key = 0; key < 512; key++)
        {
            var noise = new byte[64 * 1024];
            new Random(key).NextBytes(noise);
            await ballast.SetAsync(key, noise);
        }

        var load = Task.WhenAll(Enumerable.Range(0, 4).Select(writer => Task.Run(() => KeepWritingAsync(store, writer))));

        // The kill hits the server that serves the backup, once the download has begun.
        string[] acknowledged = [.. _acknowledged];
        var backup = RunAsync(0, "backup", "create", BackupFile, "--url", UrlOf(group.Hosts[0]), "--url", UrlOf(group.Hosts[1]));
        while (!backup.IsCompleted && !new DirectoryInfo(_directory.Path).EnumerateFiles().Any(HasContent))
        {
            await Task.Delay(1);
        }

        group.Hosts[0].Kill();
        Assert.Contains("starting again", await backup);
        group.Log($"{acknowledged.Length} keys acknowledged before the backup");

        _isStopping = true;
        await load;
        return (acknowledged, _tokens.Max());

        static bool HasContent(FileInfo file) => file is { Exists: true, Length: > 0 };
    }

    private async Task KeepWritingAsync(Store store, int writer)
    {
        for (var number = 0; !_isStopping; number++)
        {
            // The delay leaves CPU time for five servers on a machine with few cores.
            await Task.WhenAll(WriteAsync(store, $"{writer}-{number}"), Task.Delay(100));
            if (writer == 0)
            {
                _tokens.Enqueue(await store.TokenOfAsync("report"));
            }
        }
    }

    private async Task WriteAsync(Store store, string key)
    {
        await store.WriteAsync(key);
        _acknowledged.Enqueue(key);
    }

    private async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        var (code, text, error) = await HostCommands.RunAsync(arguments);
        output.WriteLine(text + error);
        Assert.Equal(exitCode, code);
        return text + error;
    }
}
