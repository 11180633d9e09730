using System.Globalization;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Distance;

/// <summary>Compares the host, an application and etcd in alternating turns, with a delay between their servers.</summary>
internal static class DistanceCommand
{
    private static readonly string[] Phases = ["requests", "watch", "writes", "catch-up"];

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions(
            "distance", arguments, "directory", "sides", "phases", "turns", "round-trip", "size", "values", "bandwidth");
        var sides = options.Text("sides", "host,application,etcd").Split(',');
        var phases = options.Text("phases", string.Join(',', Phases)).Split(',');
        if (phases.Except(Phases).FirstOrDefault() is { } unknown)
        {
            throw new UsageException($"--phases {unknown}: use some of {string.Join(',', Phases)}");
        }

        var isText = options.Text("values", "random") switch
        {
            "random" => false,
            "text" => true,
            var other => throw new UsageException($"--values {other}: use random or text"),
        };
        var factories = sides.Select(FindFactory).ToList();
        var roundTrip = TimeSpan.FromMilliseconds(options.Number("round-trip", 80));
        var line = DelayLine.Start(roundTrip);
        List<(int Side, string Name, double Value)> figures = [];
        for (var turn = 0; turn < options.Number("turns", 3); turn++)
        {
            for (var side = 0; side < sides.Length; side++)
            {
                using var trial = new DistanceTrial(factories[side](options.Directory("distance")), roundTrip);
                foreach (var (name, value) in await RunTurnAsync(trial))
                {
                    figures.Add((side, name, value));
                    Console.Error.WriteLine(FormattableString.Invariant($"turn {turn + 1}, {sides[side]}: {name}: {value:0.00}"));
                }
            }
        }

        Print(sides, figures);
        return 0;

        async Task<List<(string, double)>> RunTurnAsync(DistanceTrial trial)
        {
            line.BytesPerSecond = double.PositiveInfinity;
            await trial.StartAsync();
            List<(string, double)> results = phases.Contains("requests") ? [.. await trial.MeasureRequestsAsync()] : [];
            if (phases.Contains("watch"))
            {
                results.Add(await trial.MeasureWatchAsync());
            }

            if (phases.Contains("writes") || phases.Contains("catch-up"))
            {
                results.Add(await trial.MeasureLargeWritesAsync(options.Bytes("size", 128 << 20), isText));
            }

            if (phases.Contains("catch-up"))
            {
                line.BytesPerSecond = options.Number("bandwidth", long.MaxValue) * 1e6 / 8;
                results.Add(await trial.MeasureCatchUpAsync());
            }

            return results;
        }
    }

    private static Func<string, DistantGroup> FindFactory(string side)
    {
        var (kind, executable) = side.Split('@', 2) is [var before, var after] ? (before, after) : (side, null);
        return kind switch
        {
            "host" => directory => new DistantRaftGroup(directory, executable ?? ProcessGroup.HostExecutable, "node"),
            "application" => directory =>
                new DistantRaftGroup(directory, executable ?? ProcessGroup.BenchmarkExecutable, "files-node"),
            "etcd" => directory => new DistantEtcdGroup(directory, executable ?? "etcd"),
            _ => throw new UsageException($"--sides {side}: use host, application or etcd, each with an optional @EXECUTABLE"),
        };
    }

    /// <summary>Prints each side's median, and its ratio to the last side, turn by turn.</summary>
    private static void Print(string[] sides, List<(int Side, string Name, double Value)> figures)
    {
        Console.WriteLine($"| median, and its ratio to {sides[^1]} | {string.Join(" | ", sides)} |");
        Console.WriteLine($"|---{string.Concat(sides.Select(static _ => "|---"))}|");
        foreach (var figure in figures.GroupBy(static figure => figure.Name))
        {
            var turns = figure.ToLookup(static one => one.Side, static one => one.Value);
            var last = turns[sides.Length - 1];
            var cells = turns.Select(side => string.Create(
                CultureInfo.InvariantCulture,
                $"{Comparison.Median(side):0.00}; {RatioEstimate.Of(side.Zip(last, static (a, b) => a / b))}"));
            Console.WriteLine($"| {figure.Key} | {string.Join(" | ", cells)} |");
        }
    }
}
