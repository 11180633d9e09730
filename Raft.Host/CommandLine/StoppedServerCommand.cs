using System.CommandLine;
using Akka.Configuration;
using Raft.Actors.Maintenance;
using Raft.Actors.Model;
using Raft.Actors.Settings;
using Raft.Actors.Storage;
using Raft.Host.Hosting;

namespace Raft.Host.CommandLine;

/// <summary>
/// Shared by the commands for a stopped server: finds its journal by the files and variables that the server starts from.
/// </summary>
internal static class StoppedServerCommand
{
    /// <summary>Gives a command <c>--config</c>, and runs it with the configuration that <c>node</c> would start from.</summary>
    public static Command Create(
        Command command, IReadOnlyDictionary<string, string> environment, Func<ParseResult, Config, Task<int>> run)
    {
        var files = CommandParts.ConfigFiles();
        command.Add(files);
        return command.Does(parsed =>
        {
            var config = NodeConfiguration.WithFiles(NodeConfiguration.Defaults(), parsed.All(files));
            return run(parsed, EnvironmentOverrides.Apply(config, environment).WithFallback(RaftSettings.DefaultConfig()));
        });
    }

    /// <summary>Opens the journal that a configuration names.</summary>
    /// <exception cref="JournalInUseException">The server runs.</exception>
    /// <exception cref="RaftConfigurationException">There is no such journal, or the configuration is wrong.</exception>
    public static StoppedServer Open(Config config) =>
        StoppedServer.Open(RaftStorageSettings.Create(config), Server(config), Group(config));

    /// <summary>Opens the journal, whatever kind <c>raft.storage.journal</c> says that it is.</summary>
    /// <inheritdoc cref="Open" path="/exception"/>
    public static StoppedServer OpenAnyKind(Config config) => StoppedServer.Open(
        RaftStorageSettings.Create(config) with { Journal = JournalKind.Auto }, Server(config), Group(config));

    /// <summary>Opens the journal only to read it, and writes nothing to its directory.</summary>
    /// <inheritdoc cref="Open" path="/exception"/>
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
                $"raft.server-id = '{server}': name the server whose journal you mean (RAFT_SERVER_ID)");
    }
}
