using System.Net;
using Raft.Actors.Remoting;

namespace Raft.Host.Hosting;

/// <summary>The unprotected traffic that a host may accept on non-loopback addresses (<c>host.insecure</c>).</summary>
internal enum Insecurity
{
    /// <summary>No unprotected traffic is allowed.</summary>
    Off,

    /// <summary>HTTP may be served without TLS or without authentication.</summary>
    Http,

    /// <summary>As <see cref="Http"/>, and peer traffic may also run without mutual TLS.</summary>
    On,
}

/// <summary>
/// Prevents a host from listening unprotected on a non-loopback address, unless <c>host.insecure</c> allows it.
/// </summary>
internal static class Exposure
{
    /// <summary>Checks the addresses that the hosts will listen on.</summary>
    /// <returns>
    /// A warning if <c>host.insecure</c> allows an unprotected listener; null if there is no such listener.
    /// </returns>
    /// <exception cref="HostStartException">
    /// A listener is unprotected, and <c>host.insecure</c> does not allow it.
    /// </exception>
    public static string? Require(IReadOnlyList<NodeConfiguration> configurations)
    {
        var open = configurations.SelectMany(static one => Of(one).Select(place => (Place: place, one.Host.Insecure))).ToArray();
        var refused = open.Where(static one => one.Insecure < one.Place.Needs).ToArray();
        if (refused.Length > 0)
        {
            var word = refused.Max(static one => one.Place.Needs) == Insecurity.On ? "on" : "http";
            throw new HostStartException(
                $"{Text(refused)}: anyone who can reach it can read and change all data. Listen on 127.0.0.1, "
                + (word == "on"
                    ? "give each server a certificate (Raft.Host certificates; docs/protect.md, Certificates), "
                    : string.Empty)
                + $"or, if the network is trusted, set host.insecure = {word}, RAFT_INSECURE={word} or --insecure");
        }

        return open.Length == 0 ? null
            : $"INSECURE, allowed by host.insecure: {Text(open)}. Anyone who can reach it can read and change all data";
    }

    private static string Text((Place Place, Insecurity)[] places) =>
        string.Join("; ", places.Select(static one => one.Place.Text).Distinct());

    private static IEnumerable<Place> Of(NodeConfiguration configuration)
    {
        if (RaftRemoting.ExposureOf(configuration.System) is { } remoting)
        {
            yield return new Place(remoting, Insecurity.On);
        }

        var http = configuration.Host.Http;
        var lacks = (http.IsSecure, configuration.Host.Users.IsOpen) switch
        {
            (true, false) => null,
            (true, true) => "no users (host.http.users)",
            (false, true) => "no TLS (https://) and no users (host.http.users)",
            _ => "no TLS (https://), so its users' tokens are sent in clear text",
        };
        if (lacks is not null && (http.Address is not { } address || !IPAddress.IsLoopback(address)))
        {
            yield return new Place($"HTTP at {http} (host.http-url, RAFT_HTTP_URL) has {lacks}", Insecurity.Http);
        }
    }

    private readonly record struct Place(string Text, Insecurity Needs);
}
