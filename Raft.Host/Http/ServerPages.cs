using System.Net;
using Akka.Actor;
using Raft.Actors.Model;

namespace Raft.Host.Http;

/// <summary>The dashboard's links to the other hosts.</summary>
internal static class ServerPages
{
    /// <summary>
    /// Where a server's own page is: at the address in <c>host.http-addresses</c>, or else on the server's machine at the port
    /// that this one has. That is a guess, and there is none where several servers are on a machine, or HTTP is for this machine
    /// alone.
    /// </summary>
    public static Uri? PageOf(Server server, Configuration configuration, HttpFrontSettings settings)
    {
        if (settings.HttpAddresses.TryGetValue(server.Id.Value, out var known))
        {
            return known;
        }

        var host = HostOf(server);
        var isGuess = host is not null && configuration.Servers.Count(other => HostOf(other) == host) == 1
            && (settings.Endpoint.Address is not { } address || !IPAddress.IsLoopback(address));
        var scheme = settings.Endpoint.IsSecure ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
        return isGuess ? new UriBuilder(scheme, host, settings.Endpoint.Port).Uri : null;
    }

    private static string? HostOf(Server server) => Address.TryParse(server.Address, out var address) ? address.Host : null;
}
