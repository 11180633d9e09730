using System.Diagnostics;
using System.Globalization;
using Raft.Simulation.Seeds;

namespace Raft.Simulation.Commands;

/// <summary>Prints the trace hashes of simulation seeds, or compares them with the recorded hashes.</summary>
/// <remarks>
/// A seed's hash covers every step of its run, so matching hashes show that a refactoring has not changed behaviour.
/// <c>docs/internals/simulation.md</c> explains when the recorded hashes may change, and how to regenerate them.
/// </remarks>
internal static class HashesCommand
{
    // A product seed costs as much as twenty of the others.
    private static readonly (SimulationKind Kind, int Count)[] Counts =
    [
        (SimulationKind.Consensus, 200), (SimulationKind.Durable, 40), (SimulationKind.Product, 24), (SimulationKind.Storage, 20),
    ];

    /// <summary>The path of the recorded hashes. The file has one line per seed, in this command's output format.</summary>
    public static string RecordFile => Path.Combine(AppContext.BaseDirectory, "Traces", "hashes.txt");

    /// <summary>The seeds whose hashes are recorded.</summary>
    public static IEnumerable<TracedSeed> RecordedSeeds => Counts.SelectMany(
        static kind => SeedThreads.From(1).Take(kind.Count).Select(seed => new TracedSeed(kind.Kind, seed)));

    /// <summary>Runs the command.</summary>
    /// <returns>0, or 1 if a seed fails, or its hash differs from its recorded hash.</returns>
    public static int Run(string[] args)
    {
        var arguments = new Arguments(args, "--check!", "--kind", "--seeds", "--parallel");
        var parallel = arguments.Number("--parallel") ?? Environment.ProcessorCount;
        if (arguments.Values.Count > 0)
        {
            throw new UsageException("hashes takes no seeds: it runs the recorded ones");
        }

        if (parallel is < 1 or > 1000)
        {
            throw new UsageException($"invalid value '{parallel}' for --parallel; use 1 to 1000 threads");
        }

        var kind = CaseArguments.KindOf(arguments);
        var last = (ulong)(arguments.Number("--seeds") ?? long.MaxValue);
        var seeds = RecordedSeeds.Where(seed => (kind is null || seed.Kind == kind) && seed.Number <= last).ToList();
        return arguments.Has("--check") ? Check(seeds, (int)parallel) : Print(seeds, (int)parallel);
    }

    /// <summary>Reads the recorded hashes.</summary>
    /// <exception cref="FormatException">A line is malformed or repeats a seed; the message quotes the line.</exception>
    public static Dictionary<TracedSeed, ulong> ReadRecord(string file)
    {
        var recorded = new Dictionary<TracedSeed, ulong>();
        foreach (var line in File.ReadLines(file))
        {
            var parts = line.Split(' ');
            if (parts.Length != 3
                || !Enum.TryParse<SimulationKind>(parts[0], ignoreCase: true, out var kind)
                || !ulong.TryParse(parts[1], CultureInfo.InvariantCulture, out var seed)
                || !ulong.TryParse(parts[2], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var hash)
                || !recorded.TryAdd(new TracedSeed(kind, seed), hash))
            {
                throw new FormatException(
                    $"'{line}' in {file} is malformed or repeats a seed; regenerate the file (docs/internals/simulation.md)");
            }
        }

        return recorded;
    }

    /// <summary>Reruns seeds and compares their hashes.</summary>
    /// <returns>One line for each seed whose hash differs from the recorded one, in the order of the seeds.</returns>
    public static IReadOnlyList<string> Differences(
        IReadOnlyList<TracedSeed> seeds, IReadOnlyDictionary<TracedSeed, ulong> recorded, int parallel) =>
    [
        .. seeds.Zip(RunAll(seeds, parallel), (seed, result) => (seed, result.Hash, Recorded: recorded.GetValueOrDefault(seed)))
            .Where(static run => run.Hash != run.Recorded)
            .Select(static run => $"{run.seed}: {run.Hash:x16}, recorded {run.Recorded:x16}"),
    ];

    private static SimulationResult[] RunAll(IReadOnlyList<TracedSeed> seeds, int parallel)
    {
        var results = new SimulationResult[seeds.Count];
        SeedThreads.Run(parallel, SeedThreads.From(0).Take(seeds.Count), position =>
        {
            var (kind, number) = seeds[(int)position];
            results[position] = RunCommand.RunOne(number, new SimulationOptions { Kind = kind });
        });
        return results;
    }

    private static int Print(List<TracedSeed> seeds, int parallel)
    {
        foreach (var (seed, result) in seeds.Zip(RunAll(seeds, parallel)))
        {
            // Once a failing run is recorded, its hash would match, and --check would pass.
            if (result.Violations is [var violation, ..])
            {
                Console.Error.WriteLine($"{seed} fails, so fix that before you record it: {violation}");
                return 1;
            }

            Console.WriteLine($"{seed} {result.Hash:x16}");
        }

        return 0;
    }

    private static int Check(List<TracedSeed> seeds, int parallel)
    {
        var clock = Stopwatch.StartNew();
        var differences = Differences(seeds, ReadRecord(RecordFile), parallel);
        foreach (var difference in differences)
        {
            Console.WriteLine(difference);
        }

        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{seeds.Count} seeds, {differences.Count} differ from the recorded hashes, {clock.Elapsed.TotalSeconds:0} s"));
        return differences.Count > 0 ? 1 : 0;
    }
}

/// <summary>A seed of one kind, whose trace has a recorded hash.</summary>
internal readonly record struct TracedSeed(SimulationKind Kind, ulong Number)
{
    public override string ToString() => $"{Kind.ToString().ToLowerInvariant()} {Number}";
}
