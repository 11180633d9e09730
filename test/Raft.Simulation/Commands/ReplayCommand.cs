namespace Raft.Simulation.Commands;

/// <summary>Replays a single seed.</summary>
internal static class ReplayCommand
{
    /// <summary>Prints a seed's trace, invariant violations and trace hash.</summary>
    public static int Run(string[] args)
    {
        var arguments = new Arguments(args, CaseArguments.Names);
        var seed = arguments.Seed(0);
        var result = Seeds.Simulation.Run(seed, CaseArguments.Parse(seed, arguments) with { KeepsText = true });
        Console.Write(result.Text);
        foreach (var violation in result.Violations)
        {
            Console.WriteLine($"VIOLATION {violation}");
        }

        Console.WriteLine($"seed {result.Seed}, trace hash {result.Hash:x16}, {result.Violations.Count} violations");
        return result.Violations.Count > 0 ? 1 : 0;
    }
}
