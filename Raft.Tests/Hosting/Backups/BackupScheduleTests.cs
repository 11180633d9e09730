using System.Diagnostics;
using System.Diagnostics.Metrics;
using Raft.Actors.Servers.Health;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Hosting;
using Raft.Settings;
using Raft.Tests.Hosting.Backups.Stores;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting.Backups;

[Trait("Category", LongTest.Category)]
public sealed class BackupScheduleTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private bool _failsSnapshots;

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
    public async Task Cluster_with_a_replaced_group_neither_deletes_nor_supersedes_the_earlier_backups_at_once()
    {
        var ports = HostGroup.FreePorts(1);
        await using (Start(ports, 0, "keep = 1"))
        {
            await WaitAsync(() => Task.FromResult(Directory.Exists(Backups) && Archives().Length == 1));
        }

        var earlier = Archives();
        Directory.Delete(_directory["n0", "locks"], recursive: true);
        await using (var waiting = Start(ports, 0, "keep = 1, archive-log = off"))
        {
            await waiting.Locks.AddAsync("counter", 1);
            await WaitAsync(async () => await FindProblemAsync(waiting) is { } problem && problem.Contains("no backup of this"));
        }

        Assert.Equal(earlier, Archives());
        await using var writing = Start(ports, 0, "keep = 1, interval = 1s, archive-log = off");
        await WaitAsync(async () => Archives().Length > 1 && await FindProblemAsync(writing) is null);
        Assert.Contains(earlier[0], Archives());
    }

    [Fact]
    public async Task Cluster_that_has_waited_for_its_log_archive_is_backed_up_once_it_is_restored()
    {
        var ports = HostGroup.FreePorts(1);
        await using (var lost = Start(ports, 0))
        {
            await WaitAsync(async () => (await lost.Archive.ListPeriodsAsync()).Count == 2 && Archives().Length == 1);
        }

        Directory.Delete(_directory["n0"], recursive: true);
        await using var runtime = Start(ports, 0);
        using var replayed = new MemoryStream();
        await runtime.Archive.ExportAsync(replayed, ArchiveTarget.Latest);
        Assert.Single(Archives());
        replayed.Position = 0;

        await runtime.Backups.RestoreAsync(replayed);

        await WaitAsync(async () => Archives().Length == 2 && await FindProblemAsync(runtime) is null);
    }

    [Fact]
    public async Task Release_that_adds_a_group_is_backed_up_at_once()
    {
        var ports = HostGroup.FreePorts(1);
        await WriteFirstBackupAsync(ports, "except-groups = locks");

        await using var runtime = Start(ports, 0);

        await WaitAsync(() => Task.FromResult(Archives().Length == 2));
    }

    [Theory]
    [InlineData("except-groups = locks", "", false)]
    [InlineData("", "except-groups = locks", true)]
    public async Task Earlier_releases_backups_are_rotated_unless_they_have_a_removed_group(
        string before, string after, bool isKept)
    {
        var ports = HostGroup.FreePorts(1);
        var earlier = await WriteFirstBackupAsync(ports, before);
        var seen = new HashSet<string>();

        await using var runtime = Start(ports, 0, $"keep = 1, interval = 1s\n{after}");
        await WaitAsync(() =>
        {
            seen.UnionWith(Archives());
            return Task.FromResult(seen.Count > 3);
        });

        Assert.Equal(isKept, File.Exists(earlier));
    }

    [Fact]
    public async Task Wait_for_a_restore_does_not_begin_again_with_each_deployment()
    {
        var ports = HostGroup.FreePorts(1);
        await WriteFirstBackupAsync(ports, "archive-log = off");
        Directory.Delete(_directory["n0"], recursive: true);
        await using (Start(ports, 0))
        {
            await WaitAsync(() => Task.FromResult(Directory.GetFiles(Backups, "*.waiting").Length == 1));
        }

        var marker = Directory.GetFiles(Backups, "*.waiting")[0];
        File.Move(marker, PathIn(2020, marker));
        await using var runtime = Start(ports, 0);

        await WaitAsync(() => Task.FromResult(Archives().Length == 2));
    }

    [Fact]
    public async Task Old_backups_are_pruned_while_new_ones_fail_but_never_in_favour_of_an_invalid_file()
    {
        var ports = HostGroup.FreePorts(1);
        var first = await WriteFirstBackupAsync(ports);
        File.Copy(first, PathIn(2020, first));
        File.Move(first, PathIn(2021, first));
        await File.WriteAllTextAsync(PathIn(2022, first), "RAFTBKUP");
        await File.WriteAllTextAsync(first, string.Empty);
        _failsSnapshots = true;

        await using var runtime = Start(ports, 0, "keep = 1");

        await WaitAsync(async () => !File.Exists(PathIn(2020, first)) && await FindProblemAsync(runtime) is not null);
        Assert.Equal([PathIn(2021, first), PathIn(2022, first), first], Archives());
    }

    [Fact]
    public async Task Backups_continue_while_the_leader_has_no_running_server_of_another_group()
    {
        var ports = HostGroup.FreePorts(3);
        await using RaftRuntime first = Start(ports, 0, "url = \"\""), second = Start(ports, 1, "url = \"\"");
        await using var third = Start(ports, 2, "url = \"\"");
        await first.Locks.AddAsync("counter", 1);
        var diary = first.GetClient("diary");
        await diary.ApplyAsync(new byte[1]);
        var leaderId = (await diary.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId;
        var leader = new[] { first, second, third }[leaderId.Value[1] - '0'];
        await leader.GetServer("locks").Ask<ShutdownComplete>(new Shutdown(), Store.WaitTimeout);

        var settings = new BackupSettings(Backups, TimeSpan.FromHours(1), 1, ["diary", "locks"]);
        using var store = new EncodedStore(new FolderStore(Backups), ObjectCodec.Unencrypted);
        new BackupSchedule(leader.ActorSystem, leader.GetServer("diary"), leader.Backups, store, settings).Start();

        await WaitAsync(() => Task.FromResult(Directory.Exists(Backups) && Archives().Length == 1));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task Backups_of_an_unknown_key_are_kept_and_make_only_a_new_cluster_wait(bool isNew, int expected)
    {
        var ports = HostGroup.FreePorts(1);
        var first = await WriteFirstBackupAsync(ports, $"encryption-key = \"{ObjectCodecTests.OldKey}\", archive-log = off");
        File.Move(first, PathIn(2020, first));
        if (isNew)
        {
            Directory.Delete(_directory["n0"], recursive: true);
        }

        await using var runtime = Start(ports, 0, $"encryption-key = [\"{ObjectCodecTests.NewKey}\"]");
        await WaitAsync(() => Task.FromResult(Archives().Length + Directory.GetFiles(Backups, "*.waiting").Length == 2));
        await WaitAsync(async () => isNew || await FindProblemAsync(runtime) is null);

        Assert.Equal(expected, Archives().Length);
    }

    [Fact]
    public async Task Backup_that_could_not_be_read_supersedes_others_only_once_a_later_read_succeeds()
    {
        var written = await File.ReadAllBytesAsync(await WriteFirstBackupAsync(HostGroup.FreePorts(1)));
        using var store = new ObservedStore(_directory["other"]);
        var files = new BackupDirectory(store, new Dictionary<string, string>(), Akka.Event.NoLogger.Instance);
        var now = DateTimeOffset.UtcNow;
        string[] keys = [files.KeyAt(now.AddDays(-2)), files.KeyAt(now.AddDays(-1))];
        await Task.WhenAll(keys.Select(key => new FolderStore(store.Location).PutAsync(key, written)));

        store.Unreadable = keys[1];
        Assert.Equal(keys, await PruneAsync(now));
        store.Unreadable = null;
        Assert.Equal(keys[1..], await PruneAsync(now.AddMinutes(6)));

        async Task<IEnumerable<string>> PruneAsync(DateTimeOffset time)
        {
            await files.RefreshAsync(time, default);
            await files.PruneAsync(keep: 1, default);
            return (await store.ListAsync(string.Empty, default)).Select(static one => one.Name);
        }
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    [InlineData(1, 2)]
    public async Task Backups_from_the_other_side_of_a_forced_recovery_are_kept(long ownRecoveries, long otherRecoveries)
    {
        var written = await File.ReadAllBytesAsync(await WriteFirstBackupAsync(HostGroup.FreePorts(1)));
        var store = new FolderStore(_directory["other"]);
        using var observed = new ObservedStore(store.Location);
        var manifest = await BackupClient.VerifyAsync(new MemoryStream(written));
        var identities = manifest.Groups.ToDictionary(static group => group.Name, static group => group.Identity);
        var own = new BackupDirectory(observed, identities, Akka.Event.NoLogger.Instance, ownRecoveries);
        var other = new BackupDirectory(observed, identities, Akka.Event.NoLogger.Instance, otherRecoveries);
        var now = DateTimeOffset.UtcNow;
        string[] keys = [other.KeyAt(now.AddDays(-3)), own.KeyAt(now.AddDays(-2)), own.KeyAt(now.AddDays(-1))];
        await Task.WhenAll(keys.Select(key => store.PutAsync(key, written)));

        await own.RefreshAsync(now, default);
        await own.PruneAsync(keep: 1, default);

        Assert.Equal([keys[0], keys[2]], (await store.ListAsync(string.Empty, default)).Select(static one => one.Name));
    }

    [Fact]
    public async Task Idle_schedule_lists_the_store_ever_more_rarely()
    {
        await using var runtime = Start(HostGroup.FreePorts(1), 0, "url = none");
        using var store = new ObservedStore(Backups);
        var settings = new BackupSettings(Backups, TimeSpan.FromHours(1), 1, ["diary", "locks"]);

        new BackupSchedule(runtime.ActorSystem, runtime.GetServer("diary"), runtime.Backups, store, settings).Start();

        await WaitAsync(() => Task.FromResult(Directory.Exists(Backups) && Archives().Length == 1));
        await WaitAsync(() => Task.FromResult(Stopwatch.GetElapsedTime(store.ListedAt).TotalSeconds > 5));
    }

    [Fact]
    public async Task Health_is_degraded_while_backups_fail()
    {
        await File.WriteAllTextAsync(Backups, "a file where the directory should be");
        await using var runtime = Start(HostGroup.FreePorts(1), 0, "interval = 1s");
        await runtime.Archive.StartEmptyAsync();
        await WaitAsync(async () => await FindProblemAsync(runtime) is { } problem && problem.Contains("failed"));

        File.Delete(Backups);
        await WaitAsync(async () => await FindProblemAsync(runtime) is null);
        Assert.NotEmpty(Archives());
    }

    [Theory]
    [InlineData("directory = backups", "raft.backup.directory has been replaced by raft.backup.url")]
    [InlineData("encryption-key { first = abc }", "raft.backup.encryption-key")]
    [InlineData("encryption-key = [abc]", "raft.backup.encryption-key")]
    [InlineData("keep = 0", "raft.backup.keep")]
    [InlineData("interval = 10ms", "raft.backup.interval")]
    [InlineData("except-groups = dairy", "raft.backup.except-groups")]
    [InlineData("except-groups = \"diary, locks\"", "raft.backup.except-groups")]
    public void Invalid_setting_is_refused_at_startup(string setting, string key) =>
        Assert.Contains(key, Assert.Throws<RaftConfigurationException>(() => Start(HostGroup.FreePorts(1), 0, setting)).Message);

    public void Dispose() => _directory.Dispose();

    private static Task<string?> FindProblemAsync(RaftRuntime runtime) =>
        new ServerHealth(runtime.ActorSystem, "diary")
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

    private async Task<string> WriteFirstBackupAsync(int[] ports, string backup = "")
    {
        await using var runtime = Start(ports, 0, backup);
        await WaitAsync(() => Task.FromResult(Directory.Exists(Backups) && Archives().Length == 1));
        return Archives()[0];
    }

    /// <summary>Returns the path that a file of the schedule would have had on New Year's Day of a year.</summary>
    private string PathIn(int year, string path) =>
        Path.Combine(Backups, $"{year}0101T000000Z-{Path.GetFileName(path).Split('-')[1]}");

    private string[] Archives() => [.. Directory.GetFiles(Backups, "*.raftbackup").Order(StringComparer.Ordinal)];

    private RaftRuntime Start(int[] ports, int server, string backup = "") => RaftRuntime.Start(raft => raft
        .AddGroup("diary", () => new Diary(_failsSnapshots))
        .AddLocks()
        .ConfigureClients(static client => client with { Timeout = Store.WaitTimeout })
        .AddHocon($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              server-id = n{{server}}
              servers = [{{string.Join(',', ports.Select(static (port, id) => ServerOf(id, port)))}}]
              storage.directory = {{HoconText.Quote(_directory[$"n{server}"])}}
              backup.url = {{HoconText.Quote(Backups)}}
              backup { {{backup}} }
            }
            """));

    private static string ServerOf(int id, int port) => $$"""{ id = n{{id}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }""";

    private sealed class ObservedStore(string folder) : IObjectStore
    {
        private readonly EncodedStore _inner = new(new FolderStore(folder), ObjectCodec.Unencrypted);

        public string Location => folder;

        public string? Unreadable { get; set; }

        public long ListedAt { get; private set; }

        public Task PutAsync(string key, Func<Stream, Task> write, CancellationToken cancellationToken) =>
            _inner.PutAsync(key, write, cancellationToken);

        public Task<Stream> OpenAsync(string key, CancellationToken cancellationToken) =>
            key == Unreadable ? throw new IOException("the connection was reset") : _inner.OpenAsync(key, cancellationToken);

        public Task<ImmutableArray<ListedObject>> ListAsync(string folder, CancellationToken cancellationToken)
        {
            ListedAt = Stopwatch.GetTimestamp();
            return _inner.ListAsync(folder, cancellationToken);
        }

        public Task DeleteAsync(string key, CancellationToken cancellationToken) => _inner.DeleteAsync(key, cancellationToken);

        public void Dispose() => _inner.Dispose();
    }

    private sealed class Diary(bool failsSnapshots) : IStateMachine
    {
        public object? Apply(in Command command) => null;

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() =>
            failsSnapshots ? throw new IOException("the state is unreadable") : JsonSnapshot.Of("state");

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<string>(static _ => { });
    }
}
