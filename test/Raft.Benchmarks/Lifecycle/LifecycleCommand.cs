using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>One experiment on one build. It may keep its servers from turn to turn.</summary>
internal interface IExperiment : IDisposable
{
    /// <summary>Runs one turn, and returns figures of which less is better.</summary>
    Task<(string Name, double Value)[]> RunAsync();
}

/// <summary>Measures pauses, starts and memory with default settings, in alternating turns with another build.</summary>
internal static class LifecycleCommand
{
    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("lifecycle", arguments, "only", "against", "turns", "directory");
        string[] builds =
            [AppContext.BaseDirectory, .. options.Text("against", "").Split(',', StringSplitOptions.RemoveEmptyEntries)];
        foreach (var name in options.Text("only", "kill,stop,client,entities,partitions,memory,growth").Split(','))
        {
            var sides = builds.Select((build, side) => Create(name, build, $"{options.Directory("lifecycle")}-{side}")).ToList();
            try
            {
                await CompareAsync(name, sides, options.Number("turns", 20));
            }
            finally
            {
                sides.ForEach(static side => side.Dispose());
            }
        }

        return 0;
    }

    private static IExperiment Create(string name, string build, string directory)
    {
        var host = Path.Combine(build, Path.GetFileName(ProcessGroup.HostExecutable));
        var node = Path.Combine(build, Path.GetFileName(Environment.ProcessPath!));
        return name switch
        {
            "kill" or "stop" => new HostFailover(new HttpHosts(directory, host), isGraceful: name == "stop"),
            "client" or "entities" or "partitions" => new NodeFailover(name, directory, node),
            "memory" or "growth" => new HostMemory(directory, host, isLarge: name == "growth"),
            _ => throw new UsageException($"--only {name}: use kill, stop, client, entities, partitions, memory or growth"),
        };
    }

    private static async Task CompareAsync(string experiment, List<IExperiment> sides, long turns)
    {
        var results = sides.ConvertAll(static _ => new List<(string Name, double Value)>());
        for (var turn = 0; turn < turns; turn++)
        {
            foreach (var (side, figures) in sides.Zip(results))
            {
                figures.AddRange(await side.RunAsync());
            }
        }

        foreach (var name in results[0].Select(static figure => figure.Name).Distinct())
        {
            var values = results.ConvertAll(side => side.Where(one => one.Name == name).Select(static one => one.Value).ToList());
            var medians = values.Select(static side => $"{Comparison.Median(side):0} ({side.Min():0} to {side.Max():0})");
            var ratios = values.Skip(1).Select(other =>
                $"; ratio {RatioEstimate.Of(values[0].Zip(other, static (a, b) => a / b))}");
            Console.WriteLine($"{experiment}, {name}: {string.Join(" against ", medians)}{string.Concat(ratios)}");
        }
    }
}
