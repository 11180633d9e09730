using System.CommandLine;
using System.Globalization;
using Raft.Commands;

namespace Raft.Host.Commands;

/// <summary>The <c>pod</c> commands, which the Helm chart runs instead of scripts, because an image may have no shell.</summary>
internal static class PodCommands
{
    private const string ForceOption = "--force";
    private static readonly TimeSpan DeadlinePollInterval = TimeSpan.FromSeconds(5);

    public static CliCommand Create(IReadOnlyDictionary<string, string> environment) =>
        new("pod", "Used by the Helm chart (docs/operations/kubernetes.md)")
        {
            CreateRequestRecovery(environment), CreatePrepare(environment), CreateInit(environment),
        };

    private static CliCommand CreateRequestRecovery(IReadOnlyDictionary<string, string> environment)
    {
        var groups = new Argument<string[]>("groups") { Description = "The groups to recover. Default: all" };
        var force = new Option<bool>(ForceOption) { Description = "Count a pod as lost if it cannot be reached" };
        var command = new CliCommand("request-recovery", "Make this server the only voter if it restarts within 15 minutes")
        {
            groups, force,
        };
        command.Hidden = true;
        return command.WithAction(async parsed =>
        {
            var path = RecoveryRequestPath(environment);
            var words = parsed.GetValue(groups) ?? [];
            if (words.Any(string.IsNullOrWhiteSpace))
            {
                throw new UsageException("a group's name must not be empty");
            }

            await File.WriteAllLinesAsync(path, parsed.GetValue(force) ? [.. words, ForceOption] : words);
            await parsed.Output().WriteLineAsync($"restart all pods within 15 minutes; the request is in {path}");
            return ExitCode.Success;
        });
    }

    private static CliCommand CreatePrepare(IReadOnlyDictionary<string, string> environment)
    {
        var tools = new Argument<string>("directory");
        var copy = new Option<bool>("--copy") { Description = "Also copy this program, for a container of another image" };
        var command = new CliCommand("prepare", "Write raftctl into a directory, and perform a requested recovery")
        {
            tools, copy,
        };
        command.Hidden = true;
        return command.WithAction(async parsed =>
        {
            WriteRaftctl(parsed.GetRequiredValue(tools), parsed.GetValue(copy));
            await RecoverIfRequestedAsync(environment, parsed.Output(), parsed.Error());
            return ExitCode.Success;
        });
    }

    private static CliCommand CreateInit(IReadOnlyDictionary<string, string> environment)
    {
        var server = new Argument<string>("server") { Description = "The id of the server whose pod runs init" };
        var file = new Argument<string>("file") { Description = "A file with the deadline, in Unix time" };
        var command = new CliCommand("init", "Run init once for each deadline in a file, until stopped") { server, file };
        command.Hidden = true;
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var work = RequireVariable(environment, "Raft__ServerId") == parsed.GetRequiredValue(server)
                ? WatchDeadlineAsync(parsed.GetRequiredValue(file), InitAsync, TimeProvider.System, cancellationToken)
                : Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
            try
            {
                await work;
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                // The pod is stopping.
            }

            return ExitCode.Success;

            Task InitAsync(long seconds) => HostProgram.RunAsync(
                ["init", "--wait", seconds.ToString(CultureInfo.InvariantCulture)], environment, parsed.Output(), parsed.Error());
        });
        return command;
    }

    /// <summary>Calls <paramref name="initAsync"/> with the remaining seconds, once for each future deadline in a file.</summary>
    internal static async Task WatchDeadlineAsync(
        string file, Func<long, Task> initAsync, TimeProvider time, CancellationToken cancellationToken)
    {
        var attemptedDeadline = 0L;
        while (true)
        {
            var deadline = ReadDeadline(file);
            var remainingSeconds = deadline - time.GetUtcNow().ToUnixTimeSeconds();
            if (remainingSeconds > 0 && deadline != attemptedDeadline)
            {
                attemptedDeadline = deadline;
                await initAsync(remainingSeconds);
            }

            await Task.Delay(DeadlinePollInterval, time, cancellationToken);
        }
    }

    /// <summary>Returns the deadline, or 0 if there is none. The ConfigMap is optional, and may come and go.</summary>
    private static long ReadDeadline(string file)
    {
        try
        {
            return long.TryParse(File.ReadAllText(file), CultureInfo.InvariantCulture, out var deadline) ? deadline : 0;
        }
        catch (IOException)
        {
            return 0;
        }
    }

    private static void WriteRaftctl(string tools, bool copiesProgram)
    {
        var source = AppContext.BaseDirectory;
        var programDirectory = copiesProgram ? Path.GetFullPath(Path.Combine(tools, "app")) : source;
        if (copiesProgram)
        {
            foreach (var file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
            {
                var target = Path.Combine(programDirectory, Path.GetRelativePath(source, file));
                Directory.CreateDirectory(Path.GetDirectoryName(target)!);
                File.Copy(file, target, overwrite: true);
            }
        }

        var script = Path.Combine(tools, "raftctl");
        File.WriteAllText(script, $"#!/usr/bin/dotnet {Path.Combine(programDirectory, "Raft.Host.dll")}\n");
        if (!OperatingSystem.IsWindows())
        {
            const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
            File.SetUnixFileMode(script, File.GetUnixFileMode(script) | Executable);
        }
    }

    private static async Task RecoverIfRequestedAsync(
        IReadOnlyDictionary<string, string> environment, TextWriter output, TextWriter error)
    {
        var path = RecoveryRequestPath(environment);
        if (!File.Exists(path))
        {
            return;
        }

        var words = (await File.ReadAllTextAsync(path)).Split(default(char[]), StringSplitOptions.RemoveEmptyEntries);
        var groups = Array.FindAll(words, static word => word != ForceOption);
        string[] recover =
        [
            "offline", "recover", "--yes",
            "--servers", $"{RequireVariable(environment, "Raft__ServerId")}@{RequireVariable(environment, "Raft__Address")}",
            "--requested-at", File.GetLastWriteTimeUtc(path).ToString("O", CultureInfo.InvariantCulture),
            .. words.Where(static word => word == ForceOption).Take(1),
        ];

        // A request counts once, so that a refused recovery cannot happen at a later start.
        File.Delete(path);
        foreach (var group in groups)
        {
            var variables = new Dictionary<string, string>(environment) { ["Raft__Group"] = group };
            if (await HostProgram.RunAsync(recover, variables, output, error) != ExitCode.Success)
            {
                await output.WriteLineAsync($"Starting {group} as it is.");
            }
        }

        if (groups is []
            && await HostProgram.RunAsync([.. recover, "--all-groups"], environment, output, error) != ExitCode.Success)
        {
            await output.WriteLineAsync("Starting the server as it is.");
        }
    }

    private static string RecoveryRequestPath(IReadOnlyDictionary<string, string> environment) =>
        Path.Combine(RequireVariable(environment, "Raft__Storage__Directory"), "recover");

    private static string RequireVariable(IReadOnlyDictionary<string, string> environment, string name) =>
        environment.GetValueOrDefault(name) is { Length: > 0 } value
            ? value
            : throw new UsageException($"{name} is not set; run this command in a pod of the Helm chart");
}
