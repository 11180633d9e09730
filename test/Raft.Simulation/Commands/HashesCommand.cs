using System.Collections.Concurrent;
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
    /// <summary>The path of the recorded hashes. The file has one line per seed, in this command's output format.</summary>
    public static string RecordFile => Path.Combine(AppContext.BaseDirectory, "Traces", "hashes.txt");

    /// <summary>Runs the command.</summary>
    /// <returns>0, or 1 if a seed fails, or its hash differs from its recorded hash.</returns>
    public static int Run(string[] args)
    {
        var arguments = new Arguments(args, "--check!", "--parallel");
        if (arguments.Has("--check"))
        {
            var parallel = arguments.Number("--parallel") ?? Environment.ProcessorCount;
            if (arguments.Values.Count > 0)
            {
                throw new UsageException("hashes --check takes no seeds: it runs the recorded ones");
            }

            return parallel is >= 1 and <= 1000
                ? Check((int)parallel)
                : throw new UsageException($"invalid value '{parallel}' for --parallel; use 1 to 1000 threads");
        }

        if (arguments.Values.Count != 2)
        {
            throw new UsageException("hashes needs a first seed and a number of seeds, or --check");
        }

        return Print(arguments.Seed(0), arguments.Seed(1));
    }

    /// <summary>Reads the recorded hashes.</summary>
    /// <returns>The recorded hashes, by seed.</returns>
    /// <exception cref="FormatException">A line is malformed or repeats a seed; the message quotes the line.</exception>
    public static SortedDictionary<ulong, ulong> ReadRecord(string file)
    {
        var recorded = new SortedDictionary<ulong, ulong>();
        foreach (var line in File.ReadLines(file))
        {
            var parts = line.Split(' ');
            if (parts.Length != 2
                || !ulong.TryParse(parts[0], CultureInfo.InvariantCulture, out var seed)
                || !ulong.TryParse(parts[1], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var hash)
                || !recorded.TryAdd(seed, hash))
            {
                throw new FormatException(
                    $"'{line}' in {file} is malformed or repeats a seed; regenerate the file (docs/internals/simulation.md)");
            }
        }

        return recorded;
    }

    /// <summary>Reruns recorded seeds and compares their hashes.</summary>
    /// <returns>One line for each seed whose hash differs from the recorded one, in seed order.</returns>
    public static IReadOnlyList<string> Differences(IEnumerable<KeyValuePair<ulong, ulong>> recorded, int parallel)
    {
        var cases = recorded.ToArray();
        var found = new ConcurrentDictionary<ulong, ulong>();
        SeedThreads.Run(parallel, cases.Select(static seed => seed.Key), seed => found[seed] = Seeds.Simulation.Run(seed).Hash);
        return [.. cases
            .Where(seed => found[seed.Key] != seed.Value)
            .Select(seed => $"seed {seed.Key}: {found[seed.Key]:x16}, recorded {seed.Value:x16}")];
    }

    private static int Print(ulong first, ulong count)
    {
        for (var i = 0UL; i < count; i++)
        {
            // Once a failing run is recorded, its hash would match, and --check would pass.
            var result = Seeds.Simulation.Run(first + i);
            if (result.Violations is [var violation, ..])
            {
                Console.Error.WriteLine($"seed {result.Seed} fails, so fix that before you record it: {violation}");
                return 1;
            }

            Console.WriteLine($"{result.Seed} {result.Hash:x16}");
        }

        return 0;
    }

    private static int Check(int parallel)
    {
        var recorded = ReadRecord(RecordFile);
        var clock = Stopwatch.StartNew();
        var differences = Differences(recorded, parallel);
        foreach (var difference in differences)
        {
            Console.WriteLine(difference);
        }

        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{recorded.Count} seeds, {differences.Count} differ from the recorded hashes, {clock.Elapsed.TotalSeconds:0} s"));
        return differences.Count > 0 ? 1 : 0;
    }
}
