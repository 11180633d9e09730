using System.Diagnostics;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Partitioned;

/// <summary>
/// Compares RaftAkka's partitioned groups with Kommander's partitions and with one ordinary group, and measures failover
/// after a kill (docs/reference/performance.md).
/// </summary>
internal sealed class PartitionsCommand(CommandOptions commandLine)
{
    private const int Servers = 3;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);

    private readonly string _directory = commandLine.Directory("partitions");
    private readonly string _hocon = commandLine.Text("hocon", string.Empty);
    private readonly long _rounds = commandLine.Number("rounds", 1);
    private readonly long _seconds = commandLine.Number("seconds", 6);
    private readonly long _warmUp = commandLine.Number("warm-up", 12);
    private readonly long _clients = commandLine.Number("clients", 64) is var clients && clients % 8 == 0
        ? clients
        : throw new UsageException($"--clients {clients}: use a multiple of 8");

    public static async Task<int> RunAsync(string[] options)
    {
        var commandLine = new CommandOptions(
            "partitions", options, "only", "clients", "seconds", "warm-up", "rounds", "hocon", "directory");
        var command = new PartitionsCommand(commandLine);
        foreach (var part in commandLine.Text("only", "kommander,fast-disk,slow-disk,kill").Split(','))
        {
            using var disk = part == "slow-disk" ? new SlowSync() : null;
            await (part switch
            {
                "kommander" => command.AgainstKommanderAsync(),
                "fast-disk" or "slow-disk" => command.AgainstOneGroupAsync(disk),
                "kill" => command.KillAsync(),
                _ => throw new UsageException($"--only {part}: use kommander, fast-disk, slow-disk or kill"),
            });
        }

        return 0;
    }

    /// <summary>Waits until each partition has one leader, and returns the partitions that each running server leads.</summary>
    private static async Task<string[][]> LeadersAsync(ProcessGroup group, int partitions, bool mustBeBalanced = false)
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

    private static string Counts(string[][] led) => string.Join('+', led.Select(static ids => ids.Length));

    private async Task AgainstKommanderAsync()
    {
        foreach (var partitions in (int[])[1, 8])
        {
            await CompareAsync(
                $"Partitions: {partitions}",
                [ClientPlacement.AtLeaders],
                new("ours", partitions, () => new PartitionProcesses(_directory, Servers, partitions, _hocon)),
                new("Kommander", partitions, () => new KommanderGroup(_directory, Servers, partitions)),
                new("Kommander, coalescing", partitions, () => new KommanderGroup(_directory, Servers, partitions, true)));
        }
    }

    private async Task AgainstOneGroupAsync(SlowSync? disk)
    {
        var runs = await CompareAsync(
            disk is null ? "Disk at full speed" : $"{SlowSync.Milliseconds} ms per fsync",
            [ClientPlacement.AtLeaders, ClientPlacement.Anywhere],
            new("8 partitions", 8, () => new PartitionProcesses(_directory, Servers, 8, _hocon, disk)),
            new("one group", 1, () => new PartitionProcesses(_directory, Servers, 0, _hocon, disk)));
        if (disk is not null && runs.Exists(static run => run.Median < SlowSync.Milliseconds))
        {
            throw new InvalidOperationException("commands were faster than an fsync, so the preloaded library had no effect");
        }
    }

    private async Task<List<Measurement>> CompareAsync(string title, ClientPlacement[] placements, params Contender[] sides)
    {
        Console.WriteLine($"\n{title}; {Servers} processes, {_clients} clients, {PartitionClients.Bytes} B, {_seconds} s each");
        Console.WriteLine($"{"side",-23}{"clients",-11}{"leaders",-8}{"ops/s",8}{"cpu us",8}{"p50 ms",8}{"failed",8}");
        var runs = new List<Measurement>();
        for (var round = 0; round < _rounds; round++)
        {
            foreach (var side in round % 2 == 0 ? sides : Enumerable.Reverse(sides))
            {
                using var group = side.Create();
                group.StartAll();
                await LeadersAsync(group, side.Partitions, mustBeBalanced: group is PartitionProcesses);
                foreach (var placement in placements)
                {
                    await MeasureAsync(group, side, placement, placement == placements[0] ? _warmUp : (_warmUp + 1) / 2);
                    var run = await MeasureAsync(group, side, placement, _seconds);
                    runs.Add(run);
                    Console.WriteLine(
                        $"{side.Name,-23}{placement,-11}{run.Leaders,-8}{run.PerSecond,8:0}{run.Microseconds,8:0}"
                        + $"{run.Median,8:0.0}{run.Failures,8}");
                }
            }
        }

        foreach (var otherRuns in runs.Where(run => run.Side != sides[0]).GroupBy(static run => (run.Side.Name, run.Placement)))
        {
            var baselineRuns = runs.FindAll(run => run.Side == sides[0] && run.Placement == otherRuns.Key.Placement);
            var throughput = Comparison.Median(
                baselineRuns.Zip(otherRuns, static (baselineRun, otherRun) => baselineRun.PerSecond / otherRun.PerSecond));
            var time = Comparison.Median(
                baselineRuns.Zip(otherRuns, static (baselineRun, otherRun) => baselineRun.Microseconds / otherRun.Microseconds));
            Console.WriteLine(
                $"{sides[0].Name} / {otherRuns.Key.Name}, {otherRuns.Key.Placement}: "
                    + $"{throughput:0.00} in ops/s, {time:0.00} in cpu us");
        }

        return runs;
    }

    private async Task<Measurement> MeasureAsync(ProcessGroup group, Contender side, ClientPlacement placement, long seconds)
    {
        var led = await LeadersAsync(group, side.Partitions);
        var before = group.ProcessorTime;
        var responses = await Task.WhenAll(
            group.Running.Select((node, index) => node.AskAsync(
                placement == ClientPlacement.Anywhere
                    ? $"write {seconds} {(_clients + index) / Servers} {PartitionClients.AnyPartition}"
                    : $"write {seconds} {_clients / side.Partitions} {string.Join(' ', led[index])}".TrimEnd())));
        var cpuTime = group.ProcessorTime - before;
        var results = responses.SelectMany(static response => response.Split('|', StringSplitOptions.RemoveEmptyEntries))
            .Select(WorkloadResult.Decode).ToList();
        return new Measurement(
            side,
            placement,
            Counts(led),
            results.Sum(static result => result.OperationsPerSecond),
            cpuTime.TotalMicroseconds / results.Sum(static result => result.Operations),
            Comparison.Median(results.Select(static result => result.P50)),
            results.Sum(static result => result.Failures));
    }

    private async Task KillAsync()
    {
        const int Count = 16;
        using var group = new PartitionProcesses(_directory, servers: 5, Count, _hocon);
        Console.WriteLine(
            $"\nkill -9 of the server with the most leaders; {Count} quiescent partitions, {group.Count} processes");
        group.StartAll();
        var led = await LeadersAsync(group, Count, mustBeBalanced: true);
        for (var round = 0; round < _rounds; round++)
        {
            var victim = led.Index().MaxBy(static server => server.Item.Length).Index;
            var clock = Stopwatch.StartNew();
            group.Kill(victim);
            var ledAfterKill = await LeadersAsync(group, Count);
            Console.WriteLine(
                $"{Counts(led)}: failover completed {clock.Elapsed.TotalSeconds:0.00} s after n{victim + 1} was killed");
            clock.Restart();
            group.Start(victim);
            led = await LeadersAsync(group, Count, mustBeBalanced: true);
            Console.WriteLine(
                $"{Counts(ledAfterKill)}: rebalanced to {Counts(led)} "
                    + $"{clock.Elapsed.TotalSeconds:0.0} s after the server restarted");
        }
    }

    private enum ClientPlacement
    {
        /// <summary>Each client writes to one partition, and runs in the process of that partition's leader.</summary>
        AtLeaders,

        /// <summary>The clients are spread over the processes, and write to any key.</summary>
        Anywhere,
    }

    private sealed record Contender(string Name, int Partitions, Func<ProcessGroup> Create);

    private sealed record Measurement(
        Contender Side, ClientPlacement Placement, string Leaders, double PerSecond, double Microseconds, double Median,
        long Failures);
}
