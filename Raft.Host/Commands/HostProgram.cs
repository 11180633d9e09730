using Raft.Commands;

namespace Raft.Host.Commands;

/// <summary>The command line of <c>Raft.Host</c>: the commands that run servers, and the operator commands.</summary>
internal static class HostProgram
{
    /// <summary>Runs a command, and returns its <see cref="ExitCode"/>.</summary>
    public static Task<int> RunAsync(
        string[] arguments, IReadOnlyDictionary<string, string> environment, TextWriter output, TextWriter error) =>
        CreateCommands(environment).RunAsync(CommandLineOf(arguments), output, error);

    public static CommandSet CreateCommands(IReadOnlyDictionary<string, string> environment) => new(
        "A key-value store that is replicated by Raft over Akka.NET and served over HTTP. The default command is dev.",
        environment,
        [.. HostCommand.Create(environment), HealthCheckCommand.Create(environment), PodCommands.Create(environment)])
    {
        MoreHelp = MoreHelp(),
    };

    // Because an image may have no shell, the chart's raftctl is a '#!' line that names this program, which then gets its path.
    private static string[] CommandLineOf(string[] arguments) => arguments switch
    {
        [] => ["dev"],
        [var script, .. var rest] when script.EndsWith("/raftctl", StringComparison.Ordinal) => rest is [] ? ["--help"] : rest,
        _ => arguments,
    };

    private static IEnumerable<string> MoreHelp()
    {
        yield return """

            HTTP: PUT, GET and DELETE /kv/{key}, GET /kv?prefix=, /locks/{name}, /members, /backup,
                  /status, /health/live, /health/ready. With several groups (raft.groups), each group is
                  under /groups/NAME; include that prefix in --url.

            appsettings.json and environment variables override the HOCON files of node: raft.server-id is Raft__ServerId,
            and host.http-url is Host__HttpUrl (docs/reference/host.md).
            """;
    }
}
