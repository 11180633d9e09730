using System.CommandLine;

namespace Raft.Host.CommandLine;

/// <summary>The command line of <c>raftctl</c>.</summary>
internal static class RaftControl
{
    /// <summary>Runs a command, and returns the exit code: see <see cref="ExitCode"/>.</summary>
    public static async Task<int> RunAsync(string[] arguments, TextWriter output, TextWriter error)
    {
        var options = new ServerOptions();
        var root = new RootCommand("Looks after groups of Raft.Host. It asks the servers at --url, and needs no configuration.")
        {
            options.Urls,
            options.AsJson,
        };
        IEnumerable<Command> commands =
        [
            StatusCommand.Create(options),
            .. MemberCommands.Create(options),
            SnapshotCommands.Create(options),
            .. KeyCommands.Create(options),
            .. SupportCommands.Create(options),
            LockCommands.Create(options),
            .. HostCommands.Create(),
        ];
        foreach (var command in commands)
        {
            root.Add(command);
        }

        // A value may begin with @ and means itself: no file is read for it.
        var parsed = root.Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0)
        {
            foreach (var wrong in parsed.Errors)
            {
                await error.WriteLineAsync(OneLine.Of(wrong.Message));
            }

            await error.WriteLineAsync("raftctl --help lists the commands, and raftctl COMMAND --help their options");
            return ExitCode.Usage;
        }

        try
        {
            var invocation = new InvocationConfiguration
            {
                EnableDefaultExceptionHandler = false,
                Output = output,
                Error = error,
            };
            if (parsed.CommandResult.Command.Name == LockCommands.Name)
            {
                // It waits for the command that it runs, however long that takes to end.
                invocation.ProcessTerminationTimeout = null;
            }

            return await parsed.InvokeAsync(invocation);
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or UnauthorizedAccessException
            or OperationCanceledException)
        {
            await error.WriteLineAsync(OneLine.Of(failure.Message));
            return ExitCode.Failure;
        }
    }
}
