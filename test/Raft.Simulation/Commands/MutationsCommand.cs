using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace Raft.Simulation.Commands;

/// <summary>
/// Runs mutation testing. It weaves the bugs into a copy of the library, switches on one at a time, and searches for a seed or
/// scenario that detects it. An undetected bug reveals a blind spot of the simulation.
/// </summary>
internal static class MutationsCommand
{
    private const string Simulation = "test/Raft.Simulation";
    private const string Program = $"{Simulation}/bin/Release/net10.0/Raft.Simulation.dll";
    private const string DetectorsFile = $"{Simulation}/Traces/detectors.txt";
    private const int MaxShownLength = 110;

    public static int Run(string[] args)
    {
        var arguments = new Arguments(args, "--seeds", "--only", "--kind", "--parallel", "--record!");
        var seeds = arguments.Number("--seeds") ?? 2000;
        var parallel = (int)(arguments.Number("--parallel") ?? Environment.ProcessorCount);
        var only = (arguments.Text("--only") ?? string.Empty).Split(',');
        var kind = CaseArguments.KindOf(arguments);
        var selected = Mutation.All.Where(mutation => kind is null || mutation.Kind == kind)
            .Where(mutation => only.Any(part => mutation.Name.Contains(part, StringComparison.OrdinalIgnoreCase)))
            .ToList();
        if (selected.Count == 0)
        {
            throw new UsageException("no mutation matches --only and --kind; see Commands/Mutation.cs for their names");
        }

        var root = Root();
        var detectors = ReadDetectors(root);
        var requests = new ConcurrentQueue<DetectRequest>(
            selected.Select(mutation => new DetectRequest(mutation.Number, detectors.GetValueOrDefault(mutation.Name), seeds)));
        var gate = new Lock();
        var found = 0;
        var copy = Directory.CreateTempSubdirectory("raft-mutations-").FullName;
        try
        {
            Copy(root, copy);
            Weave(copy, selected);
            Build(copy);
            Console.WriteLine("| bug | seed or scenario | found as |\n|---|---|---|");
            Parallel.For(0, parallel, _ =>
            {
                while (!requests.IsEmpty)
                {
                    RunWorker(copy, requests, Report);
                }
            });
        }
        finally
        {
            Directory.Delete(copy, recursive: true);
        }

        Console.WriteLine($"{found} found, {selected.Count - found} not found");
        return found == selected.Count ? 0 : 1;

        void Report(Mutation mutation, Detection detection)
        {
            lock (gate)
            {
                Console.WriteLine($"| {mutation.Name} | {detection.Detector ?? "NOT FOUND"} | {Shorten(detection.Details)} |");
                if (detection.Detector is null)
                {
                    return;
                }

                found++;
                detectors[mutation.Name] = detection.Detector;
                if (arguments.Has("--record"))
                {
                    WriteDetectors(root, detectors);
                }
            }
        }
    }

    /// <summary>Reads the seed or scenario that last detected each mutation, by the mutation's name.</summary>
    public static Dictionary<string, string> ReadDetectors(string root) => File.ReadLines(Path.Combine(root, DetectorsFile))
        .Select(static line => line.Split(' ', 2))
        .ToDictionary(static fields => fields[1], static fields => fields[0]);

    private static void WriteDetectors(string root, Dictionary<string, string> detectors)
    {
        var lines = Mutation.All.Where(mutation => detectors.ContainsKey(mutation.Name))
            .Select(mutation => $"{detectors[mutation.Name]} {mutation.Name}\n");
        File.WriteAllText(Path.Combine(root, DetectorsFile), string.Concat(lines));
    }

    /// <summary>Sends requests to one worker process, until there are no more or a mutation has crashed it.</summary>
    private static void RunWorker(string copy, ConcurrentQueue<DetectRequest> requests, Action<Mutation, Detection> report)
    {
        using var worker = StartDotnet(copy, Program, "detect");
        while (requests.TryDequeue(out var request))
        {
            worker.StandardInput.WriteLine(JsonSerializer.Serialize(request));
            var detection = ReadDetection(worker);
            report(Mutation.All[request.Mutation], detection ?? new Detection(null, "the worker process crashed"));
            if (detection is null)
            {
                break;
            }
        }

        worker.Kill();
        worker.WaitForExit();
    }

    private static Detection? ReadDetection(Process worker)
    {
        while (worker.StandardOutput.ReadLine() is { } line)
        {
            if (line.StartsWith(DetectCommand.ResponsePrefix, StringComparison.Ordinal))
            {
                return JsonSerializer.Deserialize<Detection>(line[DetectCommand.ResponsePrefix.Length..]);
            }
        }

        return null;
    }

    private static void Weave(string copy, List<Mutation> mutations)
    {
        File.WriteAllText(Path.Combine(copy, "Raft.Actors", "ActiveMutation.cs"), MutantSchema.SwitchSource);
        foreach (var file in mutations.GroupBy(mutation => Path.GetFullPath(Path.Combine(copy, mutation.SourcePath))))
        {
            File.WriteAllText(file.Key, MutantSchema.Weave(File.ReadAllText(file.Key), file));
        }
    }

    private static void Build(string copy)
    {
        using var build = StartDotnet(
            copy, "build", "-c", "Release", "-v", "q", "-clp:ErrorsOnly", "-p:RunAnalyzers=false",
            "-p:EnforceCodeStyleInBuild=false", "-p:TreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false",
            Simulation);
        var output = build.StandardOutput.ReadToEnd();
        build.WaitForExit();
        if (build.ExitCode != 0)
        {
            throw new InvalidOperationException($"a mutation does not compile; update it: {output}");
        }
    }

    private static string Shorten(string violation)
    {
        var line = violation.Split('\n')[0];
        return line.Length > MaxShownLength ? line[..MaxShownLength] + "…" : line;
    }

    private static Process StartDotnet(string directory, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        start.Environment["DOTNET_CLI_USE_MSBUILD_SERVER"] = "0";
        return Process.Start(start)!;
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
}
