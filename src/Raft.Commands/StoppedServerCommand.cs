using System.CommandLine;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Actors.Storage;
using Raft.Commands.Offline;
using Raft.Commands.Settings;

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
            var hocon = ServerConfiguration.WithFiles(Config.Empty, parsed.All(files));
            var settings = ServerConfiguration.Load(environment).AsEnumerable().Where(static setting => IsNeeded(setting.Key));
            var config = ServerConfiguration.WithRaftSection(
                hocon, new ConfigurationBuilder().AddInMemoryCollection(settings).Build());

            config = config.WithFallback(RaftSettings.DefaultConfig());
            return run(parsed, Select(config, Group(config)));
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

    /// <summary>Returns a configuration for each group that has had a journal of this server.</summary>
    /// <exception cref="RaftConfigurationException">There is none.</exception>
    public static Config[] AllGroups(Config config)
    {
        var root = RaftStorageSettings.Create(config).Directory;
        var groups = Directory.GetDirectories(root)
            .Where(directory => HasHadJournal(Path.Combine(directory, Server(config).Value)))
            .Select(static directory => Path.GetFileName(directory))
            .Order(StringComparer.Ordinal)
            .ToList();
        RaftSettings.Check(groups.Count > 0, "raft.storage.directory", root, $"it has no journal of server {Server(config)}");
        return [.. groups.Select(group => Select(config, group))];
    }

    private static bool HasHadJournal(string directory) => JournalDirectory.Detect(directory) is not null
        || JournalDirectory.HasLostJournal(directory)
        || DatabaseMarker.Read(directory) is not null;

    // An application declares its groups in code, so the chosen one may have no section.
    private static Config Select(Config config, string group) =>
        ConfigurationFactory.ParseString($"raft.group = {HoconText.Quote(group)}")
            .WithFallback(config)
            .WithFallback($"raft.groups {{ {HoconText.Quote(group)} {{}} }}");

    public static string Group(Config config) => config.GetString("raft.group", string.Empty);

    private static ServerId Server(Config config)
    {
        var common = config.GetString("raft.server-id", string.Empty);
        var server = config.GetString($"raft.groups.\"{Group(config)}\".server-id", common);
        return ServerId.IsValid(server)
            ? new ServerId(server)
            : throw new RaftConfigurationException(
                $"raft.server-id = '{server}': specify the server whose journal to open (Raft__ServerId)");
    }

    // The other keys may belong to a package that only the application has.
    private static bool IsNeeded(string key) =>
        key.ToUpperInvariant().Split(':') is ["RAFT", "SERVERID" or "GROUP" or "GROUPS" or "STORAGE" or "TLS" or "HOCON", ..];
}
