using System.Diagnostics;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Orders;

/// <summary>Replays ever longer archives of payments, and compares each replay's time with that of the writes.</summary>
internal static class ReplayCommand
{
    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("orders-replay", arguments, "orders", "seconds", "turns", "directory");
        using var group = new RaftShopProcesses(options.Directory("orders-replay"), ProcessGroup.BenchmarkExecutable)
        {
            IsArchived = true,
        };
        await group.StartAsync();
        await group.Clients.AskAsync($"fill {options.Number("orders", 10_000)}");
        var payments = 0L;
        var writeSeconds = 0.0;
        var seconds = options.Number("seconds", 8);
        Console.WriteLine("| Payments | Writes, s | Replay, s | Ratio | Peak MiB of that follower | Of the other |");
        Console.WriteLine("|---|---|---|---|---|---|");
        for (var turn = 0; turn < options.Number("turns", 4); turn++)
        {
            var written = await group.LoadAsync($"pay 64 {seconds}");
            payments += written.Operations;
            writeSeconds += written.Seconds;
            seconds = (long)writeSeconds;

            // A replay starts from the newest base, so a further one would shorten it.
            if (Directory.GetFiles(group.Store, "*.base", SearchOption.AllDirectories).Length != 1)
            {
                throw new InvalidOperationException("the archive has taken another base; use fewer --turns");
            }

            var clock = Stopwatch.StartNew();
            ProcessGroup.RunHostCommand("archive", "verify", "--url", group.UrlOf(group.Follower));
            var replaySeconds = clock.Elapsed.TotalSeconds;
            var other = group[(group.Follower + 1) % group.Count];
            Console.WriteLine(
                $"| {payments:N0} | {writeSeconds:0.0} | {replaySeconds:0.0} | {writeSeconds / replaySeconds:0.0} "
                + $"| {group[group.Follower].PeakWorkingSet >> 20} | {other.PeakWorkingSet >> 20} |");
        }

        return 0;
    }
}
