using System.Globalization;
using Raft.Benchmarks.Floor;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>
/// Runs the same workloads on RaftAkka and on another implementation, and reports the medians over all rounds and their
/// ratio. Runs alternate (A B, B A) and each uses a fresh group, so only one implementation runs at a time and temporary
/// machine noise affects both.
/// </summary>
internal static class CompareCommand
{
    // On a busy machine, leadership may move away from the process that hosts the clients, so a run is retried.
    private const int Attempts = 3;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(60);

    public static async Task<int> RunAsync(string[] options)
    {
        var line = new CommandOptions(
            "compare",
            options,
            "workloads",
            "seconds",
            "warm-up",
            "rounds",
            "journal",
            "nodes",
            "directory",
            "output",
            "against",
            "clients",
            "hocon");
        var workloads = ComparedWorkload.Choose(line.Text("workloads", "usual"));
        var (seconds, warmUp, rounds, nodes) =
            ((int)line.Number("seconds", 5), (int)line.Number("warm-up", 10), (int)line.Number("rounds", 3), (int)line.Number(
                "nodes",
                3));
        var journal = line.Text("journal", "segments");
        var hocon = $"raft.storage.journal = {journal}\n{line.Text("hocon", "")}";
        var against = line.Text("against", "dotnext");
        var load = line.Text("clients", "calls") switch
        {
            "calls" => Side.ByCalls,
            "actors" => Side.ByActors,
            var other => throw new UsageException($"--clients {other}: use calls or actors"),
        };
        var peer = against switch
        {
            "dotnext" => Side.DotNext(nodes),
            "kommander" => Side.Kommander(nodes),
            _ => null,
        };
        Side[] sides = peer is not null
            ?
            [
                Side.Ours("ours", nodes, hocon) with { Load = load },
                .. load == Side.ByCalls ? [Side.Ours("by actors", nodes, hocon)] : Array.Empty<Side>(),
                peer,
            ]
            :
            [
                Side.Ours("ours", nodes, hocon) with { Load = load },
                Side.Ours("theirs", nodes, $"raft.storage.journal = {journal}", against) with { Load = load },
            ];
        var estimatedDuration = TimeSpan.FromSeconds(rounds * sides.Length * workloads.Length * (seconds + warmUp + 3));
        Console.WriteLine(
            $"{nodes} processes on loopback each, clients in the leader's process; ours with journal {journal} and default "
                + "timeouts, an fsync per commit on both sides");
        Console.WriteLine(
            $"{rounds} rounds of {seconds} s after {warmUp} s of warm-up: about {estimatedDuration.TotalMinutes:0} minutes, "
                + $"done about {DateTime.Now + estimatedDuration:HH:mm}");

        var comparison = new Comparison(journal, nodes, seconds, [.. sides.Select(static side => side.Name)]);
        var directory = line.Directory("compare");
        for (var round = 1; round <= rounds; round++)
        {
            foreach (var workload in workloads)
            {
                // The second of two runs is a few percent faster, even with the same build, so the order alternates between
                // rounds.
                foreach (var side in round % 2 == 0 ? sides.Reverse() : sides)
                {
                    var run = await RunAsync(side, workload, directory, warmUp, seconds, comparison);
                    for (var attempt = 1; attempt < Attempts && IsLeaderLost(run); attempt++)
                    {
                        Progress($"round {round} of {rounds}, {workload.Name}, {side.Name}: {run.Summary}; retrying");
                        run = await RunAsync(side, workload, directory, warmUp, seconds, comparison);
                    }

                    comparison.Runs.Add(run with { Round = round });
                    Progress($"round {round} of {rounds}, {workload.Name}, {side.Name}: {run.Summary}");
                }
            }
        }

        ComparisonTable.Write(comparison, workloads, Console.Out);
        var output = line.Results("compare");
        ComparisonFiles.Write(comparison, workloads, output);
        Console.WriteLine($"{output}.json and {output}.svg have the details");
        return 0;
    }

    private static async Task<Run> RunAsync(
        Side side, ComparedWorkload workload, string directory, int warmUp, int seconds, Comparison comparison)
    {
        try
        {
            using var group = side.NewGroup(directory);
            group.StartAll();
            var leader = await group.LeaderAsync();
            var load = $"{side.Load} {workload.Clients} {workload.Bytes} {workload.PercentReads} 0";
            await leader.AskAsync($"{load} {warmUp}", TimeSpan.FromSeconds(warmUp) + ResponseTimeout);
            var before = group.ProcessorTime;
            var result = WorkloadResult.Decode(
                await leader.AskAsync($"{load} {seconds}", TimeSpan.FromSeconds(seconds) + ResponseTimeout));
            var used = group.ProcessorTime - before;
            if (workload is { Key: "1" } && group is NodeGroup ours && side.Name == comparison.Ours)
            {
                comparison.Floors.Add(await MeasureFloorAsync(ours, leader, workload.Bytes));
            }

            return new Run(side.Name, workload.Key, result, null)
            {
                Microseconds = used.TotalMicroseconds / Math.Max(1, result.Operations),
            };
        }
        catch (Exception failure) when (failure is TimeoutException or InvalidOperationException)
        {
            // Record the failure as this run's result, and continue with the other runs.
            return new Run(side.Name, workload.Key, null, failure.Message);
        }
    }

    private static bool IsLeaderLost(Run run) => run.Result is not { } result || result.Failures > result.Operations / 100;

    /// <summary>
    /// Measures the lower bound of a single client's commit latency, in the same processes and immediately after that
    /// client's run.
    /// </summary>
    private static async Task<FloorResult> MeasureFloorAsync(NodeGroup group, NodeProcess leader, int bytes)
    {
        const int Seconds = 2;
        var follower = group.AddressOf((group.IndexOf(leader) + 1) % group.Count);
        var roundTrip = WorkloadResult.Decode(await leader.AskAsync($"round-trip {follower} {bytes} {Seconds}", ResponseTimeout));
        var append = WorkloadResult.Decode(await leader.AskAsync($"append {FileOf(leader)} {bytes} {Seconds}", ResponseTimeout));
        var ports = new List<string>();
        foreach (var node in group.Running.Where(node => node != leader))
        {
            ports.Add(await node.AskAsync($"follow {FileOf(node)} {bytes}", ResponseTimeout));
        }

        var quorum = WorkloadResult.Decode(
            await leader.AskAsync($"lead {FileOf(leader)} {bytes} {Seconds} {string.Join(' ', ports)}", ResponseTimeout));
        return new FloorResult(roundTrip.P50, append.P50, quorum.P50);

        string FileOf(NodeProcess node) => Path.Combine(group.DirectoryOf(group.IndexOf(node)), "floor");
    }

    private static void Progress(string text) =>
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{DateTime.Now:HH:mm:ss} {text}"));
}
