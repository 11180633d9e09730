using System.Diagnostics;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Partitioned;

/// <summary>Finds the leaders of a benchmark's partitions.</summary>
internal static class PartitionLeaders
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Waits until each partition has one leader, and returns the partitions that each running server leads.</summary>
    public static async Task<string[][]> AwaitAsync(ProcessGroup group, int partitions, bool mustBeBalanced = false)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < WaitTimeout; await Task.Delay(mustBeBalanced ? 200 : 20))
        {
            var led = await Task.WhenAll(
                group.Running.Select(static async node =>
                    (await node.AskAsync("leads", WaitTimeout)).Split(' ', StringSplitOptions.RemoveEmptyEntries)));
            var counts = Array.ConvertAll(led, static ids => ids.Length);
            if (counts.Sum() == partitions && led.SelectMany(static ids => ids).Distinct().Count() == partitions
                && (!mustBeBalanced || counts.Max() - counts.Min() <= 1))
            {
                return led;
            }
        }

        throw new TimeoutException($"the leaders were not {(mustBeBalanced ? "even" : "elected")} after {WaitTimeout}");
    }
}
