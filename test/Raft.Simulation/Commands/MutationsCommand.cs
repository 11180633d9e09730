using System.Diagnostics;
using System.Text.RegularExpressions;
using Raft.Simulation.Seeds;

namespace Raft.Simulation.Commands;

/// <summary>
/// Runs mutation testing. It injects one bug at a time into a copy of the library, and counts the seeds until the simulation
/// detects it; a scenario file may also detect it. An undetected bug reveals a blind spot of the simulation.
/// </summary>
internal static partial class MutationsCommand
{
    private const string Output = "bin/Release/net10.0";
    private const string Simulation = "test/Raft.Simulation";
    private const string Program = $"{Simulation}/{Output}/Raft.Simulation.dll";
    private const int FirstSeeds = 8;

    public static int Run(string[] args)
    {
        var arguments = new Arguments(args, "--seeds", "--only", "--kind");
        var seeds = arguments.Number("--seeds") ?? 2000;
        var only = (arguments.Text("--only") ?? string.Empty).Split(',');
        var kind = CaseArguments.KindOf(arguments);
        var selected = Mutation.All.Where(mutation => kind is null || mutation.Kind == kind)
            .Where(mutation => only.Any(part => mutation.Name.Contains(part, StringComparison.OrdinalIgnoreCase)));
        var root = Root();
        var copy = Directory.CreateTempSubdirectory("raft-mutations-").FullName;
        var missed = 0;
        var cleanRuns = new HashSet<string>();
        try
        {
            Copy(root, copy);
            Build(copy, "the unmodified library", Simulation);
            Console.WriteLine("| bug | seeds | found as |\n|---|---|---|");
            foreach (var mutation in selected)
            {
                Detection? detection;
                try
                {
                    detection = RunMutation(mutation, copy, seeds);
                    RequireCleanBaseline(copy, mutation, detection, cleanRuns);
                }
                catch (InvalidOperationException exception)
                {
                    // Continue with the remaining mutations.
                    Console.WriteLine(exception.Message);
                    missed++;
                    continue;
                }

                missed += detection is null ? 1 : 0;
                Console.WriteLine($"| {mutation.Name} | {detection?.By ?? $"NOT FOUND in {seeds}"} | {detection?.Violation} |");
            }
        }
        finally
        {
            Directory.Delete(copy, recursive: true);
        }

        Console.WriteLine($"{missed} not found");
        return missed > 0 ? 1 : 0;
    }

    private static Detection? RunMutation(Mutation mutation, string copy, long seeds)
    {
        var file = Path.Combine(copy, mutation.Project, mutation.File);
        var assembly = $"{Path.GetFileName(mutation.Project)}.dll";
        var library = Path.Combine(copy, Simulation, Output, assembly);
        var originalLibrary = File.ReadAllBytes(library);
        var originalSource = File.ReadAllText(file);
        if (originalSource.Split(mutation.Original).Length != 2)
        {
            throw new InvalidOperationException(
                $"'{mutation.Name}': the text does not occur exactly once in {mutation.File}; update the mutation");
        }

        File.WriteAllText(file, originalSource.Replace(mutation.Original, mutation.Replacement, StringComparison.Ordinal));
        try
        {
            // The simulation project is unchanged, so compile only the mutated library.
            Build(copy, $"'{mutation.Name}'", mutation.Project, "--no-restore", "--no-dependencies");
            File.Copy(Path.Combine(copy, mutation.Project, Output, assembly), library, overwrite: true);

            if (mutation.KnownSeed is { } known && DetectWithSeeds(copy, mutation, known, Math.Min(seeds, 1)) is { } detection)
            {
                return detection;
            }

            if (mutation.Kind is SimulationKind.Product or SimulationKind.Storage)
            {
                return DetectWithSeeds(copy, mutation, 1, seeds);
            }

            // Run the cheapest detectors first: a few seeds, then the scenario files (which cover situations that random
            // seeds rarely produce), then the remaining seeds.
            var first = Math.Min(seeds, FirstSeeds);
            return DetectWithSeeds(copy, mutation, 1, first)
                ?? DetectWithScenarios(copy)
                ?? DetectWithSeeds(copy, mutation, 1 + first, seeds - first);
        }
        finally
        {
            File.WriteAllText(file, originalSource);
            File.WriteAllBytes(library, originalLibrary);
        }
    }

    private static Detection? DetectWithSeeds(string copy, Mutation mutation, long from, long seeds)
    {
        string[] selection = ["--kind", $"{mutation.Kind}", "--with", mutation.Needs, "--from", $"{from}", "--seeds", $"{seeds}"];
        var found = seeds == 0
            ? Match.Empty
            : FirstViolation().Match(Dotnet(copy, [Program, "run", "--until-violation", .. selection]).Output);
        var seed = found.Groups["seed"].Value;
        var command = $"run --kind {mutation.Kind} --from {seed} --seeds 1";
        return found.Success ? new Detection(seed, Shorten(found.Groups["violation"].Value), command) : null;
    }

    private static Detection? DetectWithScenarios(string copy)
    {
        var found = FailedScenario().Match(Dotnet(copy, Program, "scenario").Output);
        return found.Success ? new Detection(found.Groups["file"].Value, Shorten(found.Groups["what"].Value), "scenario") : null;
    }

    /// <summary>Repeats the failed run with the unmodified library. A run that fails anyway has not detected the bug.</summary>
    private static void RequireCleanBaseline(string copy, Mutation mutation, Detection? detection, HashSet<string> cleanRuns)
    {
        if (detection is null || cleanRuns.Contains(detection.Command))
        {
            return;
        }

        if (Dotnet(copy, [Program, .. detection.Command.Split(' ')]).Code != 0)
        {
            throw new InvalidOperationException($"'{mutation.Name}': '{detection.Command}' also fails unmutated; fix that first");
        }

        cleanRuns.Add(detection.Command);
    }

    private static void Build(string copy, string description, string project, params string[] options)
    {
        var build = Dotnet(
            copy,
            [
                "build", "-c", "Release", "-v", "q", "-p:RunAnalyzers=false", "-p:EnforceCodeStyleInBuild=false",
                "-p:TreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false", .. options, project,
            ]);
        if (build.Code != 0)
        {
            throw new InvalidOperationException($"{description} does not compile: {build.Output}");
        }
    }

    private static string Shorten(string violation) => violation.Length > 110 ? violation[..110] + "…" : violation;

    private static (int Code, string Output) Dotnet(string directory, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        start.Environment["DOTNET_CLI_USE_MSBUILD_SERVER"] = "0";

        // Most runs take seconds, which is too short for profile-guided compilation to pay.
        start.Environment["DOTNET_TieredPGO"] = "0";
        using var process = Process.Start(start)!;
        process.ErrorDataReceived += static (_, _) => { };
        process.BeginErrorReadLine();
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, output);
    }

    private static string Root()
    {
        for (var directory = new DirectoryInfo(Environment.CurrentDirectory); directory is not null; directory = directory.Parent)
        {
            if (File.Exists(Path.Combine(directory.FullName, "RaftAkka.sln")))
            {
                return directory.FullName;
            }
        }

        throw new InvalidOperationException("run this command inside the repository, because it needs the library's source");
    }

    private static void Copy(string root, string copy)
    {
        foreach (var file in Directory.EnumerateFiles(root, "*"))
        {
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        }

        foreach (var project in new[] { "Raft.Actors", "src", Simulation })
        {
            foreach (var file in Directory.EnumerateFiles(Path.Combine(root, project), "*", SearchOption.AllDirectories))
            {
                var relative = Path.GetRelativePath(root, file);
                if (relative.Split(Path.DirectorySeparatorChar).Any(static part => part is "bin" or "obj"))
                {
                    continue;
                }

                Directory.CreateDirectory(Path.Combine(copy, Path.GetDirectoryName(relative)!));
                File.Copy(file, Path.Combine(copy, relative));
            }
        }
    }

    [GeneratedRegex(@"seed (?<seed>\d+) breaks a rule:\s+(at [\d.]+ s: )?(?<violation>[^\n]*)")]
    private static partial Regex FirstViolation();

    [GeneratedRegex(@"FAILED (?<file>[\w-]+)\.scenario:\d+: (?<what>[^\n]*)")]
    private static partial Regex FailedScenario();

    /// <summary>The seed or scenario that detected a bug, its violation, and the arguments that repeat the run.</summary>
    private sealed record Detection(string By, string Violation, string Command);
}
