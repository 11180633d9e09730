using System.Diagnostics;
using System.Globalization;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Load;

/// <summary>
/// Measures the overhead of a metrics listener. The same three processes attach a listener in every other interval, so drift
/// in the machine's speed affects both measurements equally.
/// </summary>
internal static class MetricsCommand
{
    private const int Servers = 3;
    private const int Bytes = 256;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(12);

    /// <summary>
    /// The time allowed for the metrics listener to attach or detach, and for the resulting JIT compilation to finish.
    /// </summary>
    private static readonly TimeSpan SettlingTime = AlternatingMetricsListener.Interval / 8;

    public static async Task<int> RunAsync(string[] options)
    {
        var commandLine = new CommandOptions("metrics", options, "turns", "directory");
        var turns = commandLine.Number("turns", 40);
        if (turns < 4)
        {
            throw new UsageException(
                $"--turns {turns}: use 4 or more, so that a turn with a listener lies between two turns without one");
        }

        Console.WriteLine(
            $"{Servers} processes on loopback, clients in the leader's process, {turns} turns of "
                + $"{AlternatingMetricsListener.Interval.TotalSeconds} s, every other one with a listener as in Raft.Host");
        foreach (var clients in (int[])[1, 64, 1024])
        {
            var rates = await MeasureAsync(commandLine.Directory("metrics"), clients, turns);

            // Compare each interval that has a listener with the mean of the two adjacent intervals.
            var ratios = Enumerable.Range(1, rates.Count - 2)
                .Where(turn => rates[turn].HasListener)
                .Select(turn => 2 * rates[turn].PerSecond / (rates[turn - 1].PerSecond + rates[turn + 1].PerSecond));
            double Median(bool hasListener) => Comparison.Median(
                rates.Where(rate => rate.HasListener == hasListener).Select(static rate => rate.PerSecond));
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{clients,4} outstanding: {Median(true):0}/s with a listener, {Median(false):0}/s without; ratio to adjacent "
                    + $"turns {Comparison.Median(ratios):0.000}"));
        }

        return 0;
    }

    private static async Task<List<Rate>> MeasureAsync(string directory, int clients, long turns)
    {
        using var group = new NodeGroup(
            directory, Servers, "raft.storage.journal = segments\nbenchmark.listened-in-turn = on");
        group.StartAll();
        var leader = await group.LeaderAsync();

        // Poll a follower, because the leader's process handles no other command while it runs the clients.
        var follower = group.Running.First(node => node != leader);
        var seconds = (WarmUp + ((turns + 2) * AlternatingMetricsListener.Interval)).TotalSeconds;
        var load = leader.AskAsync(string.Create(CultureInfo.InvariantCulture, $"run {clients} {Bytes} {seconds:0}"));
        await Task.Delay(WarmUp);
        var rates = new List<Rate>();
        for (var turn = 0; turn < turns; turn++)
        {
            var hasListener = await AlternatingMetricsListener.NextIntervalAsync();
            await Task.Delay(SettlingTime);
            var (from, since) = ((await follower.StatusAsync()).CommitIndex, Stopwatch.GetTimestamp());
            await Task.Delay(AlternatingMetricsListener.Interval - (2 * SettlingTime));
            var to = (await follower.StatusAsync()).CommitIndex;
            rates.Add(new Rate(hasListener, (to - from) / Stopwatch.GetElapsedTime(since).TotalSeconds));
        }

        await load;
        return rates;
    }

    /// <summary>The commit rate during one interval.</summary>
    private readonly record struct Rate(bool HasListener, double PerSecond);
}
