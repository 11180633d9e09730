using Akka.Configuration;

namespace Raft.Commands;

/// <summary>
/// The <c>readmit</c> command: lets a stopped server that detected a safety violation participate in its group again.
/// </summary>
internal static class ReadmitCommand
{
    private const string Warning = """
        This server detected that the group contradicts entries that it knows to be committed. Either the server or the
        group has lost or changed acknowledged entries.
        - First find out which side is right: compare the output of inspect on this server and on the others, and look for
          a disk that was lost, restored from a backup or taken from another server.
        - Once readmitted, this server follows the group's leader. Where their logs differ, the leader's log replaces
          this server's, including entries that were committed here.
        - If this server is right, stop the others and see the recover command.
        """;

    public static CliCommand Create(IReadOnlyDictionary<string, string> environment)
    {
        var yes = CommandHelpers.Yes();
        return StoppedServerCommand.Create(
            new("readmit", "Readmit a stopped server that detected a safety violation") { yes },
            environment,
            (parsed, config) => RunAsync(config, parsed.GetValue(yes), parsed.Output(), parsed.Error()));
    }

    private static async Task<int> RunAsync(Config config, bool isConfirmed, TextWriter output, TextWriter error)
    {
        using var server = StoppedServerCommand.Open(config);
        var report = server.Read();
        if (report.Problems is [var problem, ..])
        {
            await error.WriteLineAsync(
                $"the journal of {server.Server} is damaged ({OneLine.Of(problem.Description)}), so it cannot be readmitted; "
                + "see docs/operations/lost-servers.md, Corrupt journal or lost disk");
            return ExitCode.Failure;
        }

        if (report.BrokenSafety is not { } violation)
        {
            await error.WriteLineAsync(
                $"{server.Server} of group {server.Group} has not recorded a safety violation; there is nothing to readmit");
            return ExitCode.Failure;
        }

        await output.WriteLineAsync(
            $"{server.Server} of group {server.Group} does not participate because of a safety violation: {violation.Reason} "
            + $"(its known commit index was {violation.CommitIndex})");
        if (!isConfirmed)
        {
            await output.WriteLineAsync(Warning);
            await error.WriteLineAsync("nothing was changed; add --yes to proceed");
            return ExitCode.Failure;
        }

        await server.ReadmitAsync(report);
        await output.WriteLineAsync($"done; you may start {server.Server} now");
        return ExitCode.Success;
    }
}
