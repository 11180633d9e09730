namespace Raft.Tests.Processes;

/// <summary>Tests hosts with full disks and with deleted files.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DiskTests(ITestOutputHelper output)
{
    [RootFact]
    public async Task Full_disk_stops_only_its_own_server_which_recovers_when_space_is_freed()
    {
        // With a reserve, the server would get no entries, and no write of its journal would fail.
        using var group = new HostGroup(output, static options => OnSmallDisk(options, mebibytes: 24) with
        {
            Configuration = $"{options.Configuration}raft.admission.disk-reserve = 0B\n",
        });
        await group.StartAsync();
        var processes = group.Hosts.Select(static host => host.ProcessId).ToArray();
        await using var load = new WriteLoad(group.Hosts, isHeavy: true);
        await load.ProgressAsync(group);

        // Fill the leader's disk, and then one with the other kind of journal. Only n2 uses SQLite.
        var leader = await group.LeaderAsync();
        await FillAndFreeAsync(group, load, leader);
        await FillAndFreeAsync(group, load, group[leader.Id == "n2" ? "n1" : "n2"]);

        await load.PauseAsync();
        await load.CheckListsAsync(group);
        Assert.Equal(processes, group.Hosts.Select(static host => host.ProcessId));
        Assert.All(group.Hosts, static host => Assert.False(host.HasExited));
    }

    [RootFact]
    public async Task Server_starts_on_a_full_disk_and_serves_once_space_is_freed()
    {
        using var group = new HostGroup(
            output, static options => OnSmallDisk(HostGroup.WithJournal(options, "files"), 24, isFull: true), size: 1);
        var host = group.Hosts[0];
        host.Start();
        using var http = new HttpClient { BaseAddress = host.Options.Http };
        await group.EventuallyAsync(async () => (await http.GetAsync("health/live")).EnsureSuccessStatusCode().Dispose());

        File.Delete($"/proc/{host.ProcessId}/root{host.Options.DataDirectory}/filler");

        await group.EventuallyAsync(
            async () => Assert.Equal(KnownOutcome.Done, (await host.Client.PutAsync("key", "value")).Outcome));
    }

    /// <summary>
    /// A process can keep writing to a deleted file. Unless the server detects the deletion, it compacts its journal up to a
    /// snapshot that is gone after a restart.
    /// </summary>
    [Fact]
    public async Task Host_reports_a_deleted_snapshot_file_and_loses_no_write()
    {
        using var group = new HostGroup(
            output,
            static options => HostGroup.WithJournal(
                options with { Configuration = options.Configuration + "raft.snapshots.trailing-entries = 0\n" }, "sqlite"),
            size: 1);
        await group.StartAsync();
        var host = group.Hosts[0];
        await host.Client.PutAsync("key", "before the first snapshot");
        Assert.Equal(200, (await host.Client.AdministerAsync(HttpMethod.Post, "/snapshots")).Status);
        await host.Client.PutAsync("key", "acknowledged");
        foreach (var file in Directory.EnumerateFiles(Path.Combine(host.Options.DataDirectory, "kv", "n1"), "snapshots.db*"))
        {
            File.Delete(file);
        }

        var refused = await host.Client.AdministerAsync(HttpMethod.Post, "/snapshots");
        Assert.Equal(409, refused.Status);
        Assert.Contains("was deleted, moved or replaced", refused.Text, StringComparison.Ordinal);

        // The log line and the HTTP response leave the process through different channels, so the line may arrive later.
        await group.EventuallyAsync(() =>
        {
            Assert.Contains("failed to take a snapshot", host.Output, StringComparison.Ordinal);
            return Task.CompletedTask;
        });

        // The next snapshot goes to a new file, and so survives a crash.
        var taken = await host.Client.AdministerAsync(HttpMethod.Post, "/snapshots");
        Assert.True(taken.Status == 200, taken.ToString());
        host.Kill();
        host.Start();
        await group.LeaderAsync();
        Assert.Contains("acknowledged", (await host.Client.GetAsync("key")).Text, StringComparison.Ordinal);
    }

    private static async Task FillAndFreeAsync(HostGroup group, WriteLoad load, HostProcess victim)
    {
        var others = group.Hosts.Where(host => host != victim).ToArray();
        var filler = $"/proc/{victim.ProcessId}/root{victim.Options.DataDirectory}/filler";
        var failures = Failures(victim);
        Fill(filler);
        try
        {
            await group.EventuallyAsync(() =>
            {
                Assert.True(Failures(victim) > failures, "no journal write has failed yet");
                return Task.CompletedTask;
            });
            var leader = await group.LeaderAsync(others);
            group.Log($"the disk of {victim.Id} is full, and {leader.Id} is the leader; {load}");
            await load.ProgressAsync(group, writes: 100);
        }
        finally
        {
            File.Delete(filler);
        }

        var healed = await group.EventuallyAsync(async () =>
        {
            var ready = await victim.Client.ReadyAsync();
            Assert.True(ready.Status == 200, ready.Text);
        });
        await load.ProgressAsync(group);
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        load.Resume();
        group.Log($"{victim.Id} was ready {healed} after disk space was freed; {load}");

        static int Failures(HostProcess host) => host.Output.Split("failed to write to its journal").Length - 1;
    }

    // The disk is mounted in the host's own mount namespace, so it disappears when the host exits.
    internal static HostOptions OnSmallDisk(HostOptions options, int mebibytes, bool isFull = false) => options with
    {
        Wrapper =
        [
            "unshare", "--mount", "--propagation", "private",
            "sh", "-c", $"mkdir -p \"$0\" && mount -t tmpfs -o size={mebibytes}m tmpfs \"$0\" && "
                + (isFull ? $"fallocate -l {mebibytes}M \"$0/filler\" && " : string.Empty) + "exec \"$@\"",
            options.DataDirectory,
        ],
    };

    private static void Fill(string path)
    {
        using var file = new FileStream(path, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
        var size = 1 << 20;
        while (size > 0)
        {
            try
            {
                file.Write(new byte[size]);
            }
            catch (IOException)
            {
                // The disk is nearly full, and only part of the block was written. Retry with a smaller block.
                size /= 2;
            }
        }
    }
}
