namespace Raft.Host.Settings;

/// <summary>
/// The patterns in <c>host.http.allowed-hosts</c>: a DNS name, or <c>*.</c> followed by a domain to match all its subdomains.
/// </summary>
internal static class HostNamePattern
{
    private const string WildcardPrefix = "*.";

    /// <summary>Returns whether a string is a valid pattern. Ports and IP addresses are not allowed.</summary>
    public static bool IsValid(string text) =>
        Uri.CheckHostName(IsWildcard(text) ? text[WildcardPrefix.Length..] : text) == UriHostNameType.Dns;

    /// <summary>Returns whether a pattern matches all subdomains of a domain.</summary>
    public static bool IsWildcard(string name) => name.StartsWith(WildcardPrefix, StringComparison.Ordinal);
}
