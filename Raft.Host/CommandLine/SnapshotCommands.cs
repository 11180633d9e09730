using System.CommandLine;
using Raft.Actors.Snapshots;
using Spectre.Console;

namespace Raft.Host.CommandLine;

/// <summary><c>snapshot</c>: takes them, and copies the group's state into files and back.</summary>
internal static class SnapshotCommands
{
    public static Command Create(ServerOptions options)
    {
        var file = new Argument<string>("file");
        var from = new Option<string?>("--from") { Description = "The group that the file belongs to, if that is another one" };
        var isConfirmed = new Option<bool>("--yes") { Description = "Do it; without it, only say what it would do" };

        var export = new Command("export", "Write the group's state to a file") { file };
        export.SetAction((parsed, _) => CopyAsync(options, parsed, file, isImport: false, from: null, isConfirmed: true));
        var import = new Command("import", "Replace the group's state by a file's") { file, from, isConfirmed };
        import.SetAction((parsed, _) => CopyAsync(
            options, parsed, file, isImport: true, parsed.GetValue(from), parsed.GetValue(isConfirmed)));
        var verify = new Command("verify", "Check a file from end to end; no server is asked") { file };
        verify.SetAction(async (parsed, cancellation) =>
        {
            await using var stream = File.OpenRead(parsed.GetRequiredValue(file));
            try
            {
                var head = await SnapshotFile.VerifyAsync(stream, cancellation);
                await parsed.InvocationConfiguration.Output.WriteLineAsync(
                    $"{stream.Name}: whole; group {head.Group} at entry {head.Content.Index}, {head.Content.Bytes} bytes");
                return ExitCode.Success;
            }
            catch (InvalidDataException damaged)
            {
                await parsed.InvocationConfiguration.Error.WriteLineAsync($"{stream.Name}: {OneLine.Of(damaged.Message)}");
                return ExitCode.Failure;
            }
        });
        return new Command("snapshot", "Take, export, import and check snapshots")
        {
            MemberCommands.Requesting(options, "take", "Have the server take a snapshot", [], static _ =>
                (HttpMethod.Post, "snapshots")),
            export, import, verify,
        };
    }

    private static async Task<int> CopyAsync(
        ServerOptions options, ParseResult parsed, Argument<string> file, bool isImport, string? from, bool isConfirmed)
    {
        var (output, error) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        using var servers = options.ServersOf(parsed);
        var snapshot = new CommandLineArguments.Snapshot(
            await servers.ReachableAsync(), parsed.GetRequiredValue(file), isImport, from, isConfirmed);
        var console = StatusCommand.ConsoleOf(parsed);
        if (!console.Profile.Capabilities.Interactive)
        {
            return await SnapshotCommand.RunAsync(snapshot, output, error);
        }

        return await console.Progress()
            .AutoClear(true)
            .Columns(new SpinnerColumn(), new ProgressBarColumn(), new PercentageColumn(), new RemainingTimeColumn())
            .StartAsync(async progress =>
            {
                var task = progress.AddTask(snapshot.File);
                return await SnapshotCommand.RunAsync(snapshot, output, error, (done, all) =>
                {
                    task.IsIndeterminate = all is null;
                    (task.MaxValue, task.Value) = (all ?? done + 1, done);
                });
            });
    }
}
