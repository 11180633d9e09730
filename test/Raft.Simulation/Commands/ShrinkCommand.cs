using System.Globalization;
using Raft.Simulation.Seeds;
using Raft.Simulation.Shrinking;

namespace Raft.Simulation.Commands;

/// <summary>Shrinks a failing seed and prints the smallest failing case.</summary>
internal static class ShrinkCommand
{
    public static int Run(string[] args)
    {
        var arguments = new Arguments(args, [.. CaseArguments.Names, "--runs"]);
        var seed = arguments.Seed(0);

        var shrinker = new Shrinker(seed, CaseArguments.Parse(seed, arguments), (int)(arguments.Number("--runs") ?? 1500))
        {
            Shrunk = ShowProgress,
        };
        if (shrinker.Shrink() is not { } smallest)
        {
            Console.WriteLine($"seed {seed} violates no invariant");
            return 0;
        }

        if (!Console.IsErrorRedirected)
        {
            Console.Error.WriteLine();
        }

        Console.WriteLine($"after {shrinker.Runs} runs, with {Size(smallest)}:");
        Console.WriteLine(smallest.Schedule);
        foreach (var violation in smallest.Result.Violations)
        {
            Console.WriteLine($"VIOLATION {violation}");
        }

        Console.WriteLine(CaseArguments.FormatCommandLine("replay", seed, smallest.Options));
        return 1;
    }

    private static void ShowProgress(FailingCase found)
    {
        if (!Console.IsErrorRedirected)
        {
            Console.Error.Write($"\r{Size(found),-70}");
        }
    }

    private static string Size(FailingCase found)
    {
        var load = found.Options.SwarmOf(found.Seed).Load;
        var end = found.Options.Until ?? found.Options.Duration;
        var clients = found.Options.Kind == SimulationKind.Product ? null : $"{load.Clients} clients on {load.Keys} keys, ";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{found.Schedule.Faults.Count} faults, {clients}{end.TotalSeconds:0.###} s");
    }
}
