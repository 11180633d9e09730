using System.Collections;
using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Actors.Common;
using Raft.Hosting;

namespace Raft.Commands.Settings;

/// <summary>
/// Reads a server's settings from HOCON files and from .NET configuration, for the host and the offline commands.
/// </summary>
internal static class ServerConfiguration
{
    /// <summary>The name of the actor system, which is part of every address.</summary>
    public const string SystemName = "raft";

    /// <summary>Returns this process's environment variables.</summary>
    public static Dictionary<string, string> Variables() => Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
        .ToDictionary(static entry => (string)entry.Key, static entry => (string?)entry.Value ?? "", StringComparer.Ordinal);

    /// <summary>Loads appsettings.json from the working directory, and the environment variables that override it.</summary>
    /// <exception cref="RaftConfigurationException">The file is malformed.</exception>
    public static IConfiguration Load(IReadOnlyDictionary<string, string> environment)
    {
        // docker-compose passes an unset variable as an empty string.
        var variables = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in environment.Where(
            static variable => variable.Value.Length > 0 && variable.Key.Contains("__")))
        {
            var key = name.Replace("__", ConfigurationPath.KeyDelimiter, StringComparison.Ordinal);
            var isOurs = key.ToUpperInvariant().Split(':')[0] is "RAFT" or "HOST";
            if (!variables.TryAdd(key, value) && variables[key] != value && isOurs)
            {
                throw new RaftConfigurationException(
                    $"the environment sets {name} twice, in different letter cases and to different values; remove one");
            }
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
        return section.Exists()
            ? new SectionReader(section, SystemName, groups, HostingDefaults.Config, RuntimeSettings.Records, hocon).Read()
            : hocon;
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
                // Only \n ends a comment, which would otherwise swallow a file whose lines end with \r.
                text = TextFile.Read(file).ReplaceLineEndings("\n");
                HoconSyntaxCheck.Require(text, file);
                var config = ConfigurationFactory.ParseString(text);
                fallback = ConfigurationKeys.FindMisspelledSections(config, "raft", "host", "akka") is [var unknown, ..]
                    ? throw new RaftConfigurationException($"the configuration file '{file}': {unknown}")
                    : config.WithFallback(fallback);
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
