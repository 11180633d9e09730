using System.Diagnostics;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// Runs the same persistent actors alternately on three RaftAkka servers and on Akka.Persistence.Sql with PostgreSQL, or
/// on another build's servers.
/// </summary>
internal static class EntitiesCommand
{
    private const string Postgres = "PostgreSQL";

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions(
            "entities", arguments,
            "directory", "seconds", "warm-up", "rounds", "entities", "events", "beside", "hocon", "against", "payload");
        var seconds = options.Number("seconds", 1);
        var (maxEntities, events) = (options.Number("entities", 1000), options.Number("events", 100));
        var (directory, beside) = (options.Directory("entities"), options.Text("beside", "leader"));
        if (beside is not ("leader" or "follower"))
        {
            throw new UsageException($"--beside {beside}: use leader or follower");
        }

        var payload = options.Text("payload", "bytes") switch
        {
            "bytes" => string.Empty,
            "json" => $"{BenchmarkEntity.JsonSetting} = on",
            var other => throw new UsageException($"--payload {other}: use bytes or json"),
        };
        var (hocon, against) = ($"{payload}\n{options.Text("hocon", string.Empty)}", options.Text("against", Postgres));
        using var ours = new EntityProcesses(directory, hocon);
        using var postgres = against == Postgres ? new PostgresServer(Path.Combine(directory, "postgres")) : null;
        using var baseline = postgres is null
            ? new EntityProcesses($"{directory}-other", hocon, executable: against)
            : new EntityProcesses($"{directory}-sql", payload, postgres.ConnectionString);
        var leaders = new Dictionary<EntityProcesses, NodeProcess>();
        Journal[] sides =
        [
            await StartServersAsync(ours),
            postgres is null
                ? await StartServersAsync(baseline)
                : new(baseline.Start(0), () => baseline.ProcessorTime + postgres.ProcessorTime),
        ];
        foreach (var side in sides)
        {
            await side.WriteAsync("warm", 64, int.MaxValue, options.Number("warm-up", 25));
            await side.WriteAsync("history", maxEntities, events, 600);
            await side.RecoverAsync(maxEntities, events);
        }

        var rounds = options.Number("rounds", 9);
        var size = payload.Length == 0 ? "of 256 B" : "in JSON";
        Console.WriteLine($"Events {size}; our entities run in the {beside}'s process. Medians of {rounds} rounds.\n");
        Console.WriteLine($"| | ours | {Path.GetFileName(against)} | ours : theirs |\n|---|---|---|---|");
        foreach (var count in new[] { 1, 64, maxEntities }.Distinct())
        {
            var pairs = await AlternateAsync((side, round) => side.WriteAsync($"w{count}-{round}", count, int.MaxValue, seconds));
            Print($"{count} writing: events/s", pairs, static run => run.Result.OperationsPerSecond, "N0");
            Print("p50, ms", pairs, static run => run.Result.P50, "N2");
            Print("p99, ms", pairs, static run => run.Result.P99, "N2");
            Print("CPU time per event, us", pairs, static run => run.Processor.TotalMicroseconds / run.Result.Operations, "N0");
        }

        var recoveries = await AlternateAsync((side, _) => side.RecoverAsync(maxEntities, events));
        Print(
            $"recovery of {maxEntities} with {events} events: events/s", recoveries,
            time => maxEntities * events / time.TotalSeconds, "N0");
        foreach (var (servers, leader) in leaders)
        {
            if (await servers.LeaderAsync() != leader)
            {
                Console.WriteLine("\nThe leader changed during the benchmark: run it again.");
                return 1;
            }
        }

        return 0;

        async Task<Journal> StartServersAsync(EntityProcesses servers)
        {
            servers.StartAll();
            var leader = leaders[servers] = await servers.LeaderAsync();
            return new(servers.Running.First(node => (node == leader) == (beside == "leader")), () => servers.ProcessorTime);
        }

        // Alternate which journal is measured first in each round, so that the order favors neither.
        async Task<List<T[]>> AlternateAsync<T>(Func<Journal, int, Task<T>> measure)
        {
            var pairs = new List<T[]>();
            for (var round = 0; round < rounds; round++)
            {
                var (pair, first) = (new T[2], round % 2);
                pair[first] = await measure(sides[first], round);
                pair[1 - first] = await measure(sides[1 - first], round);
                pairs.Add(pair);
            }

            return pairs;
        }
    }

    private static void Print<T>(string name, List<T[]> pairs, Func<T, double> metric, string format)
    {
        var ratio = RatioEstimate.Of(pairs.Select(pair => metric(pair[0]) / metric(pair[1])));
        Console.WriteLine($"| {name} | {Of(0)} | {Of(1)} | {ratio} |");

        string Of(int side) => Comparison.Median(pairs.Select(pair => metric(pair[side]))).ToString(format, null);
    }

    /// <summary>
    /// One of the compared journals: the process that hosts its entities, and the total CPU time of its processes.
    /// </summary>
    private sealed class Journal(NodeProcess node, Func<TimeSpan> processorTime)
    {
        public async Task<(WorkloadResult Result, TimeSpan Processor)> WriteAsync(
            string prefix, long entities, long events, long seconds)
        {
            await node.AskAsync($"start {prefix} {entities}");
            var before = processorTime();
            var result = WorkloadResult.Decode(await node.AskAsync($"write {events} {seconds}"));
            var processor = processorTime() - before;
            await node.AskAsync("stop");
            return (result, processor);
        }

        public async Task<TimeSpan> RecoverAsync(long entities, long events)
        {
            var clock = Stopwatch.StartNew();
            var recovered = await node.AskAsync($"start history {entities}");
            clock.Stop();
            await node.AskAsync("stop");
            return recovered == $"{entities * events}"
                ? clock.Elapsed
                : throw new InvalidOperationException($"{recovered} events were recovered instead of {entities * events}");
        }
    }
}
