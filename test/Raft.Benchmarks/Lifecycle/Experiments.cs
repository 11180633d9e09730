using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>One experiment on one build. It may keep its servers from turn to turn.</summary>
internal interface IExperiment : IDisposable
{
    /// <summary>Runs one turn, and returns figures of which less is better.</summary>
    Task<(string Name, double Value)[]> RunAsync();
}

/// <summary>Creates an experiment for the build of the benchmarks in one directory, with its files in another.</summary>
internal delegate IExperiment ExperimentFactory(string name, string build, string directory, CommandOptions options);

/// <summary>Runs a command's experiments, each in alternating turns with other builds, and prints the figures.</summary>
internal static class Experiments
{
    public static string HostOf(string build) => Path.Combine(build, Path.GetFileName(ProcessGroup.HostExecutable));

    public static string BenchmarksOf(string build) => Path.Combine(build, Path.GetFileName(ProcessGroup.BenchmarkExecutable));

    public static async Task<int> RunAsync(
        string command, string[] arguments, string[] names, int defaultTurns, ExperimentFactory create)
    {
        var options = new CommandOptions(command, arguments, "only", "against", "turns", "directory", "size", "segments");
        string[] builds =
            [AppContext.BaseDirectory, .. options.Text("against", "").Split(',', StringSplitOptions.RemoveEmptyEntries)];
        var selected = options.Text("only", string.Join(',', names)).Split(',');
        if (selected.Except(names).FirstOrDefault() is { } unknown)
        {
            throw new UsageException($"--only {unknown}: use {string.Join(", ", names)}");
        }

        foreach (var name in selected)
        {
            var sides = new List<IExperiment>();
            try
            {
                sides.AddRange(builds.Select((build, side) =>
                    create(name, build, $"{options.Directory(command)}-{side}", options)));
                await CompareAsync(name, sides, options.Number("turns", defaultTurns));
            }
            finally
            {
                sides.ForEach(static side => side.Dispose());
            }
        }

        return 0;
    }

    private static async Task CompareAsync(string experiment, List<IExperiment> sides, long turns)
    {
        var results = sides.ConvertAll(static _ => new List<(string Name, double Value)>());
        for (var turn = 0; turn < turns; turn++)
        {
            foreach (var (side, figures) in sides.Zip(results))
            {
                var measured = await side.RunAsync();
                figures.AddRange(measured);
                var values = string.Join(' ', measured.Select(static one => $"{one.Value:0}"));
                await Console.Error.WriteLineAsync($"{experiment}, turn {turn + 1}, build {sides.IndexOf(side) + 1}: {values}");
            }
        }

        foreach (var name in results[0].Select(static figure => figure.Name).Distinct())
        {
            var values = results.ConvertAll(side => side.Where(one => one.Name == name).Select(static one => one.Value).ToList());
            var medians = values.Select(static side => $"{Comparison.Median(side):0} ({side.Min():0} to {side.Max():0})");
            var ratios = values.Skip(1).Where(static other => other.TrueForAll(static value => value > 0))
                .Select(other => $"; ratio {RatioEstimate.Of(values[0].Zip(other, static (a, b) => a / b))}");
            Console.WriteLine($"{experiment}, {name}: {string.Join(" against ", medians)}{string.Concat(ratios)}");
        }
    }
}
