using System.Globalization;
using Raft.Simulation.Faults;
using Raft.Simulation.Seeds;

namespace Raft.Simulation.Commands;

/// <summary>
/// Parses and formats the command line of a test case: a seed, and the subset of its faults and load to run.
/// </summary>
internal static class CaseArguments
{
    private const string Program = "dotnet run -c Release --project test/Raft.Simulation --";

    public static string[] Names { get; } = ["--kind", "--faults", "--clients", "--keys", "--until", "--seconds", "--luck"];

    /// <summary>Parses the simulation options for a seed.</summary>
    public static SimulationOptions Parse(ulong seed, Arguments arguments)
    {
        var options = new SimulationOptions
        {
            Kind = KindOf(arguments) ?? SimulationKind.Product,
            Until = arguments.Seconds("--until"),
            Variant = (int)(arguments.Number("--luck") ?? 0),
        };
        options = options with
        {
            Duration = arguments.Seconds("--seconds") ?? options.Duration,
            Clients = (int?)arguments.Number("--clients"),
            Keys = (int?)arguments.Number("--keys"),
        };
        return arguments.Text("--faults") is { } faults
            ? options with { Schedule = SelectFaults(options.ScheduleOf(seed), faults) }
            : options;
    }

    public static SimulationKind? KindOf(Arguments arguments) => arguments.Text("--kind") switch
    {
        null => null,
        var name when Enum.TryParse<SimulationKind>(name, ignoreCase: true, out var kind) && Enum.IsDefined(kind) => kind,
        var name => throw new UsageException($"there is no kind '{name}'; use product, consensus, durable or storage"),
    };

    /// <summary>Formats the command line that reproduces a case.</summary>
    public static string FormatCommandLine(string command, ulong seed, SimulationOptions options)
    {
        var defaults = new SimulationOptions();
        var line = $"{Program} {command} {seed} --kind {options.Kind.ToString().ToLowerInvariant()}";
        if (options.Schedule is { } schedule)
        {
            var numbers = string.Join(',', schedule.Faults.Select(static fault => fault.Number));
            line += $" --faults {(numbers.Length == 0 ? "none" : numbers)}";
        }

        line += options.Clients is { } clients ? $" --clients {clients}" : string.Empty;
        line += options.Keys is { } keys ? $" --keys {keys}" : string.Empty;
        line += options.Until is { } until
            ? string.Create(CultureInfo.InvariantCulture, $" --until {until.TotalSeconds:0.######}")
            : string.Empty;
        line += options.Duration != defaults.Duration
            ? string.Create(CultureInfo.InvariantCulture, $" --seconds {options.Duration.TotalSeconds:0.######}")
            : string.Empty;
        return line + (options.Variant != 0 ? $" --luck {options.Variant}" : string.Empty);
    }

    private static Schedule SelectFaults(Schedule whole, string numbers)
    {
        var chosen = new HashSet<int>();
        foreach (var number in numbers.Split(',').Where(static number => number is not "none"))
        {
            if (!int.TryParse(number, CultureInfo.InvariantCulture, out var fault) || fault < 1 || fault > whole.Faults.Count)
            {
                throw new UsageException($"there is no fault {number}: the seed has faults 1 to {whole.Faults.Count}");
            }

            chosen.Add(fault);
        }

        return whole.Only(chosen);
    }
}
