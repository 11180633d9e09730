using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Raft;

/// <summary>A configuration key that matches no known setting.</summary>
/// <param name="Key">The unknown key, such as <c>raft.hartbeat-timeout</c>.</param>
/// <param name="Nearest">
/// The most similar known key. Equal to <paramref name="Key"/> if a section was assigned a single value.
/// </param>
internal sealed record UnknownKey(string Key, string Nearest)
{
    /// <inheritdoc />
    public override string ToString() => Key == Nearest
        ? $"{Key} is a section, so its value would be ignored; write {Key} {{ … }}"
        : $"{Key} is not a known setting; the closest match is {Nearest}";
}

/// <summary>
/// An Akka <c>Setup</c> that records that the keys under <c>raft</c> were already validated before the actor system was
/// created.
/// </summary>
internal sealed class ValidatedKeys : Akka.Actor.Setup.Setup;

/// <summary>Finds misspelled settings: keys that reference.conf does not define.</summary>
internal static class ConfigurationKeys
{
    /// <summary>
    /// Sections of <c>raft</c> that may contain keys beyond those in reference.conf: Akka dispatchers and mailboxes, server
    /// certificates, roles, metadata, and groups (which are checked separately).
    /// </summary>
    private static readonly ImmutableArray<string> UncheckedSections =
    [
        "raft.node-dispatcher", "raft.state-machine-dispatcher", "raft.node-mailbox", "raft.tls.servers", "raft.tls.roles",
        "raft.metadata", GroupSections.Path,
    ];

    /// <summary>The keys that all groups of an actor system share. A group's section cannot override them.</summary>
    private static readonly ImmutableArray<string> SharedKeys =
    [
        "group", "groups", "types", "object-formats", "remoting", "inbound-filter", "tls", "client-only", "persistence",
        "backup", "ready-before-bootstrap", "node-dispatcher", "state-machine-dispatcher", "disk-dispatcher", "node-mailbox",
        "rescue",
    ];

    /// <summary>
    /// The valid keys of an element of <c>raft.servers</c>. They are listed here because the list in reference.conf is empty.
    /// </summary>
    private static readonly ImmutableArray<string> ServerKeys = ["id", "address", "suffrage"];

    /// <summary>
    /// Finds the keys under <c>raft</c> that reference.conf does not define. A section with a <c>type</c>, <c>executor</c> or
    /// <c>mailbox-type</c> key is treated as an application's dispatcher or mailbox, and may contain any key.
    /// </summary>
    /// <param name="config">The configuration to check.</param>
    /// <param name="extensions">The default configuration of other packages, whose keys are also valid.</param>
    public static ImmutableArray<UnknownKey> FindUnknown(Config config, Config? extensions = null)
    {
        var reference = (extensions ?? Config.Empty).WithFallback(RaftSettings.DefaultConfig());
        var defined = reference.GetValue("raft").GetObject();
        return FindMisspelledSections(config, "raft", "akka")
            .AddRange(FindUnknownInSection(config, reference, "raft", UncheckedSections))
            .AddRange(config.HasPath("raft.servers") ? FindUnknownInServers(config.GetValue("raft.servers"), "raft.servers") : [])
            .AddRange(GroupSections.Sections(config).SelectMany(group => FindUnknownInGroup(group.Key, group.Value, defined)));
    }

    /// <summary>
    /// Finds the top-level keys that are meant for one of these sections, but that HOCON does not place there: <c>Raft</c> with a
    /// capital, a whole path in quotes, or the name of an environment variable.
    /// </summary>
    public static ImmutableArray<UnknownKey> FindMisspelledSections(Config config, params string[] sections) =>
    [
        .. from key in config.Root?.GetObject()?.Items.Keys.AsEnumerable() ?? []
           let path = key.Replace("__", ".", StringComparison.Ordinal).Replace(':', '.').ToLowerInvariant()
           where !sections.Contains(key) && sections.Contains(path.Split('.')[0])
           select new UnknownKey(key.Contains('.') ? HoconText.Quote(key) : key, path),
    ];

    private static IEnumerable<UnknownKey> FindUnknownInGroup(string group, HoconValue section, HoconObject defined)
    {
        var groupKeys = new HoconObject();
        foreach (var (name, value) in defined.Items.Where(static item => !SharedKeys.Contains(item.Key)))
        {
            groupKeys.Items.Add(name, value);
        }

        var configured = section.GetObject();
        var path = $"{GroupSections.Path}.{GroupSections.Quoted(group)}";
        var unknown = new List<string>();
        Collect(configured, groupKeys, path, [$"{path}.metadata"], unknown);
        var candidates = Paths(groupKeys, path, []).ToArray();
        return unknown
            .Select(key => new UnknownKey(key, IsShared(key[(path.Length + 1)..])
                ? $"raft{key[path.Length..]}"
                : Nearest(key, candidates)))
            .Concat(configured.Items.TryGetValue("servers", out var servers)
                ? FindUnknownInServers(servers, $"{path}.servers")
                : []);
    }

    /// <summary>Returns whether all groups of an actor system share a key, given without the <c>raft.</c> prefix.</summary>
    public static bool IsShared(string key) => SharedKeys.Contains(key.Split('.')[0]);

    private static IEnumerable<UnknownKey> FindUnknownInServers(HoconValue servers, string path)
    {
        if (!servers.IsArray())
        {
            return [];
        }

        return servers.GetArray().Select((server, position) => (Server: server, Path: $"{path}[{position}]"))
            .Where(static element => element.Server.IsObject())
            .SelectMany(static element => element.Server.GetObject().Items.Keys
                .Where(static key => !ServerKeys.Contains(key))
                .Select(key => new UnknownKey(
                    $"{element.Path}.{key}",
                    $"{element.Path}.{ServerKeys.MinBy(candidate => EditDistance(key, candidate))}")));
    }

    /// <summary>Finds the keys of a section that the reference configuration does not define.</summary>
    /// <param name="config">The configuration to check.</param>
    /// <param name="reference">The configuration that defines all valid keys.</param>
    /// <param name="section">The name of the top-level section.</param>
    /// <param name="uncheckedSections">The paths of subsections that may contain any key.</param>
    public static ImmutableArray<UnknownKey> FindUnknownInSection(
        Config config, Config reference, string section, ImmutableArray<string> uncheckedSections)
    {
        ArgumentNullException.ThrowIfNull(config);
        ArgumentNullException.ThrowIfNull(reference);
        if (!config.HasPath(section) || !config.GetValue(section).IsObject())
        {
            return [];
        }

        var defined = reference.GetValue(section).GetObject();
        var unknown = new List<string>();
        Collect(config.GetValue(section).GetObject(), defined, section, uncheckedSections, unknown);
        if (unknown.Count == 0)
        {
            return [];
        }

        // The candidates include sections, so a section that was assigned a single value is its own closest match.
        var all = Paths(defined, section, uncheckedSections).ToArray();
        return [.. unknown.Select(key => new UnknownKey(key, Nearest(key, all)))];
    }

    private static string Nearest(string key, IEnumerable<string> candidates) =>
        candidates.MinBy(candidate => (Distance(key, candidate), candidate.Length))!;

    private static void Collect(
        HoconObject configured,
        HoconObject defined,
        string prefix,
        ImmutableArray<string> uncheckedSections,
        List<string> unknown)
    {
        foreach (var (name, value) in configured.Items)
        {
            var path = $"{prefix}.{name}";
            if (uncheckedSections.Contains(path))
            {
                continue;
            }

            if (!defined.Items.TryGetValue(name, out var reference))
            {
                if (!value.IsObject() || !IsDispatcherOrMailbox(value.GetObject()))
                {
                    unknown.Add(path);
                }
            }
            else if (reference.IsObject() && value.IsObject())
            {
                Collect(value.GetObject(), reference.GetObject(), path, uncheckedSections, unknown);
            }
            else if (reference.IsObject())
            {
                unknown.Add(path);
            }
        }
    }

    private static bool IsDispatcherOrMailbox(HoconObject section) =>
        section.Items.ContainsKey("type") || section.Items.ContainsKey("executor") || section.Items.ContainsKey("mailbox-type");

    private static IEnumerable<string> Paths(HoconObject section, string prefix, ImmutableArray<string> uncheckedSections) =>
        section.Items.SelectMany(item =>
        {
            var path = $"{prefix}.{item.Key}";
            return item.Value.IsObject() && !uncheckedSections.Contains(path)
                ? Paths(item.Value.GetObject(), path, uncheckedSections).Prepend(path)
                : [path];
        });

    /// <summary>
    /// Returns the edit distance between two keys. A correct name in the wrong section counts as a close match.
    /// </summary>
    private static int Distance(string key, string candidate)
    {
        var whole = EditDistance(key, candidate);
        var last = EditDistance(key[(key.LastIndexOf('.') + 1)..], candidate[(candidate.LastIndexOf('.') + 1)..]);
        return Math.Min(whole, last + 2);
    }

    /// <summary>Returns the Levenshtein distance between two strings.</summary>
    public static int EditDistance(string from, string to)
    {
        var row = Enumerable.Range(0, to.Length + 1).ToArray();
        for (var i = 1; i <= from.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= to.Length; j++)
            {
                var replaced = diagonal + (from[i - 1] == to[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(Math.Min(row[j], row[j - 1]) + 1, replaced);
            }
        }

        return row[^1];
    }
}
