using System.Collections.Immutable;
using Akka.Configuration;
using Raft.Actors.Transport.Identity;
using Raft.AspNetCore.Requests;
using Raft.Host.Security;

namespace Raft.Host.Settings;

/// <summary>The settings of the <c>host</c> section, each of which is documented in hocon/defaults.conf.</summary>
[SettingsSection("host")]
internal sealed record HostSettings
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>The address and port that the HTTP API listens on (<c>host.http-url</c>).</summary>
    public required HttpEndpoint Http { get; init; }

    /// <summary>The timeout of an HTTP request (<c>host.request-timeout</c>).</summary>
    [Setting(positive: true, max: "1h")]
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>
    /// Whether a follower forwards writes to the leader or redirects the client (<c>host.writes-on-follower</c>).
    /// </summary>
    [Setting]
    public WritesOnFollower WritesOnFollower { get; init; }

    /// <summary>The HTTP URL of each server, by server id (<c>host.http-addresses</c>).</summary>
    public required ImmutableDictionary<string, Uri> HttpAddresses { get; init; }

    /// <summary>The host names that are accepted in the Host header (<c>host.http.allowed-hosts</c>).</summary>
    public required ImmutableArray<string> AllowedHosts { get; init; }

    /// <summary>The users of the HTTP API and their roles (<c>host.http.users</c>).</summary>
    public required UserList Users { get; init; }

    /// <summary>The resource limits for HTTP clients (section <c>host.http</c>).</summary>
    public HttpLimits HttpLimits { get; } = new();

    /// <summary>The groups that serve locks instead of a key-value store (<c>host.lock-groups</c>).</summary>
    public required ImmutableArray<string> LockGroups { get; init; }

    /// <summary>The unprotected traffic that is allowed (<c>host.insecure</c>).</summary>
    [Setting]
    public InsecureMode Insecure { get; init; }

    /// <summary>
    /// Reads the <c>host</c> section from a configuration to which <see cref="NodeConfiguration"/> has added the defaults.
    /// </summary>
    /// <exception cref="RaftConfigurationException">A setting is malformed; the message names it.</exception>
    public static HostSettings Create(Config config)
    {
        var httpUrl = config.GetString("host.http-url");
        var settings = new HostSettings
        {
            Http = HttpEndpoint.TryParse(httpUrl, out var http)
                ? http
                : throw RaftSettings.Invalid(
                    "host.http-url", httpUrl,
                    "use http:// or https://, an IP address, localhost or *, and a port, such as http://127.0.0.1:8080"),
            HttpAddresses = Addresses(config),
            AllowedHosts = ReadAllowedHosts(config),
            LockGroups = List(config, "host.lock-groups", "use a list of groups, such as [locks]"),
            Users = UserList.Create(config),
        };
        SettingsBinder.Bind(settings, config);

        if (settings.Http.IsSecure && !config.GetBoolean($"{Tcp}.enable-ssl", false))
        {
            throw RaftSettings.Invalid(
                "host.http-url", httpUrl,
                $"https uses the same certificate as peer traffic; set {Tcp}.enable-ssl and ssl.certificate "
                + "(Raft__Tls__Certificate)");
        }

        if (settings.Users.AcceptsCertificates
            && (!settings.Http.IsSecure || IdentitySettings.Create(config).AuthorityFiles.IsEmpty))
        {
            throw new RaftConfigurationException(
                "host.http.users: a user without a token needs a client certificate, and therefore https in host.http-url, and "
                + "raft.tls.authority");
        }

        return settings.WritesOnFollower == WritesOnFollower.Redirect && settings.HttpAddresses.IsEmpty
            ? throw new RaftConfigurationException(
                "host.writes-on-follower = 'redirect' needs the redirect targets in "
                    + "host.http-addresses { n1 = \"http://…\", … }")
            : settings;
    }

    private static ImmutableArray<string> ReadAllowedHosts(Config config)
    {
        const string setting = "host.http.allowed-hosts";
        var names = List(config, setting, "use a list, such as [\"raft.example.com\", \"*.raft.svc.cluster.local\"]");
        return names.FirstOrDefault(static name => !HostNamePattern.IsValid(name)) is { } invalidName
            ? throw RaftSettings.Invalid(
                setting, invalidName,
                "is not a valid host name; use a name without scheme and port, optionally prefixed with *. (IP addresses are "
                    + "always allowed)")
            : names;
    }

    private static ImmutableArray<string> List(Config config, string setting, string rule) =>
        config.GetValue(setting).IsArray() ? [.. config.GetStringList(setting)]
        // Akka's parser reads an empty list as an empty value, not as an array.
        : string.IsNullOrEmpty(config.GetString(setting)) ? []
        : throw RaftSettings.Invalid(setting, config.GetString(setting), rule);

    private static ImmutableDictionary<string, Uri> Addresses(Config config)
    {
        var addresses = ImmutableDictionary.CreateBuilder<string, Uri>(StringComparer.Ordinal);
        var section = config.GetConfig("host.http-addresses");
        foreach (var (server, value) in section is null ? [] : section.AsEnumerable())
        {
            var setting = $"host.http-addresses.{server}";
            var text = value.GetString();
            addresses[server] = Uri.TryCreate(text, UriKind.Absolute, out var address)
                && address.Scheme is "http" or "https"
                && address.PathAndQuery == "/"
                    ? address
                    : throw RaftSettings.Invalid(setting, text, "use a URL without a path, such as http://10.0.0.1:8080");
        }

        return addresses.ToImmutable();
    }
}
