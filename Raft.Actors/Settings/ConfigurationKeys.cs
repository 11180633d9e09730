using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Raft.Actors.Settings;

/// <summary>A key of a configuration that no setting has.</summary>
/// <param name="Key">The key, as in <c>raft.hartbeat-timeout</c>.</param>
/// <param name="Nearest">The known key that is most like it; the same key, if it is a section and was given a value.</param>
internal sealed record UnknownKey(string Key, string Nearest)
{
    /// <inheritdoc />
    public override string ToString() => Key == Nearest
        ? $"{Key} is a section, and its value would be passed over; write {Key} {{ … }}"
        : $"{Key} is no setting; the nearest is {Nearest}";
}

/// <summary>Marks an actor system whose keys below <c>raft</c> were validated before it was created.</summary>
internal sealed class ValidatedKeys : Akka.Actor.Setup.Setup;

/// <summary>Finds misspelt settings: keys that the reference does not have.</summary>
internal static class ConfigurationKeys
{
    /// <summary>
    /// Sections of <c>raft</c> with more keys than reference.conf shows: dispatchers and mailboxes, which are Akka's, and the
    /// servers' certificates.
    /// </summary>
    private static readonly ImmutableArray<string> Free =
    [
        "raft.node-dispatcher", "raft.chained-dispatcher", "raft.state-machine-dispatcher", "raft.intake-mailbox",
        "raft.tls.servers", GroupSections.Path,
    ];

    /// <summary>The keys that all groups of an actor system share, so that a group's own section has no such key.</summary>
    private static readonly ImmutableArray<string> Shared =
    [
        "group", "groups", "types", "object-formats", "remoting", "door", "tls", "client-only", "persistence",
        "node-dispatcher", "chained-dispatcher", "state-machine-dispatcher", "intake-mailbox",
    ];

    /// <summary>The keys of an element of <c>raft.servers</c>. The reference's list is empty, and shows none.</summary>
    private static readonly ImmutableArray<string> OfServer = ["id", "address", "suffrage"];

    /// <summary>
    /// Finds the keys below <c>raft</c> that reference.conf does not have. A section with a <c>type</c>, <c>executor</c> or
    /// <c>mailbox-type</c> counts as a dispatcher or mailbox of the application, and may have any key.
    /// </summary>
    /// <param name="config">The configuration to check.</param>
    /// <param name="extensions">The defaults of other packages, whose keys are known too.</param>
    public static ImmutableArray<UnknownKey> UnknownIn(Config config, Config? extensions = null)
    {
        var reference = (extensions ?? Config.Empty).WithFallback(RaftSettings.DefaultConfig());
        var known = reference.GetValue("raft").GetObject();
        return Unknown(config, reference, "raft", Free)
            .AddRange(config.HasPath("raft.servers") ? UnknownInServers(config.GetValue("raft.servers"), "raft.servers") : [])
            .AddRange(GroupSections.Sections(config).SelectMany(group => UnknownInGroup(group.Key, group.Value, known)));
    }

    private static IEnumerable<UnknownKey> UnknownInGroup(string group, HoconValue section, HoconObject known)
    {
        var own = new HoconObject();
        foreach (var (name, value) in known.Items.Where(static item => !Shared.Contains(item.Key)))
        {
            own.Items.Add(name, value);
        }

        var (given, path) = (section.GetObject(), $"{GroupSections.Path}.{GroupSections.Quoted(group)}");
        var unknown = new List<string>();
        Collect(given, own, path, [], unknown);
        var candidates = Paths(own, path, []).ToArray();
        return unknown
            .Select(key => new UnknownKey(key, IsShared(key[(path.Length + 1)..])
                ? $"raft{key[path.Length..]}"
                : Nearest(key, candidates)))
            .Concat(given.Items.TryGetValue("servers", out var servers) ? UnknownInServers(servers, $"{path}.servers") : []);
    }

    /// <summary>Whether all groups of an actor system share a key, which is given without <c>raft.</c></summary>
    public static bool IsShared(string key) => Shared.Contains(key.Split('.')[0]);

    private static IEnumerable<UnknownKey> UnknownInServers(HoconValue servers, string path)
    {
        if (!servers.IsArray())
        {
            return [];
        }

        return servers.GetArray().Select((server, place) => (Server: server, Path: $"{path}[{place}]"))
            .Where(static element => element.Server.IsObject())
            .SelectMany(static element => element.Server.GetObject().Items.Keys
                .Where(static key => !OfServer.Contains(key))
                .Select(key => new UnknownKey(
                    $"{element.Path}.{key}",
                    $"{element.Path}.{OfServer.MinBy(candidate => Edits(key, candidate))}")));
    }

    /// <summary>Finds the keys of a section that its reference does not have.</summary>
    /// <param name="config">The configuration to check.</param>
    /// <param name="reference">All keys that there are.</param>
    /// <param name="section">The section's name, at the top.</param>
    /// <param name="free">Sections that may hold any key.</param>
    public static ImmutableArray<UnknownKey> Unknown(Config config, Config reference, string section, ImmutableArray<string> free)
    {
        ArgumentNullException.ThrowIfNull(config);
        ArgumentNullException.ThrowIfNull(reference);
        if (!config.HasPath(section) || !config.GetValue(section).IsObject())
        {
            return [];
        }

        var known = reference.GetValue(section).GetObject();
        var unknown = new List<string>();
        Collect(config.GetValue(section).GetObject(), known, section, free, unknown);
        if (unknown.Count == 0)
        {
            return [];
        }

        // A section that was given a value is its own nearest.
        var all = Paths(known, section, free).ToArray();
        return [.. unknown.Select(key => new UnknownKey(key, Nearest(key, all)))];
    }

    private static string Nearest(string key, IEnumerable<string> candidates) =>
        candidates.MinBy(candidate => (Distance(key, candidate), candidate.Length))!;

    private static void Collect(
        HoconObject given, HoconObject known, string prefix, ImmutableArray<string> free, List<string> unknown)
    {
        foreach (var (name, value) in given.Items)
        {
            var path = $"{prefix}.{name}";
            if (free.Contains(path))
            {
                continue;
            }

            if (!known.Items.TryGetValue(name, out var reference))
            {
                if (!value.IsObject() || !IsOfAkka(value.GetObject()))
                {
                    unknown.Add(path);
                }
            }
            else if (reference.IsObject() && value.IsObject())
            {
                Collect(value.GetObject(), reference.GetObject(), path, free, unknown);
            }
            else if (reference.IsObject())
            {
                unknown.Add(path);
            }
        }
    }

    private static bool IsOfAkka(HoconObject section) =>
        section.Items.ContainsKey("type") || section.Items.ContainsKey("executor") || section.Items.ContainsKey("mailbox-type");

    private static IEnumerable<string> Paths(HoconObject section, string prefix, ImmutableArray<string> free) =>
        section.Items.SelectMany(item =>
        {
            var path = $"{prefix}.{item.Key}";
            return item.Value.IsObject() && !free.Contains(path)
                ? Paths(item.Value.GetObject(), path, free).Prepend(path)
                : [path];
        });

    /// <summary>How many letters differ. A key that stands in the wrong section counts as near.</summary>
    private static int Distance(string key, string candidate)
    {
        var whole = Edits(key, candidate);
        var last = Edits(key[(key.LastIndexOf('.') + 1)..], candidate[(candidate.LastIndexOf('.') + 1)..]);
        return Math.Min(whole, last + 2);
    }

    /// <summary>How many letters must be added, removed or replaced to make one text of the other.</summary>
    public static int Edits(string from, string to)
    {
        var row = Enumerable.Range(0, to.Length + 1).ToArray();
        for (var i = 1; i <= from.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= to.Length; j++)
            {
                var replaced = diagonal + (from[i - 1] == to[j - 1] ? 0 : 1);
                (diagonal, row[j]) = (row[j], Math.Min(Math.Min(row[j], row[j - 1]) + 1, replaced));
            }
        }

        return row[^1];
    }
}
