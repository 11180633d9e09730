using System.CommandLine;
using Akka.Configuration;
using Raft.Actors.Servers.Maintenance;
using Raft.Host.Settings;
using Raft.Settings;

namespace Raft.Commands;

/// <summary>
/// Shared code of the offline commands. Locates a stopped server's journal from the same configuration files and environment
/// variables that the server uses.
/// </summary>
internal static class StoppedServerCommand
{
    /// <summary>Adds <c>--config</c> to a command, and runs it with the configuration that <c>node</c> would use.</summary>
    public static CliCommand Create(
        CliCommand command, IReadOnlyDictionary<string, string> environment, Func<ParseResult, Config, Task<int>> run)
    {
        var files = CommandHelpers.ConfigFiles();
        command.Add(files);
        return command.WithAction(parsed =>
        {
            var config = NodeConfiguration.WithFiles(NodeConfiguration.Defaults(), parsed.All(files));
            return run(parsed, EnvironmentOverrides.Apply(config, environment).WithFallback(RaftSettings.DefaultConfig()));
        });
    }

    /// <summary>Opens the configured journal.</summary>
    /// <exception cref="JournalInUseException">The server is running.</exception>
    /// <exception cref="RaftConfigurationException">The journal does not exist, or the configuration is invalid.</exception>
    public static StoppedServer Open(Config config) =>
        StoppedServer.Open(RaftStorageSettings.Create(config), Server(config), Group(config));

    /// <summary>
    /// Opens the journal read-only, without writing to its directory. <inheritdoc cref="Open" path="/exception"/>
    /// </summary>
    public static StoppedServer OpenReadOnly(Config config) =>
        StoppedServer.OpenReadOnly(RaftStorageSettings.Create(config), Server(config), Group(config));

    private static string Group(Config config) => config.GetString("raft.group", string.Empty);

    private static ServerId Server(Config config)
    {
        var common = config.GetString("raft.server-id", string.Empty);
        var server = config.GetString($"raft.groups.\"{Group(config)}\".server-id", common);
        return ServerId.IsValid(server)
            ? new ServerId(server)
            : throw new RaftConfigurationException(
                $"raft.server-id = '{server}': specify the server whose journal to open (RAFT_SERVER_ID)");
    }
}
