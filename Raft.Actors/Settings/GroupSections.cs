using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Raft.Actors.Settings;

/// <summary>
/// The section <c>raft.groups</c>, for a process with several groups: a section for each, named as the group, with the settings
/// in which it differs from <c>raft</c>.
/// </summary>
internal static partial class GroupSections
{
    /// <summary>The section's path.</summary>
    public const string Path = "raft.groups";

    // Each of a thousand groups asks the same configuration, several times.
    private static readonly ConditionalWeakTable<Config, ImmutableDictionary<string, HoconValue>> Known = [];

    /// <summary>
    /// The names of a process's groups: those of the sections, <c>raft.group</c> first if it is among them; or that one alone if
    /// there are no sections.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The section is malformed; the message names the place.</exception>
    public static ImmutableArray<string> Names(Config config)
    {
        var main = MainOf(config);
        var sections = Sections(config);
        return sections.IsEmpty ? [main] : [.. sections.Keys.OrderBy(name => name != main).ThenBy(static name => name)];
    }

    /// <summary>The group that is meant where none is named: <c>raft.group</c>.</summary>
    /// <exception cref="RaftConfigurationException">There are sections, and none of them is this group's.</exception>
    public static string Main(Config config)
    {
        var main = MainOf(config);
        var sections = Sections(config);
        return sections.IsEmpty || sections.ContainsKey(main) ? main : throw new RaftConfigurationException(
            $"raft.group = '{main}': is none of {Path} ({string.Join(", ", sections.Keys.Order())}); "
            + "set it to the one that is meant where no group is named");
    }

    /// <summary>A configuration whose section <c>raft</c> is that of one group.</summary>
    /// <exception cref="RaftConfigurationException">There are sections, and none of them is this group's.</exception>
    public static Config Of(Config config, string group)
    {
        RaftSettings.Check(
            ServerId.IsValid(group), "raft.group", group, $"use 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -");
        var sections = Sections(config);
        var own = ConfigurationFactory.ParseString($"raft.group = {HoconText.Quote(group)}");
        return sections.IsEmpty ? own.WithFallback(config)
            : sections.TryGetValue(group, out var section) ? own.WithFallback(Under("raft", section)).WithFallback(config)
            : throw new RaftConfigurationException(
                $"{Path}: there is no group '{group}', only {string.Join(", ", sections.Keys.Order())}; "
                + $"correct the name, or add {Path}.{Quoted(group)} {{}}");
    }

    /// <summary>Reads a group's settings. An error names the place where the wrong value is.</summary>
    public static T Read<T>(Config config, string group, Func<Config, T> read)
    {
        var own = Of(config, group);
        try
        {
            return read(own);
        }
        catch (RaftConfigurationException wrong) when (
            wrong.GetType() == typeof(RaftConfigurationException) && !Sections(config).IsEmpty)
        {
            throw new RaftConfigurationException(Locate(wrong.Message, group, Sections(config)[group]), wrong);
        }
    }

    /// <summary>The sections by the names of their groups.</summary>
    public static ImmutableDictionary<string, HoconValue> Sections(Config config) => Known.GetValue(config, ReadSections);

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
                $"{Path} = '{groups}': must be a section with one for each group, as in {Path}.ledger {{}}");
        }

        foreach (var (name, value) in groups.GetObject().Items)
        {
            RaftSettings.Check(
                ServerId.IsValid(name), Path, name,
                $"is no name of a group; use 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -");
            RaftSettings.Check(
                value.IsObject(), $"{Path}.{Quoted(name)}", value,
                $"must be a section with the group's own settings, as in {Quoted(name)} {{ heartbeat-timeout = 500ms }}");
        }

        return groups.GetObject().Items.ToImmutableDictionary(StringComparer.Ordinal);
    }

    /// <summary>A name as it stands in a path.</summary>
    public static string Quoted(string name) => name.Contains('.', StringComparison.Ordinal) ? HoconText.Quote(name) : name;

    /// <summary>A configuration that has one section.</summary>
    public static Config Under(string name, HoconValue section)
    {
        var (root, top) = (new HoconValue(), new HoconObject());
        top.Items.Add(name, section);
        root.Values.Add(top);
        return new Config(new HoconRoot(root));
    }

    private static string MainOf(Config config) =>
        config.WithFallback(RaftSettings.DefaultConfig()).GetString("raft.group") ?? string.Empty;

    /// <summary>A message begins with the setting's path, below <c>raft</c>.</summary>
    private static string Locate(string message, string group, HoconValue section)
    {
        var path = SettingPath().Match(message);
        return path.Success && new Config(new HoconRoot(section)).HasPath(path.Groups[1].Value)
            ? $"{Path}.{Quoted(group)}.{message["raft.".Length..]}"
            : $"{message} (group '{group}')";
    }

    [GeneratedRegex(@"^raft\.([a-z-]+(?:\.[a-z-]+)*)")]
    private static partial Regex SettingPath();
}
