using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Raft.Benchmarks.Lifecycle;

namespace Raft.Benchmarks.Partitioned;

/// <summary>
/// Moves one large slot to another partition, and measures each server's memory and the write latency of other slots
/// (docs/guide/partitions.md).
/// </summary>
internal sealed partial class SlotMove(string directory, string executable, long bytes) : IExperiment
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromHours(1);

    public async Task<(string, double)[]> RunAsync()
    {
        using var group = new PartitionProcesses(directory, 3, 2, string.Empty, executable: executable)
        {
            NodeCommand = "move-node",
        };
        group.StartAll();
        await group[0].AskAsync($"fill {bytes >> 20}", WaitTimeout);
        await Task.WhenAll(group.Running.Select(static node => node.AskAsync("baseline", WaitTimeout)));
        var clock = Stopwatch.StartNew();
        var percentiles = P99().Matches(await group[0].AskAsync("move", WaitTimeout));
        var elapsed = clock.Elapsed;
        var peaks = await Task.WhenAll(group.Running.Select(static node => node.AskAsync("peaks", WaitTimeout)));
        return
        [
            ("ms", elapsed.TotalMilliseconds),
            ("p99 at the source, ms", Parse(percentiles[0].Groups[1].Value)),
            ("p99 at the target, ms", Parse(percentiles[1].Groups[1].Value)),
            ("peak growth of the resident memory, MiB", peaks.Max(static line => Parse(line.Split(' ')[1]))),
        ];
    }

    public void Dispose()
    {
    }

    private static double Parse(string number) => double.Parse(number, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"p99 (\S+) ms")]
    private static partial Regex P99();
}
