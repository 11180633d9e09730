namespace Raft.Host.Hosting;

/// <summary>
/// The patterns in <c>host.http.allowed-hosts</c>: a DNS name, or <c>*.</c> followed by a domain to match all its subdomains.
/// </summary>
internal static class NamePattern
{
    private const string AnyBelow = "*.";

    /// <summary>Returns whether a string is a valid pattern. Ports and IP addresses are not allowed.</summary>
    public static bool IsName(string text) =>
        Uri.CheckHostName(IsDomain(text) ? text[AnyBelow.Length..] : text) == UriHostNameType.Dns;

    /// <summary>Returns whether a pattern matches all subdomains of a domain.</summary>
    public static bool IsDomain(string name) => name.StartsWith(AnyBelow, StringComparison.Ordinal);
}
