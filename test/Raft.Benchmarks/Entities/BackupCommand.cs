using System.Diagnostics;
using Raft.Actors.Storage.Files;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// Backs up three servers of entities and restores them into three new ones. It compares both with copying and syncing the
/// archive, and measures the processes' memory and the writers' latency.
/// </summary>
internal static class BackupCommand
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromHours(1);

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("backup", arguments, "directory", "size", "event");
        var (size, eventBytes) = (options.Bytes("size", 2L << 30), options.Bytes("event", 4096));
        var directory = Directory.CreateDirectory(options.Directory("backup")).FullName;
        var archive = Path.Combine(directory, "archive");
        try
        {
            using (var old = await StartAsync("old"))
            {
                var leader = await old.LeaderAsync();
                var follower = old[(old.IndexOf(leader) + 1) % old.Count];
                await leader.AskAsync($"fill {size / eventBytes} {eventBytes}", WaitTimeout);
                await leader.AskAsync("start writer 16");
                await leader.AskAsync("write 1000000 15");
                var time = await MeasureAsync("Backup", old, follower, $"backup {archive}");
                var write = $"write 1000000 {Math.Max(1, (int)time.TotalSeconds)}";
                var before = WorkloadResult.Decode(await leader.AskAsync(write, WaitTimeout));
                var backup = follower.AskAsync($"backup {archive}-loaded", WaitTimeout);
                var during = WorkloadResult.Decode(await leader.AskAsync(write, WaitTimeout));
                await backup;
                Console.WriteLine($"16 writers: p99 {before.P99:F1} ms alone, {during.P99:F1} ms during a backup; "
                    + $"{before.OperationsPerSecond:N0} and {during.OperationsPerSecond:N0} events/s.");
            }

            using var fresh = await StartAsync("fresh");
            await MeasureAsync("Restore onto three replicas", fresh, await fresh.LeaderAsync(), $"restore {archive}");
            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        async Task<EntityProcesses> StartAsync(string name)
        {
            var group = new EntityProcesses(Path.Combine(directory, name), string.Empty);
            group.StartAll();
            await group.LeaderAsync();
            return group;
        }

        async Task<TimeSpan> MeasureAsync(string title, EntityProcesses group, NodeProcess node, string command)
        {
            var before = await Task.WhenAll(group.Running.Select(static one => one.AskAsync("memory")));
            var clock = Stopwatch.StartNew();
            await node.AskAsync(command, WaitTimeout);
            var (time, copy) = (clock.Elapsed, TimeCopy(archive));
            Console.WriteLine($"{title}, on n{group.IndexOf(node) + 1}: {new FileInfo(archive).Length >> 20} MiB in "
                + $"{time.TotalSeconds:F1} s, {time / copy:F1} times one copy with a sync ({copy.TotalSeconds:F1} s).");
            foreach (var (one, memory) in group.Running.Zip(before))
            {
                Console.WriteLine($"  n{group.IndexOf(one) + 1}: {memory} before, {await one.AskAsync("memory")} after");
            }

            return time;
        }
    }

    private static TimeSpan TimeCopy(string file)
    {
        var clock = Stopwatch.StartNew();
        using FileStream source = File.OpenRead(file), target = File.Create($"{file}-copy", 1 << 20, FileOptions.DeleteOnClose);
        source.CopyTo(target, 1 << 20);
        target.Flush();
        DurableFile.Sync(target.SafeFileHandle, target.Name);
        return clock.Elapsed;
    }
}
