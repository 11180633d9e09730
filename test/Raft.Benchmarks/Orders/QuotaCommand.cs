using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Orders;

/// <summary>Fills servers with little memory up to the default quota, and verifies that they can still be operated.</summary>
internal static class QuotaCommand
{
    // More than raft.snapshots.trailing-entries, so that the stopped follower must install a snapshot over its own rows.
    private const int Deletions = 12_000;

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("orders-quota", arguments, "memory", "directory");
        var limit = options.Bytes("memory", 1L << 30);

        // A cgroup needs privileges. These are the values that .NET derives from one, and each step checks the resident size.
        using var group = new RaftShopProcesses(options.Directory("orders-quota"), ProcessGroup.BenchmarkExecutable)
        {
            Variables = [$"DOTNET_GCTotalPhysicalMemory={limit:x}", $"DOTNET_GCHeapHardLimit={limit / 4 * 3:x}"],
        };
        await group.StartAsync();
        var full = await AskAsync("fill-quota 0");

        // The follower will restart with all rows, which is when installing a snapshot takes the most memory.
        await group.SnapshotAsync(group.Follower);
        Report($"the quota refused more than {full:N0} orders");

        group.Kill(group.Follower);
        var left = await AskAsync($"delete {Deletions}");
        Report($"deleting left {left:N0} orders", left == full - Deletions);
        var refilled = await AskAsync($"fill-quota {full}");
        Report($"filling again ended at {refilled:N0} orders", refilled > left);
        await group.SnapshotAsync(group.Leader);
        Report("the leader took a snapshot");

        var backup = Path.Combine(group.DirectoryOf(group.Leader), "backup");
        ProcessGroup.RunHostCommand("backup", "create", backup, "--url", group.UrlOf(group.Leader));
        ProcessGroup.RunHostCommand("backup", "verify", backup);
        Report($"a verified backup has {new FileInfo(backup).Length >> 20} MiB");

        var catchUp = await group.RestartFollowerAsync();
        Report($"the follower that had missed the deletions was ready after {catchUp.TotalSeconds:0.0} s");
        Report(await group.Clients.AskAsync("check"));
        var elections = await group.CountElectionsAsync();
        Report($"{elections} elections occurred", elections == 0);
        return 0;

        async Task<long> AskAsync(string command) =>
            long.Parse(await group.Clients.AskAsync(command), CultureInfo.InvariantCulture);

        void Report(string step, bool isCorrect = true)
        {
            var peak = group.PeakWorkingSet;
            var line = $"{step}; the peak resident size is {peak >> 20} of {limit >> 20} MiB";
            Console.WriteLine(isCorrect && peak <= limit ? line : throw new InvalidOperationException($"a step failed: {line}"));
        }
    }
}
