using System.Collections;
using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Hosting;
using Raft.Settings;

namespace Raft.Commands.Settings;

/// <summary>
/// Reads a server's settings from HOCON files and from .NET configuration, for the host and the offline commands.
/// </summary>
internal static class ServerConfiguration
{
    /// <summary>The name of the actor system, which is part of every address.</summary>
    public const string SystemName = "raft";

    // Ignoring one of these could start a server without TLS or users, or on an empty directory.
    private static readonly Dictionary<string, string> RemovedVariables = new()
    {
        ["RAFT_SERVER_ID"] = "Raft__ServerId",
        ["RAFT_GROUP"] = "Raft__Group",
        ["RAFT_SERVERS"] = "Raft__Servers",
        ["RAFT_SEEDS"] = "Host__Seeds",
        ["RAFT_BOOTSTRAP_EXPECT"] = "Raft__Discovery__BootstrapExpect",
        ["RAFT_HOST"] = "Raft__Address",
        ["RAFT_BIND_HOST"] = "Raft__Listen",
        ["RAFT_DATA"] = "Raft__Storage__Directory",
        ["RAFT_STORAGE_PROVIDER"] = "Raft__Storage__Provider",
        ["RAFT_STORAGE_JOURNAL"] = "Raft__Storage__Provider",
        ["RAFT_STORAGE_CONNECTION_STRING"] = "Raft__Storage__ConnectionString",
        ["RAFT_TLS_CERTIFICATE"] = "Raft__Tls__Certificate",
        ["RAFT_TLS_PASSWORD"] = "Raft__Tls__Password",
        ["RAFT_TLS_AUTHORITY"] = "Raft__Tls__Authority",
        ["RAFT_TLS_IDENTITIES"] = "Raft__Tls__Identities",
        ["RAFT_INSECURE"] = "Host__Insecure",
        ["RAFT_HTTP_URL"] = "Host__HttpUrl",
        ["RAFT_HTTP_PORT"] = "Host__HttpUrl",
        ["RAFT_HTTP_ADDRESSES"] = "Host__HttpAddresses",
        ["RAFT_HTTP_ALLOWED_HOSTS"] = "Host__Http__AllowedHosts",
        ["RAFT_HTTP_USERS"] = "Host__Http__Users",
        ["RAFT_WRITES_ON_FOLLOWER"] = "Host__WritesOnFollower",
        ["RAFT_LOG_FORMAT"] = "Logging__Console__FormatterName",
        ["RAFT_LOG_LEVEL"] = "Logging__LogLevel__Default",
    };

    /// <summary>Returns this process's environment variables.</summary>
    public static Dictionary<string, string> Variables() => Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
        .ToDictionary(static entry => (string)entry.Key, static entry => (string?)entry.Value ?? "", StringComparer.Ordinal);

    /// <exception cref="RaftConfigurationException">A variable is set that would have no effect.</exception>
    public static void RefuseRemovedVariables(IReadOnlyDictionary<string, string> environment)
    {
        var renames = RemovedVariables.Where(removed => environment.GetValueOrDefault(removed.Key, "").Length > 0)
            .Select(static removed => $"{removed.Key} with {removed.Value}")
            .ToArray();
        if (renames.Length > 0)
        {
            throw new RaftConfigurationException(
                $"the environment has variables that would be ignored; replace {string.Join(", ", renames)} "
                + "(docs/reference/host.md, Environment variables). Nothing was changed");
        }
    }

    /// <summary>Loads appsettings.json from the working directory, and the environment variables that override it.</summary>
    /// <exception cref="RaftConfigurationException">The file is malformed.</exception>
    public static IConfiguration Load(IReadOnlyDictionary<string, string> environment)
    {
        // docker-compose passes an unset variable as an empty string.
        var variables = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in environment.Where(static one => one.Value.Length > 0 && one.Key.Contains("__")))
        {
            variables[name.Replace("__", ConfigurationPath.KeyDelimiter, StringComparison.Ordinal)] = value;
        }

        try
        {
            return new ConfigurationBuilder()
                .AddJsonFile(Path.GetFullPath("appsettings.json"), optional: true)
                .AddInMemoryCollection(variables)
                .Build();
        }
        catch (InvalidDataException malformed)
        {
            throw new RaftConfigurationException($"{malformed.Message} {malformed.GetBaseException().Message}", malformed);
        }
    }

    /// <summary>Applies the section <c>Raft</c> on top of HOCON, as the builder does. It may declare further groups.</summary>
    /// <exception cref="RaftConfigurationException">A key is unknown, or a value is malformed.</exception>
    public static Config WithRaftSection(Config hocon, IConfiguration configuration)
    {
        var section = configuration.GetSection(RuntimeSettings.SectionName);
        var declared = section.GetSection("Groups").GetChildren().Select(static group => group.Key);
        string[] groups = [.. GroupSections.Sections(hocon).Keys, .. declared];
        return section.Exists() ? new SectionReader(section, SystemName, groups, HostingDefaults.Config, hocon).Read() : hocon;
    }

    /// <summary>Loads configuration files. Each overrides the files before it and <paramref name="fallback"/>.</summary>
    /// <exception cref="RaftConfigurationException">A file cannot be read or parsed; the message names it.</exception>
    public static Config WithFiles(Config fallback, IEnumerable<string> files)
    {
        foreach (var file in files)
        {
            var text = string.Empty;
            try
            {
                text = File.ReadAllText(file);
                HoconSyntaxCheck.Require(text, file);
                fallback = ConfigurationFactory.ParseString(text).WithFallback(fallback);
            }
            catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
            {
                throw new RaftConfigurationException(
                    $"failed to read the configuration file '{file}': {unreadable.Message}", unreadable);
            }
            catch (Exception malformed) when (malformed is not RaftConfigurationException)
            {
                throw new RaftConfigurationException(
                    $"the configuration file '{file}' is not valid HOCON: "
                        + $"{LinePrefix(text, malformed)}{malformed.Message}", malformed);
            }
        }

        return fallback;
    }

    // Converts the character offset that Akka's parser reports into a line number.
    private static string LinePrefix(string text, Exception malformed) =>
        Regex.Match(malformed.Message, @"\bposition (\d+)") is { Success: true } match
        && int.TryParse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture, out var position) && position <= text.Length
            ? $"line {text.AsSpan(0, position).Count('\n') + 1}: "
            : string.Empty;
}
