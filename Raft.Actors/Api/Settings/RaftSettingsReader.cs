using System.Diagnostics.CodeAnalysis;
using Akka.Configuration;
using Hocon = Akka.Configuration.Hocon;

namespace Raft;

/// <summary>Reads <see cref="RaftSettings"/> from HOCON; each error names the setting.</summary>
internal static class RaftSettingsReader
{
    public static RaftSettings Read(Config config)
    {
        var complete = config.WithFallback(RaftSettings.DefaultConfig());
        var raft = complete.GetConfig("raft");
        var serverId = raft.GetString("server-id") ?? string.Empty;
        foreach (var (list, elements) in new[] { ("types", "type names"), ("object-formats", "json and hyperion") })
        {
            if (!IsList(raft.GetValue(list)))
            {
                throw new RaftConfigurationException($"raft.{list} = '{raft.GetString(list)}': must be a list of {elements}");
            }
        }

        var settings = new RaftSettings
        {
            InitialConfiguration = Servers(raft),
            Metadata = ReadMetadata(raft.GetValue("metadata")),
            Group = raft.GetString("group") ?? string.Empty,
            ServerId = serverId.Length == 0
                ? throw new RaftConfigurationException(
                    "raft.server-id = '': give each server of the group a unique id, as in Raft__ServerId=n1")
                : ParseServerId(serverId, "raft.server-id"),
        };
        return SettingsBinder.Bind(settings, complete).Validate();
    }

    /// <summary>Reads <c>raft.servers</c> from a root configuration.<inheritdoc cref="Servers" path="/exception"/></summary>
    public static Configuration ServersOf(Config config) =>
        Servers(config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft"));

    /// <summary>Reads <c>raft.servers</c>.</summary>
    /// <param name="raft">The <c>raft</c> section, including its defaults.</param>
    /// <exception cref="RaftConfigurationException">The list is malformed. The message names the invalid element.</exception>
    public static Configuration Servers(Config raft)
    {
        var value = raft.GetValue("servers");
        if (!IsList(value))
        {
            throw new RaftConfigurationException("raft.servers: must be a list of { id, address } objects");
        }

        var servers = ImmutableArray.CreateBuilder<Server>();
        foreach (var item in value.IsArray() ? value.GetArray() : [])
        {
            var elementPath = $"raft.servers[{servers.Count}]";
            if (item.GetObject() is not { } server)
            {
                throw new RaftConfigurationException(
                    $"{elementPath}: must be an object such as {{ id = n1, address = \"akka.tcp://raft@10.0.0.1:4053\" }}");
            }

            servers.Add(new Server(
                ParseServerId(ReadField(server, "id", elementPath), $"{elementPath}.id"),
                ValidateAddress(ReadField(server, "address", elementPath), $"{elementPath}.address"),
                ParseSuffrage(ReadField(server, "suffrage", elementPath, "voter"), $"{elementPath}.suffrage")));
        }

        try
        {
            return new Configuration(servers.ToImmutable());
        }
        catch (ArgumentException exception)
        {
            throw new RaftConfigurationException($"raft.servers: {exception.Message}", exception);
        }
    }

    private static ServerMetadata ReadMetadata(Hocon.HoconValue section)
    {
        var items = section.GetObject()?.Items
            ?? throw RaftSettings.Invalid("raft.metadata", section.GetString(), "must be a section such as { http = \"…\" }");
        var values = items.Select(static item => KeyValuePair.Create(item.Key, ReadString(item.Key, item.Value)));
        try
        {
            // The keys of a fallback come last, and may be written in another case.
            return new ServerMetadata(values.DistinctBy(static item => item.Key, StringComparer.OrdinalIgnoreCase));
        }
        catch (ArgumentException exception)
        {
            throw new RaftConfigurationException($"raft.metadata: {exception.Message}", exception);
        }

        static string ReadString(string key, Hocon.HoconValue value) => value.IsString()
            ? value.GetString() ?? string.Empty
            : throw new RaftConfigurationException($"raft.metadata: the value of '{key}' must be a string");
    }

    // HoconValue.IsArray() is false for an empty list, so inspect the parts. The parser keeps the space in "[…] }" as a part
    // of the value.
    private static bool IsList([NotNullWhen(true)] Hocon.HoconValue? value) =>
        value is not null && value.Values.Exists(static part => part.IsArray())
        && value.Values.TrueForAll(
            static part => part.IsArray() || (part.IsString() && string.IsNullOrWhiteSpace(part.GetString())));

    private static string ReadField(Hocon.HoconObject server, string key, string elementPath, string? fallback = null) =>
        server.GetKey(key)?.GetString() ?? fallback ?? throw new RaftConfigurationException($"{elementPath}: '{key}' is missing");

    private static string ValidateAddress(string text, string setting) =>
        Akka.Actor.Address.TryParse(text, out var address) && address.Host is not null && address.Port is not null
            ? IpSpelling.OfAddress(setting, text)
            : throw new RaftConfigurationException(
                $"{setting} = '{text}': must be an address such as akka.tcp://raft@10.0.0.1:4053");

    private static Suffrage ParseSuffrage(string text, string setting) => text.ToLowerInvariant() switch
    {
        "voter" => Suffrage.Voter,
        "nonvoter" => Suffrage.Nonvoter,
        _ => throw new RaftConfigurationException($"{setting} = '{text}': use voter or nonvoter"),
    };

    private static ServerId ParseServerId(string text, string setting)
    {
        try
        {
            return new ServerId(text);
        }
        catch (ArgumentException exception)
        {
            throw new RaftConfigurationException($"{setting}: {exception.Message}", exception);
        }
    }

    /// <summary>Parses one value of a root configuration that includes the defaults.</summary>
    /// <exception cref="RaftConfigurationException">The value is malformed.</exception>
    public static T ReadValue<T>(Config config, string path, SettingType type, Func<Hocon.HoconValue, T> parse)
    {
        var value = config.GetValue(path) ?? throw new InvalidOperationException($"{path} has no default in reference.conf.");
        try
        {
            return parse(value);
        }
        catch (Exception malformed) when (malformed is not RaftConfigurationException)
        {
            var remedy = type switch
            {
                SettingType.Duration => "use a duration such as 500ms, 5s or 2m, without a sign",
                SettingType.Size => "use a size such as 64KiB or 16MiB, or a number of bytes",
                SettingType.Boolean => "use on or off",
                _ => $"use a whole number, up to {int.MaxValue}",
            };
            throw new RaftConfigurationException($"{path} = '{value.GetString()}': {remedy}", malformed);
        }
    }
}
