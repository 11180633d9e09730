using System.Globalization;
using System.Text.Json;
using Raft.Simulation.Scripting;
using Raft.Simulation.Seeds;

namespace Raft.Simulation.Commands;

/// <summary>Requests the search for one mutation.</summary>
/// <param name="Mutation">The mutation's number.</param>
/// <param name="Recorded">The seed or scenario that detected it the last time, which is tried first; null if none.</param>
/// <param name="Seeds">The number of seeds to try after that.</param>
internal sealed record DetectRequest(int Mutation, string? Recorded, long Seeds);

/// <summary>The result of the search for one mutation.</summary>
/// <param name="Detector">The seed or scenario that detected the bug; null if none did.</param>
/// <param name="Details">The violation, or why there is no detector.</param>
internal sealed record Detection(string? Detector, string Details);

/// <summary>
/// The worker process of <see cref="MutationsCommand"/>. It runs on the woven library, and responds to one request per line.
/// </summary>
internal static class DetectCommand
{
    /// <summary>Marks a response among whatever else a mutated library prints.</summary>
    public const string ResponsePrefix = "detection: ";

    private const int FirstSeeds = 8;

    public static int Run()
    {
        var passingUnmutated = new HashSet<(SimulationKind, string)>();
        while (Console.ReadLine() is { } line)
        {
            var detection = Detect(JsonSerializer.Deserialize<DetectRequest>(line)!, passingUnmutated);
            Console.WriteLine(ResponsePrefix + JsonSerializer.Serialize(detection));
        }

        return 0;
    }

    private static Detection Detect(DetectRequest request, HashSet<(SimulationKind, string)> passingUnmutated)
    {
        var mutation = Mutation.All[request.Mutation];
        MutantSchema.Activate(mutation);
        foreach (var detector in ListDetectors(mutation, request).Distinct())
        {
            if (FindViolation(mutation.Kind, detector) is not { } violation)
            {
                continue;
            }

            // A run that fails anyway has not detected the bug.
            MutantSchema.Activate(null);
            if (!passingUnmutated.Contains((mutation.Kind, detector)) && FindViolation(mutation.Kind, detector) is not null)
            {
                return new Detection(null, $"{detector} ({mutation.Kind}) also fails unmutated; fix that first");
            }

            passingUnmutated.Add((mutation.Kind, detector));
            return new Detection(detector, violation);
        }

        return new Detection(null, $"{request.Seeds} seeds passed");
    }

    /// <summary>Lists the cheapest first. The scenarios cover situations that random seeds rarely produce.</summary>
    private static IEnumerable<string> ListDetectors(Mutation mutation, DetectRequest request)
    {
        // A cluster with several services costs several times as much, and gives a bug in one of them no more chances.
        var needs = mutation.Kind == SimulationKind.Product ? $"single,{mutation.Needs}" : null;
        var seeds = RunCommand.SelectSeeds(1, new SimulationOptions(), needs)
            .Take((int)request.Seeds)
            .Select(static seed => seed.ToString(CultureInfo.InvariantCulture));
        var scenarios = Directory.GetFiles(ScenariosCommand.Directory, "*.scenario")
            .Where(_ => mutation.Kind is not (SimulationKind.Product or SimulationKind.Storage))
            .Select(static path => Path.GetFileName(path))
            .Order(StringComparer.Ordinal);
        string[] recorded = request.Recorded is null ? [] : [request.Recorded];
        return recorded.Concat(seeds.Take(FirstSeeds)).Concat(scenarios).Concat(seeds.Skip(FirstSeeds));
    }

    private static string? FindViolation(SimulationKind kind, string detector)
    {
        // A failed run may leave thread-static state behind, so each has its own thread.
        string? violation = null;
        var thread = new Thread(() => violation = ulong.TryParse(detector, CultureInfo.InvariantCulture, out var seed)
            ? RunCommand.RunOne(seed, new SimulationOptions { Kind = kind }).Violations.Take(1).SingleOrDefault()
            : RunScenario(detector));
        thread.Start();
        thread.Join();
        return violation;
    }

    private static string? RunScenario(string file)
    {
        try
        {
            ScenarioRunner.Run(file, File.ReadAllText(Path.Combine(ScenariosCommand.Directory, file)), static _ => { }, null);
            return null;
        }
        catch (Exception failure)
        {
            return failure.Message;
        }
    }
}
