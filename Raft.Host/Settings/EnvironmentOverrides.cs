using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text;
using Akka.Configuration;
using Raft.Settings;

namespace Raft.Host.Settings;

/// <summary>
/// Maps environment variables, intended for containers, to settings. They override the configuration files.
/// </summary>
internal static class EnvironmentOverrides
{
    /// <summary>
    /// The environment variable with the bearer token that CLI commands authenticate with (<c>host.http.users</c>). Servers
    /// ignore it.
    /// </summary>
    public const string TokenVariable = "RAFT_HTTP_TOKEN";

    /// <summary>The environment variable with the server URLs that CLI commands contact. Servers ignore it.</summary>
    public const string UrlVariable = "RAFT_URL";

    private const string Prefix = "RAFT_";
    private const string Tcp = "akka.remote.dot-netty.tcp";
    private const string CertificateHelp = "this server's certificate, a .pfx file; enables mutual TLS";
    private const string SeedsHelp = "with discovery: the seed nodes, host:port,host:port,...";
    private const string BootstrapHelp = "with discovery: bootstrap with exactly this many servers; 0: wait to be added";
    private const string HostHelp = "the host to listen on and advertise; default: this server's entry in RAFT_SERVERS";

    /// <summary>All supported variables, in the order in which <c>--help</c> lists them.</summary>
    public static readonly ImmutableArray<EnvironmentVariable> Table =
    [
        StringVariable("RAFT_SERVER_ID", "raft.server-id", "this server's id, such as n1"),
        StringVariable("RAFT_GROUP", "raft.group", "the group's name"),
        new("RAFT_TLS_CERTIFICATE", $"{Tcp}: enable-ssl, ssl", CertificateHelp, Certificate),
        StringVariable("RAFT_TLS_PASSWORD", $"{Tcp}.ssl.certificate.password", "the certificate's password, if it has one"),
        StringVariable(
            "RAFT_TLS_AUTHORITY", "raft.tls.authority", "the group's CA certificate, a .pem file; enables identity checks"),
        StringVariable("RAFT_TLS_IDENTITIES", "raft.tls.identities", "auto, off, log or on"),
        StringVariable("RAFT_INSECURE", "host.insecure", "http or on: allow unprotected listening on non-loopback addresses"),
        new("RAFT_SERVERS", "raft.servers", "the initial configuration, n1@host:port,n2@host:port,...", Servers),
        new("RAFT_SEEDS", "akka.cluster.seed-nodes", SeedsHelp, Seeds),
        new("RAFT_BOOTSTRAP_EXPECT", "raft.discovery.bootstrap-expect", BootstrapHelp, BootstrapExpect),
        new("RAFT_HOST", $"{Tcp}.hostname, public-hostname", HostHelp, Host),
        StringVariable("RAFT_BIND_HOST", $"{Tcp}.hostname", "the address to bind to, if it differs, such as 0.0.0.0"),
        new("RAFT_PORT", $"{Tcp}.port", "the port for peer traffic; default: this server's entry in RAFT_SERVERS", Port),
        StringVariable("RAFT_HTTP_URL", "host.http-url", "the HTTP listen URL, such as http://*:8080"),
        new("RAFT_HTTP_PORT", "host.http-url", "overrides only the port of the HTTP listen URL", HttpPort),
        new("RAFT_HTTP_ADDRESSES", "host.http-addresses", "with redirect: n1=http://host:port,n2=...", HttpAddresses),
        new("RAFT_HTTP_ALLOWED_HOSTS", "host.http.allowed-hosts", "the allowed values of the Host header, name,*.domain,...",
            AllowedHosts),
        new("RAFT_HTTP_USERS", "host.http.users", "the HTTP users, name:role:token,...", Users),
        StringVariable("RAFT_WRITES_ON_FOLLOWER", "host.writes-on-follower", "forward or redirect"),
        StringVariable("RAFT_DATA", "raft.storage.directory", "the directory for the journal and snapshots"),
        StringVariable("RAFT_STORAGE_PROVIDER", "raft.storage.provider", "files, sqlite or postgres"),
        StringVariable("RAFT_STORAGE_CONNECTION_STRING", "raft.storage.connection-string", "for postgres"),
        StringVariable("RAFT_LOG_FORMAT", "host.log-format", "text or json"),
        new("RAFT_LOG_LEVEL", "akka.loglevel", "debug, info, warning or error", LogLevel),
    ];

    /// <summary>Applies the environment variables on top of a configuration.</summary>
    /// <exception cref="RaftConfigurationException">A variable is malformed; the message names it.</exception>
    public static Config Apply(Config config, IReadOnlyDictionary<string, string> environment)
    {
        foreach (var variable in Table)
        {
            // docker-compose passes an unset variable as an empty string.
            if (environment.TryGetValue(variable.Name, out var value) && value.Length > 0)
            {
                var hocon = variable.ToHocon(new EnvironmentValue(variable.Name, value, config));
                config = ConfigurationFactory.ParseString(hocon).WithFallback(config);
            }
        }

        return config;
    }

    /// <summary>
    /// Returns the variables that start with <c>RAFT_</c> but are not supported, and are probably misspelled.
    /// </summary>
    public static IEnumerable<string> Unknown(IReadOnlyDictionary<string, string> environment) => environment.Keys
        .Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal)
            && name is not (TokenVariable or UrlVariable) && Table.All(variable => variable.Name != name))
        .Order(StringComparer.Ordinal);

    /// <summary>Defines a variable whose value is used verbatim as the setting's value.</summary>
    private static EnvironmentVariable StringVariable(string name, string setting, string help) =>
        new(name, setting, help, value => $"{setting} = {HoconText.Quote(value.Text)}");

    private static string Host(EnvironmentValue value) =>
        $"{Tcp} {{ hostname = {HoconText.Quote(value.Text)}, public-hostname = {HoconText.Quote(value.Text)} }}";

    private static string Port(EnvironmentValue value) => $"{Tcp}.port = {PortNumber(value, value.Text)}";

    private static string HttpPort(EnvironmentValue value)
    {
        var url = value.Config.GetString("host.http-url");
        return HttpEndpoint.TryParse(url, out var endpoint)
            ? $"host.http-url = {HoconText.Quote(endpoint.WithPort(PortNumber(value, value.Text)).ToString())}"
            : throw value.Invalid($"host.http-url = '{url}' has no port to replace; use http://address:port");
    }

    private static string Certificate(EnvironmentValue value) => $$"""
        {{Tcp}} {
          enable-ssl = true
          ssl {
            certificate.path = {{HoconText.Quote(value.Text)}}
            suppress-validation = false
            require-mutual-authentication = true
            validate-certificate-hostname = true
          }
        }
        """;

    private static string LogLevel(EnvironmentValue value) => value.Text.ToUpperInvariant() switch
    {
        "DEBUG" or "INFO" or "WARNING" or "ERROR" => $"akka.loglevel = {value.Text.ToUpperInvariant()}",
        _ => throw value.Invalid("use debug, info, warning or error"),
    };

    private static string Servers(EnvironmentValue value)
    {
        // Without the commas, HOCON would merge adjacent objects into one.
        var servers = new StringBuilder("raft.servers = [");
        foreach (var item in value.Text.Split(',', StringSplitOptions.TrimEntries))
        {
            var at = item.IndexOf('@', StringComparison.Ordinal);
            var colon = item.LastIndexOf(':');
            if (at < 0 || colon < at + 2 || !ServerId.IsValid(item[..at]))
            {
                throw value.Invalid($"'{item}' is not a server; use n1@host:port,n2@host:port,…");
            }

            var address = AddressOf(value, item[(at + 1)..colon], item[(colon + 1)..]);
            var id = HoconText.Quote(item[..at]);
            servers.Append(CultureInfo.InvariantCulture, $" {{ id = {id}, address = {HoconText.Quote(address)} }},");
        }

        return servers.Append(" ]").ToString();
    }

    private static string Seeds(EnvironmentValue value)
    {
        var seeds = value.Text.Split(',', StringSplitOptions.TrimEntries).Select(item =>
            item.LastIndexOf(':') is > 0 and var colon
                ? HoconText.Quote(AddressOf(value, item[..colon], item[(colon + 1)..]))
                : throw value.Invalid($"'{item}' is not host:port; use host:port,host:port,…"));
        return $"akka.cluster.seed-nodes = [{string.Join(", ", seeds)}]";
    }

    private static string BootstrapExpect(EnvironmentValue value) =>
        int.TryParse(value.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            ? $"raft.discovery.bootstrap-expect = {count}"
            : throw value.Invalid("use a number of servers");

    /// <summary>Builds an actor system address. The system name and scheme come from the configuration.</summary>
    private static string AddressOf(EnvironmentValue value, string host, string port)
    {
        var scheme = value.Config.GetBoolean($"{Tcp}.enable-ssl", false) ? "akka.ssl.tcp" : "akka.tcp";
        return $"{scheme}://{value.Config.GetString("host.system-name")}@{host}:{PortNumber(value, port)}";
    }

    private static string HttpAddresses(EnvironmentValue value)
    {
        var addresses = new StringBuilder("host.http-addresses {");
        foreach (var item in value.Text.Split(',', StringSplitOptions.TrimEntries))
        {
            var equals = item.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0 || !ServerId.IsValid(item[..equals]))
            {
                throw value.Invalid($"'{item}' is not a server's address; use n1=http://host:port,n2=…");
            }

            var id = HoconText.Quote(item[..equals]);
            var url = HoconText.Quote(item[(equals + 1)..]);
            addresses.Append(CultureInfo.InvariantCulture, $" {id} = {url},");
        }

        return addresses.Append(" }").ToString();
    }

    private static string AllowedHosts(EnvironmentValue value) =>
        "host.http.allowed-hosts = ["
        + string.Join(", ", value.Text.Split(',', StringSplitOptions.TrimEntries).Select(HoconText.Quote)) + "]";

    private static string Users(EnvironmentValue value)
    {
        // The error message omits the value, to keep tokens out of the log.
        var users = value.Text.Split(',', StringSplitOptions.TrimEntries).Select(item =>
            item.Split(':', 3) is [var name, var role, var token] && ServerId.IsValid(name)
                ? $"{HoconText.Quote(name)} {{ role = {HoconText.Quote(role)}, token = {HoconText.Quote(token)} }}"
                : throw new RaftConfigurationException($"the environment variable {value.Name}: use name:role:token,..."));
        return $"host.http.users {{\n{string.Join('\n', users)}\n}}";
    }

    private static int PortNumber(EnvironmentValue value, string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port is > 0 and <= IPEndPoint.MaxPort
            ? port
            : throw value.Invalid($"'{text}' is not a port; use 1 to {IPEndPoint.MaxPort}");
}

/// <summary>The definition of an environment variable that the host supports.</summary>
/// <param name="Name">The variable's name.</param>
/// <param name="Setting">The setting that it overrides.</param>
/// <param name="Help">The description in <c>--help</c>.</param>
/// <param name="ToHocon">Converts the variable's value to HOCON.</param>
internal sealed record EnvironmentVariable(string Name, string Setting, string Help, Func<EnvironmentValue, string> ToHocon);

/// <summary>The value of an environment variable.</summary>
/// <param name="Name">The variable's name.</param>
/// <param name="Text">The variable's value.</param>
/// <param name="Config">The configuration that the value overrides.</param>
internal readonly record struct EnvironmentValue(string Name, string Text, Config Config)
{
    public RaftConfigurationException Invalid(string rule) => new($"the environment variable {Name} = '{Text}': {rule}");
}
