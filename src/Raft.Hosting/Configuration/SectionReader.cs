using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Microsoft.Extensions.Configuration;
using static Raft.Hosting.SettingValues;
using static Raft.HoconText;

namespace Raft.Hosting;

/// <summary>
/// Converts a .NET configuration section to HOCON. The valid keys are those of reference.conf, and their types are those of
/// the properties that declare them.
/// </summary>
/// <param name="root">The configuration section.</param>
/// <param name="systemName">The actor system name used to complete addresses that have only a host and a port.</param>
/// <param name="groups">The names of this process's groups.</param>
/// <param name="reference">The default settings of the packages other than Raft.Actors.</param>
/// <param name="records">The records that declare the settings of all packages.</param>
/// <param name="hocon">The application's HOCON, which the section overrides.</param>
internal sealed partial class SectionReader(
    IConfigurationSection root, string systemName, IReadOnlyList<string> groups, Config reference, IEnumerable<Type> records,
    Config hocon)
{
    private const string Tcp = ListeningAddress.Tcp;

    /// <summary>The keys that exist only in the .NET section. They are shorthands for Akka.NET settings.</summary>
    private static readonly string[] Shorthands = ["address", "listen", "hocon", "tls.certificate", "tls.password"];

    private readonly HoconObject _reference = ConfigurationFactory
        .ParseString(string.Join('\n', Shorthands.Select(static key => $"raft.{key} = \"\"")))
        .WithFallback(reference).WithFallback(RaftSettings.DefaultConfig()).GetValue("raft").GetObject();

    private readonly Dictionary<string, DeclaredSetting> _declared =
        SettingsBinder.SettingsOf(records).ToDictionary(static setting => setting.Path);

    private readonly Config _fallback =
        TlsOf(root.GetSection("Tls")).WithSafeFallback(HoconOf(root.GetSection("Hocon"))).WithSafeFallback(hocon);

    /// <summary>Converts the configuration section to HOCON, with the application's HOCON as a fallback.</summary>
    /// <exception cref="RaftConfigurationException">A key is unknown, or a value is malformed.</exception>
    public Config Read()
    {
        RequireValidText(root);
        var config = ConfigurationFactory.ParseString($"raft {Section(root, _reference, string.Empty, isGroupSection: false)}")
            .WithFallback(_fallback);
        return ListenSettings(config).WithFallback(config);
    }

    /// <summary>Returns the type of a setting, given its path below <c>raft</c>.</summary>
    public SettingType TypeOf(string path, HoconValue defaultValue) => path switch
    {
        _ when _declared.TryGetValue($"raft.{path}", out var setting) => setting.Type,

        // No property declares the remaining keys. Akka.NET reads them, or code that needs more than their values.
        "remoting.transport" or "tls.clients" or "tls.default-role" or "tls.identities" => SettingType.Choice,
        "object-formats" => SettingType.Choices,
        "inbound-filter.serializers" or "types" => SettingType.List,
        "backup.except-groups" or "backup.encryption-key" => SettingType.Names,
        "node-mailbox.max-bytes" => SettingType.Size,
        _ when defaultValue.GetString() is "on" or "off" => SettingType.Boolean,
        _ when int.TryParse(defaultValue.GetString(), out _) => SettingType.Integer,
        _ => SettingType.Text,
    };

    /// <summary>Replaces the HOCON paths in an error message with the corresponding configuration keys.</summary>
    public string ToSectionPaths(string message) => HoconPath().Replace(
        message.Replace(ListeningAddress.HostAndPort, "raft.address", StringComparison.Ordinal)
            .Replace($"{Tcp}.port", "the port in raft.servers or raft.address", StringComparison.Ordinal)
            .Replace($"{Tcp}.ssl.certificate.path", "raft.tls.certificate", StringComparison.Ordinal)
            .Replace($"{Tcp}.ssl.certificate.password", "raft.tls.password", StringComparison.Ordinal),
        path => root.Path + (path.Groups["group"].Success ? $":Groups:{path.Groups["group"].Value}" : string.Empty)
            + string.Concat(path.Groups["key"].Captures.Select(static key => $":{Pascal(key.Value)}")));

    private static string Pascal(string key) => string.Concat(
        key.Split('-', StringSplitOptions.RemoveEmptyEntries).Select(static word => char.ToUpperInvariant(word[0]) + word[1..]));

    private static bool HasKey(IConfigurationSection section, string key) =>
        section.Key.Equals(key, StringComparison.OrdinalIgnoreCase);

    private static string Block(IEnumerable<string> lines) => $"{{\n{string.Join('\n', lines)}\n}}";

    // These two messages omit the value, because it may be a password under the wrong key.
    private static RaftConfigurationException UnknownKey(IConfigurationSection section, IEnumerable<string> knownKeys) => new(
        $"{section.Path} is not a known setting; the closest match is {ConfigurationPath.GetParentPath(section.Path)}:"
        + knownKeys.MinBy(key => ConfigurationKeys.EditDistance(section.Key.ToUpperInvariant(), key.ToUpperInvariant())));

    private static IEnumerable<IConfigurationSection> Children(IConfigurationSection section) =>
        string.IsNullOrEmpty(section.Value)
            ? section.GetChildren()
            : throw new RaftConfigurationException($"{section.Path} is a section and takes no value; set the keys below it");

    private static Config HoconOf(IConfigurationSection section)
    {
        try
        {
            return Text(section) is { Length: > 0 } text ? ConfigurationFactory.ParseString(text) : Config.Empty;
        }
        catch (FormatException malformed)
        {
            throw new RaftConfigurationException($"{section.Path} is not HOCON: {malformed.Message}", malformed);
        }
    }

    private static Config TlsOf(IConfigurationSection tls) => Text(tls.GetSection("Certificate")) is not { Length: > 0 } file
        ? Config.Empty
        : ConfigurationFactory.ParseString($$"""
            {{Tcp}} {
              enable-ssl = true
              ssl {
                certificate { path = {{Quote(file)}}, password = {{Quote(Text(tls.GetSection("Password")))}} }
                suppress-validation = false
                require-mutual-authentication = true
                validate-certificate-hostname = true
              }
            }
            """);

    [GeneratedRegex("""(?<=^|[ (])raft(\.groups\.("(?<group>[^"]+)"|(?<group>[\w-]+)))?(\.(?<key>[a-z][a-z-]*))+""")]
    private static partial Regex HoconPath();

    private string Section(IConfigurationSection section, HoconObject schema, string prefix, bool isGroupSection)
    {
        var lines = new List<string>();
        foreach (var child in Children(section))
        {
            var key = schema.Items.Keys.FirstOrDefault(candidate => HasKey(child, Pascal(candidate)))
                ?? throw UnknownKey(child, schema.Items.Keys.Select(Pascal));
            var path = prefix + key;
            if (isGroupSection && (ConfigurationKeys.IsShared(path) || Shorthands.Contains(path)))
            {
                throw new RaftConfigurationException(
                    $"{child.Path}: this setting is shared by all groups; move it to {root.Path}:{Pascal(key)}");
            }

            if (child.Exists() && !Shorthands.Contains(path))
            {
                lines.Add($"{key} = {Value(child, schema.Items[key], path, isGroupSection)}");
            }
        }

        return Block(lines);
    }

    private string Value(IConfigurationSection section, HoconValue defaultValue, string path, bool isGroupSection) => path switch
    {
        "servers" => $"[{string.Join(", ", Servers(section))}]",
        "groups" => Block(Children(section).Select(group =>
            $"{Quote(GroupName(group))} {Section(group, _reference, string.Empty, isGroupSection: true)}")),
        "tls.roles" => Block(
            Children(section).Select(static client => $"{Quote(client.Key)} = {Quote(client.Value?.ToLowerInvariant() ?? "")}")),
        "metadata" => Block(
            Children(section).Select(static item => $"{Quote(item.Key.ToLowerInvariant())} = {Quote(Text(item))}")),
        "tls.servers" => Block(
            Children(section).Select(static server => $"{Quote(server.Key)} = {ToHocon(server, SettingType.List)}")),
        "tls.authority" when section.GetChildren().Any() => ToHocon(section, SettingType.List),
        _ when defaultValue.IsObject() => Section(section, defaultValue.GetObject(), path + ".", isGroupSection),
        _ => ToHocon(section, TypeOf(path, defaultValue)),
    };

    private string GroupName(IConfigurationSection section) =>
        groups.FirstOrDefault(name => HasKey(section, name)) ?? throw new RaftConfigurationException(
            $"{section.Path}: the process has no such group, only {string.Join(", ", groups)}; correct the name, or remove it");

    private IEnumerable<string> Servers(IConfigurationSection section) => string.IsNullOrEmpty(section.Value)
        ? section.GetChildren().Select(Server)
        : section.Value.Split(',', StringSplitOptions.TrimEntries).Select(server => server.Split('@', 2) is [var id, var address]
            ? Server(section, id, address)
            : throw InvalidValue(section, "use n1@host:port,n2@host:port,…"));

    private string Server(IConfigurationSection section)
    {
        string[] fields = ["Id", "Address", "Suffrage"];
        return section.GetChildren().FirstOrDefault(field => !fields.Any(known => HasKey(field, known))) is { } unknown
            ? throw UnknownKey(unknown, fields)
            : Server(
                section,
                section["Id"]?.Trim() ?? section.Key,
                (section.Value ?? section["Address"])?.Trim(),
                section["Suffrage"]?.Trim().ToLowerInvariant());
    }

    private string Server(IConfigurationSection section, string id, string? address, string? suffrage = null)
    {
        RaftSettings.Check(
            ServerId.IsValid(id), section.Path, id, $"an id has 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -");
        suffrage ??= "voter";
        RaftSettings.Check(suffrage is "voter" or "nonvoter", $"{section.Path}:Suffrage", suffrage, "use Voter or Nonvoter");
        return $"{{ id = {Quote(id)}, address = {Quote(AddressOf(section, address).ToString())}, suffrage = {suffrage} }}";
    }

    private Address AddressOf(IConfigurationSection section, string? text)
    {
        var scheme = AddressScheme.Of(_fallback);
        var whole = text?.Contains("://", StringComparison.Ordinal) == true ? text : $"{scheme}://{systemName}@{text}";
        return Address.TryParse(whole, out var address) && address is { Host.Length: > 0, Port: >= 0 and <= ushort.MaxValue }
            && address.Protocol.StartsWith("akka.", StringComparison.Ordinal)
            && Uri.IsWellFormedUriString(whole, UriKind.Absolute)
            ? address.WithHost(IpSpelling.OfHost(section.Path, address.Host))
            : throw new RaftConfigurationException($"{section.Path} = '{text}': use host and port, such as 10.0.0.1:4053");
    }

    /// <summary>Returns the Akka.Remote settings for this server's advertised address and its bind address.</summary>
    private Config ListenSettings(Config config)
    {
        var advertised = ReadAddress("Address");
        var listening = ReadAddress("Listen");
        if ((listening ?? advertised) is not { } bindAddress)
        {
            return Config.Empty;
        }

        var first = GroupSections.ForGroup(config, GroupSections.Names(config)[0]);
        if (first.GetBoolean("raft.discovery.enabled", false))
        {
            advertised ??= bindAddress.Host is "0.0.0.0" or "[::]"
                ? bindAddress.WithHost(System.Net.Dns.GetHostName())
                : bindAddress;
        }

        advertised ??= RaftSettingsReader.ServersOf(first).Servers
            .Where(server => server.Id.Value == first.GetString("raft.server-id", string.Empty))
            .Select(static server => Address.Parse(server.Address))
            .FirstOrDefault() ?? throw InvalidValue(
                root.GetSection("Listen"),
                $"{root.Path}:Servers does not list {root.Path}:ServerId; set {root.Path}:Address to the address at which "
                    + "other servers reach this one");
        return $$"""
            {{Tcp}} {
              hostname = {{Quote(bindAddress.Host!)}}, port = {{bindAddress.Port}}
              public-hostname = {{Quote(advertised.Host!)}}, public-port = {{advertised.Port}}
            }
            """;

        Address? ReadAddress(string key) =>
            Text(root.GetSection(key)) is { Length: > 0 } text ? AddressOf(root.GetSection(key), text) : null;
    }
}
