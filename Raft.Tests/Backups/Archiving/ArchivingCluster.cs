using Microsoft.Extensions.Logging;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Servers in this process that archive their logs to one folder. By default they have one group, a notebook.</summary>
internal sealed class ArchivingCluster(int size = 1) : IAsyncDisposable
{
    public const string Diary = Store.Diary;

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(size);
    private volatile bool _isStoreBroken;

    public List<RaftRuntime> Servers { get; } = [];

    public RaftRuntime Runtime => Servers[0];

    public RaftClient Client => Runtime.GetClient(Diary);

    public string Folder => _directory["store"];

    public Action<RaftBuilder> Groups { get; set; } =
        static raft => raft.AddGroup(Diary, static () => new Notebook(), Notebook.Types);

    /// <summary>Returns a server's store, by its ID; null if all have <see cref="Folder"/>.</summary>
    public Func<string, string>? FolderOf { get; set; }

    /// <inheritdoc cref="BreakableStore.OnOpen"/>
    public Action<string> OnOpen { get; set; } = static _ => { };

    /// <inheritdoc cref="BreakableStore.IsLocked"/>
    public Func<string, bool> IsLocked { get; set; } = static _ => false;

    /// <summary>Further settings below <c>raft</c>.</summary>
    public string Settings { get; set; } = string.Empty;

    /// <summary>Returns a server's own settings below <c>raft</c>, by its ID; null if none has any.</summary>
    public Func<string, string>? SettingsOf { get; set; }

    /// <summary>Receives the servers' warnings and errors; null if nothing is logged.</summary>
    public ILoggerFactory? Loggers { get; set; }

    /// <summary>The timeout of the requests in the processes that start next.</summary>
    public TimeSpan ClientTimeout { get; set; } = Store.WaitTimeout;

    public static async Task WaitAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(Store.WaitTimeout);
        while (!await condition())
        {
            await Task.Delay(20, deadline.Token);
        }
    }

    /// <summary>Returns the notes in a backup whose first group is a notebook.</summary>
    public static async Task<List<string>> NotesOfAsync(MemoryStream backup, BackupManifest manifest)
    {
        backup.Position = 0;
        using var decoded = ObjectCodec.Unencrypted.DecodeBackup(backup);
        var notebook = new Notebook();
        using var restore = notebook.BeginRestore();
        await foreach (var block in new BackupReader(decoded).BlocksOfAsync(manifest.Groups[0].Part, default))
        {
            restore.Add(block);
        }

        restore.Complete();
        return [.. ((Notes)notebook.Query(new ReadNotes())!).Keys];
    }

    public ArchivingCluster Start()
    {
        Servers.AddRange(Enumerable.Range(0, size).Select(server => StartProcess($"server-id = n{server}", $"n{server}")));
        return this;
    }

    /// <summary>Stops a server, and starts it again in a new runtime, whose clients know nothing yet.</summary>
    public async Task RestartServerAsync(int server)
    {
        await Servers[server].DisposeAsync();
        Servers[server] = StartProcess($"server-id = n{server}", $"n{server}");
    }

    public string AddressOf(int server) => $"akka.tcp://raft@127.0.0.1:{_ports[server]}";

    public string DiskOf(string id) => _directory[id];

    public RaftRuntime StartClient() => StartProcess("client-only = on", "client");

    public async Task StopAsync()
    {
        await Task.WhenAll(Servers.Select(static server => server.DisposeAsync().AsTask()));
        Servers.Clear();
    }

    public async Task RestartAsync(bool losesDisks = false)
    {
        await StopAsync();
        for (var server = 0; losesDisks && server < size; server++)
        {
            Directory.Delete(_directory[$"n{server}"], recursive: true);
        }

        Start();
    }

    /// <summary>Deletes a running server's directory.</summary>
    public void DeleteDisk(int server) => Directory.Delete(_directory[$"n{server}"], recursive: true);

    /// <summary>Restarts the servers, and copies their disks meanwhile. The result restarts them with those copies.</summary>
    public async Task<Func<Task>> CopyDisksAsync()
    {
        await StopAsync();
        string[] disks = [.. Enumerable.Range(0, size).Select(server => _directory[$"n{server}"])];
        var files = ListFiles().ToDictionary(static path => path, File.ReadAllBytes);
        Start();
        return async () =>
        {
            await StopAsync();
            ListFiles().ForEach(File.Delete);
            foreach (var (path, content) in files)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                await File.WriteAllBytesAsync(path, content);
            }

            Start();
        };

        // A snapshot of a volume also keeps the creation time of this file, by which a server recognizes copied files.
        List<string> ListFiles() =>
        [
            .. disks.SelectMany(static disk => Directory.GetFiles(disk, "*", SearchOption.AllDirectories))
                .Where(static path => Path.GetFileName(path) != "origin"),
        ];
    }

    /// <summary>Makes every call of the store fail, until the result is called.</summary>
    public Action BreakStore()
    {
        _isStoreBroken = true;
        return () => _isStoreBroken = false;
    }

    public string[] Objects(string extension) =>
        [.. Directory.GetFiles(Folder, $"*.{extension}", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    public async Task<long> WriteAsync(string key) => (await Client.ApplyAsync(new Note(key))).Index;

    /// <summary>Makes a server the leader of a group that has one.</summary>
    public async Task LeadAsync(int server)
    {
        var status = await Servers[server].GetServer(Diary).Ask<RaftStatus>(new GetStatus());
        if (status.Role != RaftRole.Leader)
        {
            await Client.RequestAsync<LeadershipTransferred>(new TransferLeadership(status.ServerId));
        }
    }

    public Task<RaftStatus> StatusAsync(string group = Diary) => Runtime.GetServer(group).Ask<RaftStatus>(new GetStatus());

    public Task<string?> FindProblemAsync(HealthCheckKind kind, string group = Diary) =>
        new ServerHealth(Runtime.ActorSystem, group).FindProblemAsync(kind, Store.WaitTimeout, default);

    /// <summary>Lets the leader check the store now, and returns the problem that it knew before.</summary>
    public async Task<string?> CheckAsync() => (await Client.RequestAsync<RaftStatus>(new WakeArchiver())).Archive!.Problem;

    /// <summary>Waits until the group's timeline has a base, and returns its name.</summary>
    public async Task<string> FindTimelineAsync()
    {
        await Client.RequestAsync<Applied>(new ApplyBarrier());
        await WaitAsync(async () => (await StatusAsync()).Archive?.RestorableTo is not null);
        return (await StatusAsync()).Archive!.Timeline!;
    }

    public async Task<string> WaitForProblemAsync(HealthCheckKind kind, string text, string group = Diary)
    {
        string? problem = null;
        await WaitAsync(async () => (problem = await FindProblemAsync(kind, group))?.Contains(text) == true);
        return problem!;
    }

    /// <summary>Waits until the archive can restore everything that the group has applied.</summary>
    public async Task WaitUntilArchivedAsync(string group = Diary)
    {
        var index = (await Runtime.GetClient(group).RequestAsync<Applied>(new ApplyBarrier())).Index;
        await WaitAsync(async () =>
            (await StatusAsync(group)).Archive is { Problem: null, RestorableTo: not null } archive
            && archive.LastIndex >= index);
    }

    public async Task<List<string>> ReplayAsync(ArchiveTarget target, RaftRuntime? process = null)
    {
        using var backup = new MemoryStream();
        var manifest = await (process ?? Runtime).Archive.ExportAsync(backup, target, new BackupOptions { Groups = [Diary] });
        return await NotesOfAsync(backup, manifest);
    }

    public async Task<BackupManifest> RestoreAsync(ArchiveTarget target, bool isDryRun = false)
    {
        using var backup = new MemoryStream();
        await Runtime.Archive.ExportAsync(backup, target);
        backup.Position = 0;
        return await Runtime.Backups.RestoreAsync(backup, new RestoreOptions { IsDryRun = isDryRun });
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _directory.Dispose();
    }

    private RaftRuntime StartProcess(string role, string directory) =>
        RaftRuntime.Start(raft => Configure(raft, role, directory), loggers: Loggers);

    private void Configure(RaftBuilder raft, string role, string directory)
    {
        Groups(raft);
        raft.WrapBackupStore = store => new BreakableStore(store, () => _isStoreBroken)
        {
            OnOpen = key => OnOpen(key),
            IsLocked = key => IsLocked(key),
        };
        var servers = Enumerable.Range(0, size).Select(server => $$"""{ id = n{{server}}, address = "{{AddressOf(server)}}" }""");
        var timeout = ClientTimeout;
        raft.ConfigureClients(client => client with { Timeout = timeout }).AddHocon($$"""
            akka.loglevel = {{(Loggers is null ? "OFF" : "WARNING")}}
            akka { stdout-loglevel = OFF, coordinated-shutdown.phases.before-service-unbind.timeout = 2m }
            {{(directory == "client" ? "akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }" : null)}}
            raft {
              {{role}}
              servers = [{{string.Join(',', servers)}}]
              storage.directory = {{HoconText.Quote(_directory[directory])}}
              backup { url = {{HoconText.Quote(FolderOf?.Invoke(directory) ?? Folder)}}, archive-interval = 100ms }
              backup.archive-flush-timeout = 1m
            }
            raft { {{Settings}} }
            raft { {{SettingsOf?.Invoke(directory)}} }
            """);
    }
}
