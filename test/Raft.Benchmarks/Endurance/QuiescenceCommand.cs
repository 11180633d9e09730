using System.Diagnostics;
using System.Globalization;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Endurance;

/// <summary>
/// Runs many idle groups in three processes, and measures their startup time, resource usage, wake latency, and failover time
/// after a process is killed.
/// </summary>
internal static class QuiescenceCommand
{
    private const int Servers = 3;
    private const int WokenPerServer = 30;
    private const double MiB = 1024 * 1024;

    /// <summary>
    /// The delay before measuring, after which the JIT compilation triggered by the elections has finished.
    /// </summary>
    private static readonly TimeSpan SettleDelay = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    public static async Task<int> RunAsync(string[] options)
    {
        var line = new CommandOptions("quiescence", options, "seconds", "groups", "journal", "directory", "hocon");
        foreach (var groups in line.Text("groups", "1,100,1000").Split(',').Select(Parse))
        {
            var hocon = $"raft.storage.provider = {line.Text("journal", "files")}\nbenchmark.groups = {groups}\n";
            using var processes = new NodeGroup(line.Directory("quiescence"), Servers, hocon + line.Text("hocon", string.Empty));
            await MeasureAsync(processes, (int)groups, TimeSpan.FromSeconds(line.Number("seconds", 30)));
        }

        return 0;
    }

    private static async Task MeasureAsync(NodeGroup processes, int groups, TimeSpan time)
    {
        Console.WriteLine($"\n{groups} group(s) in each of {Servers} processes");
        var clock = Stopwatch.StartNew();
        processes.StartAll();
        var leaderCounts = await AwaitLeadersAsync(processes, groups, every: TimeSpan.FromMilliseconds(500));
        Console.WriteLine(
            $"all have a leader {clock.Elapsed.TotalSeconds:0.0} s after the start: {string.Join('+', leaderCounts)}");
        await PrintResourceUsageAsync(processes, time);

        var woken = new List<double>();
        foreach (var node in processes.Running)
        {
            woken.AddRange(await NumbersAsync(node, $"wake {WokenPerServer}"));
        }

        if (woken.Count > 0)
        {
            Console.WriteLine(
                $"the first command to {woken.Count} quiescent group(s): median {Comparison.Median(woken):0.0} ms, maximum "
                + $"{woken.Max():0.0}");
        }

        var victim = leaderCounts.Index().MaxBy(static server => server.Item);
        clock.Restart();
        processes.Kill(victim.Index);
        await AwaitLeadersAsync(processes, groups, every: TimeSpan.FromMilliseconds(100));
        Console.WriteLine(
            $"kill -9 of the leader of {victim.Item} group(s): all have a leader after {clock.Elapsed.TotalSeconds:0.00} s");
        await PrintResourceUsageAsync(processes, time);
    }

    private static async Task<double[]> AwaitLeadersAsync(NodeGroup processes, int groups, TimeSpan every)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < WaitTimeout; await Task.Delay(every))
        {
            var leaderCounts = await Task.WhenAll(
                processes.Running.Select(static async node => (await NumbersAsync(node, "groups"))[0]));
            if (leaderCounts.Sum() == groups)
            {
                return leaderCounts;
            }
        }

        throw new TimeoutException($"some groups have no leader after {WaitTimeout}");
    }

    private static async Task PrintResourceUsageAsync(NodeGroup processes, TimeSpan time)
    {
        await Task.Delay(SettleDelay);
        var before = processes.Running.Select(static node => node.ProcessorTime).ToArray();
        var clock = Stopwatch.StartNew();
        await Task.Delay(time);
        var shares = processes.Running.Zip(before, (node, earlier) => (node.ProcessorTime - earlier) / clock.Elapsed * 100);
        Console.WriteLine($"  {string.Join(", ", shares.Select(static share => $"{share:0.00}"))} % of a core");
        foreach (var node in processes.Running)
        {
            // The heap is not measured: the pause of a forced garbage collection can wake every group.
            var quiescent = (await NumbersAsync(node, "groups"))[1];
            Console.WriteLine($"  {node.WorkingSet / MiB:0} MiB resident; {quiescent} groups quiescent");
        }
    }

    private static async Task<double[]> NumbersAsync(NodeProcess node, string request) =>
        Array.ConvertAll((await node.AskAsync(request, WaitTimeout)).Split(' ', StringSplitOptions.RemoveEmptyEntries), Parse);

    private static double Parse(string number) => double.Parse(number, CultureInfo.InvariantCulture);
}
