using System.Net;
using Raft.Actors.Transport;

namespace Raft.Host.Settings;

/// <summary>The unprotected traffic that a host may accept (<c>host.insecure</c>).</summary>
internal enum InsecureMode
{
    /// <summary>No unprotected traffic is allowed.</summary>
    Off,

    /// <summary>HTTP may be served without TLS or without authentication.</summary>
    Http,

    /// <summary>HTTP may be served without TLS or authentication, and peer traffic may run without mutual TLS.</summary>
    On,
}

/// <summary>Prevents a host from listening unprotected, unless <c>host.insecure</c> allows it.</summary>
internal static class ExposureCheck
{
    private const string Users = "host.http.users; add one with Host__Http__Users=NAME:ROLE:TOKEN, as read, write or operate";

    /// <summary>Checks the addresses that the hosts will listen on.</summary>
    /// <returns>
    /// A warning if <c>host.insecure</c> allows an unprotected listener; null if there is no such listener.
    /// </returns>
    /// <exception cref="RaftConfigurationException">
    /// A listener is unprotected, and <c>host.insecure</c> does not allow it.
    /// </exception>
    public static string? Require(IReadOnlyList<NodeConfiguration> configurations)
    {
        var exposed = configurations
            .SelectMany(static node => FindExposedListeners(node).Select(listener => (Listener: listener, node.Host.Insecure)))
            .ToArray();
        var refused = exposed.Where(static exposure => exposure.Insecure < exposure.Listener.RequiredMode).ToArray();
        if (refused.Length > 0)
        {
            var mode = refused.Max(static exposure => exposure.Listener.RequiredMode) == InsecureMode.On ? "on" : "http";
            throw new RaftConfigurationException(
                $"{Text(refused)}: anyone who can reach it can read and change all data. Listen on 127.0.0.1 with users, "
                + (mode == "on"
                    ? "give each server a certificate (Raft.Host certificates; docs/operations/security.md, Certificates), "
                    : string.Empty)
                + $"or, if the network is trusted, set host.insecure = {mode}, Host__Insecure={mode} or --insecure");
        }

        return exposed.Length == 0 ? null
            : $"INSECURE, as the settings allow: {Text(exposed)}. Anyone who can reach it can read and change all data";
    }

    /// <summary>
    /// Requires users even on loopback. A proxy such as nginx adds no header by default, so its callers look like local ones.
    /// </summary>
    /// <exception cref="RaftConfigurationException">There are none, and <c>host.insecure</c> is off.</exception>
    public static void RequireUsers(HostSettings host)
    {
        if (host is { Users.IsOpen: true, Insecure: InsecureMode.Off })
        {
            throw new RaftConfigurationException(
                $"HTTP at {host.Http} has no users ({Users}): anyone on this machine, or behind a proxy on it, could read and "
                + "change all data. If you trust them all, set host.insecure = http or Host__Insecure=http");
        }
    }

    private static string Text((ExposedListener Listener, InsecureMode)[] listeners) =>
        string.Join("; ", listeners.Select(static exposure => exposure.Listener.Text).Distinct());

    private static IEnumerable<ExposedListener> FindExposedListeners(NodeConfiguration configuration)
    {
        if (Remoting.FindExposure(configuration.System) is var (remoting, isAllowed))
        {
            yield return new ExposedListener(remoting, isAllowed ? InsecureMode.Off : InsecureMode.On);
        }

        var http = configuration.Host.Http;
        var missing = (http.IsSecure, configuration.Host.Users.IsOpen) switch
        {
            (true, false) => null,
            (true, true) => $"no users ({Users})",
            (false, true) => $"no TLS (https://) and no users ({Users})",
            _ => "no TLS (https://), so its users' tokens are sent in clear text",
        };
        if (missing is not null && (http.Address is not { } address || !IPAddress.IsLoopback(address)))
        {
            yield return new ExposedListener($"HTTP at {http} (host.http-url, Host__HttpUrl) has {missing}", InsecureMode.Http);
        }
    }

    private readonly record struct ExposedListener(string Text, InsecureMode RequiredMode);
}
