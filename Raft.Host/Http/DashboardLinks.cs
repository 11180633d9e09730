using System.Net;
using Akka.Actor;
using Raft.Messages;

namespace Raft.Host.Http;

/// <summary>Builds the links to the other servers' dashboards.</summary>
internal static class DashboardLinks
{
    /// <summary>
    /// Returns the URL of a server's dashboard. Unless <c>host.http-addresses</c> lists it, the URL is guessed from the
    /// server's host and this server's HTTP port. No guess is made if several servers share that host, or if HTTP listens
    /// only on loopback.
    /// </summary>
    public static Uri? UrlOf(Server server, Configuration configuration, HttpApiSettings settings)
    {
        if (settings.HttpAddresses.TryGetValue(server.Id.Value, out var configuredUrl))
        {
            return configuredUrl;
        }

        var host = HostOf(server);
        var canGuess = host is not null && configuration.Servers.Count(other => HostOf(other) == host) == 1
            && (settings.Endpoint.Address is not { } address || !IPAddress.IsLoopback(address));
        var scheme = settings.Endpoint.IsSecure ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
        return canGuess ? new UriBuilder(scheme, host, settings.Endpoint.Port).Uri : null;
    }

    private static string? HostOf(Server server) => Address.TryParse(server.Address, out var address) ? address.Host : null;
}
