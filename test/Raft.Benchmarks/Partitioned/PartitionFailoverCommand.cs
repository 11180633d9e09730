using System.Diagnostics;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Partitioned;

/// <summary>Measures how long partitions take to fail over after a kill, and to rebalance after a restart.</summary>
internal static class PartitionFailoverCommand
{
    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("partition-failover", arguments, "rounds", "hocon", "directory");
        const int Count = 16;
        using var group = new PartitionProcesses(
            options.Directory("partition-failover"), servers: 5, Count, options.Text("hocon", string.Empty));
        Console.WriteLine(
            $"kill -9 of the server with the most leaders; {Count} quiescent partitions, {group.Count} processes");
        group.StartAll();
        var led = await PartitionLeaders.AwaitAsync(group, Count, mustBeBalanced: true);
        for (var round = 0; round < options.Number("rounds", 1); round++)
        {
            var victim = led.Index().MaxBy(static server => server.Item.Length).Index;
            var clock = Stopwatch.StartNew();
            group.Kill(victim);
            var ledAfterKill = await PartitionLeaders.AwaitAsync(group, Count);
            Console.WriteLine(
                $"{Counts(led)}: failover completed {clock.Elapsed.TotalSeconds:0.00} s after n{victim + 1} was killed");
            clock.Restart();
            group.Start(victim);
            led = await PartitionLeaders.AwaitAsync(group, Count, mustBeBalanced: true);
            Console.WriteLine(
                $"{Counts(ledAfterKill)}: rebalanced to {Counts(led)} "
                    + $"{clock.Elapsed.TotalSeconds:0.0} s after the server restarted");
        }

        return 0;
    }

    private static string Counts(string[][] led) => string.Join('+', led.Select(static ids => ids.Length));
}
