using System.Collections.Immutable;
using System.Net;
using Raft.AspNetCore.Requests;
using Raft.Host.Settings;

namespace Raft.Host.Http;

/// <summary>
/// Protects against cross-site request forgery and DNS rebinding. Any web page can make a browser send requests to whatever
/// its user's machine can reach. The Origin and Sec-Fetch-Site headers, which a page cannot omit or forge, reveal such a
/// request. After DNS rebinding the browser treats the attacker's page as same-origin, and only the Host header reveals it.
/// </summary>
/// <param name="names">The allowed host names. A name that begins with <c>*.</c> matches all subdomains.</param>
/// <remarks>
/// Host is checked on reads too, because a page could read every key after rebinding. Only the two health probes accept any
/// name: load balancers use their own names, and the responses contain no data.
/// <para>IP addresses cannot be rebound, so all are accepted, including those of port mappings and NAT that this server
/// cannot know. A request without a Host header does not come from a browser.</para>
/// </remarks>
internal sealed class OriginCheck(IEnumerable<string> names)
{
    private const string Loopback = "localhost";
    private const string LoopbackSuffix = ".localhost";

    // The leading dot is kept, so that a.example.com matches .example.com but badexample.com does not.
    private readonly ImmutableArray<string> _domains =
        [.. names.Where(HostNamePattern.IsWildcard).Select(static name => name[1..])];

    private readonly ImmutableHashSet<string> _names = names
        .Where(static name => !HostNamePattern.IsWildcard(name))
        .ToImmutableHashSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the reason for rejecting a request, or null if it is allowed.</summary>
    public string? GetRejection(RequestSource source)
    {
        if (!IsAllowedHost(NameOf(source.Host)) && (source.IsMutating || !IsHealth(source.Path)))
        {
            return $"'{RequestTarget.Truncate(source.Host)}' (Host) is not an allowed host name; if clients reach this "
                + "server by that name, add it to host.http.allowed-hosts";
        }

        return source.GetCrossOriginRejection();
    }

    private static bool IsHealth(string path) => path is "/health/live" or "/health/ready";

    private static string NameOf(string host)
    {
        var end = host.StartsWith('[')
            ? host.IndexOf(']', StringComparison.Ordinal) + 1
            : host.IndexOf(':', StringComparison.Ordinal);
        var (name, port) = end <= 0 ? (host, string.Empty) : (host[..end], host[end..]);
        if (port.Length > 0 && (port[0] != ':' || port.AsSpan(1).ContainsAnyExceptInRange('0', '9')))
        {
            // The port is malformed. Return the whole header, so that it matches no allowed name.
            return host;
        }

        // A fully qualified name may end with a dot.
        return name.EndsWith('.') ? name[..^1] : name;
    }

    private bool IsAllowedHost(string name) =>
        name.Length == 0
        || name.Equals(Loopback, StringComparison.OrdinalIgnoreCase)
        || name.EndsWith(LoopbackSuffix, StringComparison.OrdinalIgnoreCase)
        || IPAddress.TryParse(name, out _)
        || _names.Contains(name)
        || _domains.Any(domain => name.Length > domain.Length && name.EndsWith(domain, StringComparison.OrdinalIgnoreCase));
}
