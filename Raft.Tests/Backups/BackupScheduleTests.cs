using System.Diagnostics.Metrics;
using Raft.Actors.Health;
using Raft.Actors.Settings;
using Raft.Backups;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Partitions;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups;

[Trait("Category", LongTest.Category)]
public sealed class BackupScheduleTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string Backups => _directory["backups"];

    [Fact]
    public async Task Retention_keeps_the_newest_backups_and_all_files_of_other_clusters()
    {
        var foreign =
            Path.Combine(Directory.CreateDirectory(Backups).FullName, $"20200101T000000Z-{new string('1', 16)}.raftbackup");
        await File.WriteAllTextAsync(foreign, "of the lost cluster");
        var seen = new SortedSet<string>(StringComparer.Ordinal);
        await using (Start(HostGroup.FreePorts(1), 0, "interval = 1s, keep = 2"))
        {
            await WaitAsync(() =>
            {
                seen.UnionWith(Archives());
                return Task.FromResult(seen.Count > 4 && Archives().SequenceEqual([foreign, .. seen.TakeLast(2)]));
            });
        }

        await using var newest = File.OpenRead(Archives()[^1]);
        Assert.Equal(["diary", "locks"], (await BackupClient.VerifyAsync(newest)).Groups.Select(static group => group.Name));
    }

    [Fact]
    public async Task Servers_that_share_a_directory_write_one_backup_per_interval_and_report_its_age()
    {
        var ports = HostGroup.FreePorts(3);
        await using RaftRuntime first = Start(ports, 0), second = Start(ports, 1), third = Start(ports, 2);
        await WaitAsync(() => Task.FromResult(Ages().Count == 3));

        var client = first.GetClient("diary");
        await client.RequestAsync<LeadershipTransferred>(new TransferLeadership(default), Store.WaitTimeout);
        await WaitAsync(() => Task.FromResult(Ages().Min() > 5));

        Assert.Single(Archives());
        Assert.All(await Task.WhenAll(new[] { first, second, third }.Select(FindProblemAsync)), Assert.Null);
    }

    [Fact]
    public async Task Cluster_with_a_new_group_neither_deletes_nor_supersedes_the_earlier_backups_at_once()
    {
        var ports = HostGroup.FreePorts(1);
        await using (Start(ports, 0, "keep = 1"))
        {
            await WaitAsync(() => Task.FromResult(Directory.Exists(Backups) && Archives().Length == 1));
        }

        var earlier = Archives();
        Directory.Delete(_directory["n0", "locks"], recursive: true);
        await using (var waiting = Start(ports, 0, "keep = 1"))
        {
            await waiting.Locks.AddAsync("counter", 1);
            await WaitAsync(async () => await FindProblemAsync(waiting) is { } problem && problem.Contains("no backup of this"));
        }

        Assert.Equal(earlier, Archives());
        await using var writing = Start(ports, 0, "keep = 1, interval = 1s");
        await WaitAsync(async () => Archives().Length > 1 && await FindProblemAsync(writing) is null);
        Assert.Contains(earlier[0], Archives());
    }

    [Fact]
    public async Task Health_is_degraded_while_backups_fail()
    {
        await File.WriteAllTextAsync(Backups, "a file where the directory should be");
        await using var runtime = Start(HostGroup.FreePorts(1), 0, "interval = 1s");
        await WaitAsync(async () => await FindProblemAsync(runtime) is { } problem && problem.Contains("failed"));

        File.Delete(Backups);
        await WaitAsync(async () => await FindProblemAsync(runtime) is null);
        Assert.NotEmpty(Archives());
    }

    [Theory]
    [InlineData("keep = 0", "raft.backup.keep")]
    [InlineData("interval = 10ms", "raft.backup.interval")]
    [InlineData("except-groups = dairy", "raft.backup.except-groups")]
    [InlineData("except-groups = \"diary, locks\"", "raft.backup.except-groups")]
    public void Invalid_setting_is_refused_at_startup(string setting, string key) =>
        Assert.Contains(key, Assert.Throws<RaftConfigurationException>(() => Start(HostGroup.FreePorts(1), 0, setting)).Message);

    public void Dispose() => _directory.Dispose();

    private static Task<string?> FindProblemAsync(RaftRuntime runtime) =>
        new ServerHealth(runtime.ActorSystem, "diary", HealthLimits.Default)
            .FindProblemAsync(HealthCheckKind.Backup, Store.WaitTimeout, default);

    private static List<double> Ages()
    {
        var ages = new List<double>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "raft.backup.age")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, age, _, _) => ages.Add(age));
        listener.Start();
        listener.RecordObservableInstruments();
        return ages;
    }

    private static async Task WaitAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(Store.WaitTimeout);
        while (!await condition())
        {
            await Task.Delay(20, deadline.Token);
        }
    }

    private string[] Archives() => [.. Directory.GetFiles(Backups, "*.raftbackup").Order(StringComparer.Ordinal)];

    private RaftRuntime Start(int[] ports, int server, string backup = "") => RaftRuntime.Start(raft => raft
        .AddGroup("diary", static () => new Notebook(), Notebook.Types)
        .AddLocks()
        .ConfigureClients(static client => client with { Timeout = Store.WaitTimeout })
        .AddHocon($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              server-id = n{{server}}
              servers = [{{string.Join(',', ports.Select(static (port, id) => ServerOf(id, port)))}}]
              storage.directory = {{HoconText.Quote(_directory[$"n{server}"])}}
              backup.directory = {{HoconText.Quote(Backups)}}
              backup { {{backup}} }
            }
            """));

    private static string ServerOf(int id, int port) => $$"""{ id = n{{id}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }""";
}
