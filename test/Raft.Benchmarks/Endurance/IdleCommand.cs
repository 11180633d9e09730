using System.Diagnostics;
using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Endurance;

/// <summary>
/// Runs idle groups in three processes, and measures their startup time, resource usage, and failover time after a process
/// is killed.
/// </summary>
internal static class IdleCommand
{
    private const int Servers = 3;
    private const double MiB = 1024 * 1024;

    /// <summary>
    /// The delay before measuring, after which the JIT compilation triggered by the elections has finished.
    /// </summary>
    private static readonly TimeSpan SettleDelay = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    public static async Task<int> RunAsync(string[] options)
    {
        var line = new CommandOptions("idle", options, "seconds", "groups", "journal", "directory", "hocon");
        foreach (var groups in line.Text("groups", "30").Split(',').Select(Parse))
        {
            var hocon = $"raft.storage.provider = {line.Text("journal", "files")}\nbenchmark.groups = {groups}\n";
            using var processes = new NodeGroup(line.Directory("idle"), Servers, hocon + line.Text("hocon", string.Empty));
            await MeasureAsync(processes, groups, TimeSpan.FromSeconds(line.Number("seconds", 30)));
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

        var victim = leaderCounts.Index().MaxBy(static server => server.Item);
        clock.Restart();
        processes.Kill(victim.Index);
        await AwaitLeadersAsync(processes, groups, every: TimeSpan.FromMilliseconds(100));
        Console.WriteLine(
            $"kill -9 of the leader of {victim.Item} group(s): all have a leader after {clock.Elapsed.TotalSeconds:0.00} s");
        await PrintResourceUsageAsync(processes, time);
    }

    private static async Task<int[]> AwaitLeadersAsync(NodeGroup processes, int groups, TimeSpan every)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < WaitTimeout; await Task.Delay(every))
        {
            var leaderCounts = await Task.WhenAll(
                processes.Running.Select(static async node => Parse(await node.AskAsync("led-groups", WaitTimeout))));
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
        Console.WriteLine(
            $"  {string.Join(", ", processes.Running.Select(static node => $"{node.WorkingSet / MiB:0}"))} MiB resident");
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);
}
