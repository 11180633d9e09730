using Akka.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using static Raft.Tests.Documentation.VisitsExample;

namespace Raft.Tests.Backups;

/// <summary>Backs up and restores the guide's SQLite state with <c>raftctl</c>, on real processes.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class StateOnDiskBackupTests : IDisposable
{
    public const string Command = "visits";

    private const int Servers = 3;

    private readonly TemporaryDirectory _directory = new();
    private readonly List<HostProcess> _processes = [];

    private HostProcess First => _processes[0];

    private HostProcess Last => _processes[^1];

    [Fact]
    public async Task Backup_restores_a_running_group_and_a_new_cluster_and_reaches_a_later_server()
    {
        var ports = HostGroup.FreePorts(2 * Servers);
        _processes.AddRange(Enumerable.Range(0, Servers).Select(number => CreateProcess(number, ports)));
        await StartAsync([.. _processes]);
        var file = _directory["visits.raftbackup"];
        await VisitAsync(100);
        Control(0, "backup", "create", file);
        await VisitAsync(50);

        Assert.Contains("--yes", Control(1, "backup", "restore", file));
        await AwaitCountAsync(150);
        Control(0, "backup", "restore", file, "--yes");
        await AwaitCountAsync(100);

        _processes.ForEach(LoseDisk);
        await StartAsync([.. _processes]);
        await AwaitCountAsync(0);
        Control(0, "backup", "restore", file, "--yes");
        await AwaitCountAsync(100);

        await VisitAsync(5);
        LoseDisk(Last);
        await StartAsync(Last);
        await AwaitCountAsync(105);
        await Poll.UntilPassedAsync(async () =>
        {
            await First.Client.AdministerAsync(HttpMethod.Post, $"/raft/leader?to={Last.Id}");
            Assert.Contains("\"role\": \"leader\"", (await Last.Client.GetPathAsync("/raft/status")).Text);
        });
        Assert.Equal("105", (await Last.Client.GetPathAsync("/count/Linearizable")).Text);
    }

    public void Dispose()
    {
        _processes.ForEach(static process => process.Dispose());
        _directory.Dispose();
    }

    internal static int RunApplication(string file)
    {
        var config = ConfigurationFactory.ParseString(File.ReadAllText(file));
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = "Development" });
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddRaft(raft => raft.AddHocon(config).AddGroup(Command, static () => new Visits()));
        var app = builder.Build();
        app.MapRaft();
        app.MapGet("/visit/{count}", static (int count, RaftClient client) =>
            Task.WhenAll(Enumerable.Range(0, count).Select(async _ => (await client.ApplyAsync("/home")).Index)));
        app.MapGet("/count/{consistency}", async (ReadConsistency consistency) =>
        {
            // Ask this process's server, which a client might pass over.
            var server = app.Services.GetRequiredService<RaftRuntime>().GetServer(Command);
            var response = await server.Ask<object>(new Read("/home", consistency), TimeSpan.FromSeconds(10));
            return Results.Text($"{(response as ReadResult)?.Result ?? response}");
        });
        app.Run(config.GetString("url"));
        return 0;
    }

    private static void LoseDisk(HostProcess process)
    {
        process.Kill();
        Directory.Delete(process.Options.DataDirectory, recursive: true);
    }

    private static async Task StartAsync(params HostProcess[] processes)
    {
        Array.ForEach(processes, static process => process.Start());
        foreach (var process in processes)
        {
            await Poll.UntilPassedAsync(async () =>
                Assert.Equal(200, (await process.Client.GetPathAsync("/raft/health/ready")).Status));
        }
    }

    private string Control(int exitCode, params string[] arguments)
    {
        var result = First.Run([.. arguments, "--url", $"{First.Options.Http}raft"]);
        Assert.True(result.ExitCode == exitCode, result.Text);
        return result.Text;
    }

    private async Task VisitAsync(int count) =>
        Assert.Equal(200, (await First.Client.GetPathAsync($"/visit/{count}")).Status);

    private Task AwaitCountAsync(int count) => Poll.UntilPassedAsync(async () =>
    {
        foreach (var process in _processes)
        {
            Assert.Equal($"{count}", (await process.Client.GetPathAsync("/count/Stale")).Text);
        }
    });

    private HostProcess CreateProcess(int number, int[] ports)
    {
        var http = new Uri($"http://127.0.0.1:{ports[Servers + number]}");
        var servers = ports[..Servers]
            .Select(static (port, id) => $$"""{ id = n{{id}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }""");
        return new HostProcess(new HostOptions
        {
            Id = $"n{number}",
            Assembly = "Raft.Tests.dll",
            ProgramDirectory = AppContext.BaseDirectory,
            Command = Command,
            Directory = _directory[$"{number}"],
            Http = http,
            Configuration = $$"""
                raft { server-id = n{{number}}, storage.directory = data, servers = [{{string.Join(", ", servers)}}] }
                url = "{{http}}"
                """,
        });
    }
}
