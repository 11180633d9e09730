using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Raft;

/// <summary>
/// Reads <c>raft.groups</c>, which configures a process that hosts several groups. Each subsection is named after a group and
/// overrides settings of <c>raft</c> for that group.
/// </summary>
internal static partial class GroupSections
{
    /// <summary>The configuration path of the section that defines the groups.</summary>
    public const string Path = "raft.groups";

    // The parsed sections are cached because each group reads the same configuration several times, and a process may host
    // many groups.
    private static readonly ConditionalWeakTable<Config, ImmutableDictionary<string, HoconValue>> Cache = [];

    /// <summary>
    /// Returns the names of the configured groups, with <c>raft.group</c> first if it has a section. If there are no
    /// sections, returns only <c>raft.group</c>.
    /// </summary>
    /// <exception cref="RaftConfigurationException"><c>raft.groups</c> is malformed. The message names the path.</exception>
    public static ImmutableArray<string> Names(Config config)
    {
        var main = ReadMainName(config);
        var sections = Sections(config);
        return sections.IsEmpty ? [main] : [.. sections.Keys.OrderBy(name => name != main).ThenBy(static name => name)];
    }

    /// <summary>Returns the name of the default group, <c>raft.group</c>.</summary>
    /// <exception cref="RaftConfigurationException">
    /// <c>raft.groups</c> has sections, but none for the default group.
    /// </exception>
    public static string Main(Config config)
    {
        var main = ReadMainName(config);
        var sections = Sections(config);
        return sections.IsEmpty || sections.ContainsKey(main) ? main : throw new RaftConfigurationException(
            $"raft.group = '{main}': is not listed in {Path} ({string.Join(", ", sections.Keys.Order())}); set it to the "
            + "group that should be the default");
    }

    /// <summary>Returns a configuration whose <c>raft</c> section includes a group's overrides.</summary>
    /// <exception cref="RaftConfigurationException"><c>raft.groups</c> has sections, but none for this group.</exception>
    public static Config ForGroup(Config config, string group)
    {
        RaftSettings.Check(
            ServerId.IsValid(group), "raft.group", group, $"use 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -");
        var sections = Sections(config);
        var groupConfig = ConfigurationFactory.ParseString($"raft.group = {HoconText.Quote(group)}");
        if (sections.IsEmpty)
        {
            return groupConfig.WithFallback(config);
        }

        if (sections.TryGetValue(group, out var section))
        {
            return groupConfig.WithFallback(WrapSection("raft", section)).WithFallback(config);
        }

        throw new RaftConfigurationException(
            $"{Path}: there is no group '{group}', only {string.Join(", ", sections.Keys.Order())}; "
            + $"correct the name, or add {Path}.{Quoted(group)} {{}}");
    }

    /// <summary>Reads a group's settings, and rewrites errors to name the path at which the invalid value was set.</summary>
    public static T Read<T>(Config config, string group, Func<Config, T> read)
    {
        var groupConfig = ForGroup(config, group);
        try
        {
            return read(groupConfig);
        }
        catch (RaftConfigurationException exception) when (
            exception.GetType() == typeof(RaftConfigurationException) && !Sections(config).IsEmpty)
        {
            throw new RaftConfigurationException(QualifyMessage(exception.Message, group, Sections(config)[group]), exception);
        }
    }

    /// <summary>Returns the group sections, keyed by group name.</summary>
    public static ImmutableDictionary<string, HoconValue> Sections(Config config) => Cache.GetValue(config, ReadSections);

    private static ImmutableDictionary<string, HoconValue> ReadSections(Config config)
    {
        if (!config.HasPath(Path))
        {
            return ImmutableDictionary<string, HoconValue>.Empty;
        }

        var groups = config.GetValue(Path);
        if (!groups.IsObject())
        {
            throw new RaftConfigurationException(
                $"{Path} = '{groups}': must be a section with one subsection per group, as in {Path}.ledger {{}}");
        }

        foreach (var (name, value) in groups.GetObject().Items)
        {
            RaftSettings.Check(
                ServerId.IsValid(name), Path, name,
                $"is not a valid group name; use 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -");
            RaftSettings.Check(
                value.IsObject(), $"{Path}.{Quoted(name)}", value,
                $"must be a section with the group's own settings, as in {Quoted(name)} {{ heartbeat-timeout = 500ms }}");
        }

        return groups.GetObject().Items.ToImmutableDictionary(StringComparer.Ordinal);
    }

    /// <summary>Quotes a name for use in a HOCON path if it contains a dot.</summary>
    public static string Quoted(string name) => name.Contains('.', StringComparison.Ordinal) ? HoconText.Quote(name) : name;

    /// <summary>Creates a configuration that consists of one named section.</summary>
    public static Config WrapSection(string name, HoconValue section)
    {
        var root = new HoconValue();
        var top = new HoconObject();
        top.Items.Add(name, section);
        root.Values.Add(top);
        return new Config(new HoconRoot(root));
    }

    private static string ReadMainName(Config config) =>
        config.WithFallback(RaftSettings.DefaultConfig()).GetString("raft.group") ?? string.Empty;

    /// <summary>
    /// Rewrites an error message that starts with a <c>raft.</c> path: uses the path in the group's section if the value was
    /// set there, and otherwise appends the group's name.
    /// </summary>
    private static string QualifyMessage(string message, string group, HoconValue section)
    {
        var path = SettingPath().Match(message);
        return path.Success && new Config(new HoconRoot(section)).HasPath(path.Groups[1].Value)
            ? $"{Path}.{Quoted(group)}.{message["raft.".Length..]}"
            : $"{message} (group '{group}')";
    }

    [GeneratedRegex(@"^raft\.([a-z-]+(?:\.[a-z-]+)*)")]
    private static partial Regex SettingPath();
}
