using Akka.Configuration;
using Akka.Configuration.Hocon;
using Raft.Commands.Settings;
using Raft.Hosting;
using static Raft.HoconText;

namespace Raft.Host.Settings;

/// <summary>Applies .NET configuration on top of the host's HOCON files.</summary>
internal static class HostConfiguration
{
    private const string LevelKey = "Logging:LogLevel:Default";

    private static readonly Dictionary<string, DeclaredSetting> Declared =
        SettingsBinder.SettingsOf(typeof(HostSettings)).ToDictionary(static setting => setting.Path);

    /// <summary>Applies the sections <c>Raft</c> and <c>Host</c>, and the log level.</summary>
    /// <exception cref="RaftConfigurationException">A value is malformed; the message names its key.</exception>
    public static Config Apply(Config hocon, IConfiguration configuration)
    {
        SettingValues.RequireValidText(configuration.GetSection("Host"));
        var config = ServerConfiguration.WithRaftSection(hocon, configuration);
        var scheme = AddressScheme.Of(config);
        var lines = Lines(configuration.GetSection("Host"), "host", NodeConfiguration.Defaults().GetValue("host"), scheme)
            .Concat(configuration[LevelKey] is { } level ? [$"akka.loglevel = {AkkaLevelOf(level)}"] : []);
        return lines.Aggregate(config, static (fallback, line) => ConfigurationFactory.ParseString(line).WithFallback(fallback));
    }

    /// <summary>Converts a section to HOCON. An unknown key is kept, so that it is reported like one in a file.</summary>
    private static IEnumerable<string> Lines(IConfigurationSection section, string path, HoconValue? defaults, string scheme)
    {
        switch (path)
        {
            case "host.seeds":
                return [$"akka.cluster.seed-nodes = {List(Elements(section).Select(seed => SeedAddress(seed, scheme)))}"];
            case "host.lock-groups" or "host.http.allowed-hosts":
                return [$"{path} = {List(Elements(section))}"];
            case "host.http.users":
                return Elements(section).Select(User);
            case var _ when Declared.TryGetValue(path, out var setting):
                return [$"{path} = {SettingValues.ToHocon(section, setting.Type)}"];
            case not "host" when section.Value is { } value:
                return [$"{path} = {Quote(value)}"];
        }

        var known = defaults?.GetObject()?.Items ?? [];
        return section.GetChildren().SelectMany(child =>
        {
            var key = known.Keys.Append("seeds").FirstOrDefault(candidate =>
                candidate.Replace("-", "", StringComparison.Ordinal).Equals(child.Key, StringComparison.OrdinalIgnoreCase));
            return Lines(child, $"{path}.{key ?? Quote(child.Key)}", known.GetValueOrDefault(key ?? ""), scheme);
        });
    }

    private static IEnumerable<string> Elements(IConfigurationSection section) =>
        section.Value?.Split(',', StringSplitOptions.TrimEntries)
            ?? section.GetChildren().Select(static child => child.Value ?? "");

    private static string List(IEnumerable<string> elements) => $"[{string.Join(", ", elements.Select(Quote))}]";

    private static string SeedAddress(string seed, string scheme) =>
        seed.Split(':') is [_, .., var port] && ushort.TryParse(port, out _)
        ? IpSpelling.OfAddress("Host:Seeds", $"{scheme}://{ServerConfiguration.SystemName}@{seed}")
        : throw new RaftConfigurationException($"Host:Seeds has '{seed}'; use host:port,host:port,…");

    // The error omits the value, to keep tokens out of the log.
    private static string User(string user) => user.Split(':', 3) is [var name, var role, var token] && ServerId.IsValid(name)
        ? $"host.http.users {{ {Quote(name)} {{ role = {Quote(role)}, token = {Quote(token)} }} }}"
        : throw new RaftConfigurationException("Host:Http:Users is malformed; use name:role:token,…");

    private static string AkkaLevelOf(string level) => level.Trim().ToUpperInvariant() switch
    {
        "TRACE" or "DEBUG" => "DEBUG",
        "INFORMATION" => "INFO",
        "WARNING" => "WARNING",
        "ERROR" or "CRITICAL" => "ERROR",
        "NONE" => "OFF",
        _ => throw new RaftConfigurationException($"{LevelKey} = '{level}': use Debug, Information, Warning or Error"),
    };
}
