using System.Net;
using System.Net.Sockets;

namespace Raft;

/// <summary>
/// Rewrites an IP address as the transport advertises it. Akka.Remote compares addresses as text, and drops a message for
/// <c>[0:0:0:0:0:0:0:1]</c> at a server that calls itself <c>[::1]</c>.
/// </summary>
internal static class IpSpelling
{
    /// <summary>Returns the canonical form of an IP address, with brackets for IPv6. A host name is returned unchanged.</summary>
    /// <exception cref="RaftConfigurationException">A number has a leading zero that changes its value.</exception>
    public static string OfHost(string setting, string host)
    {
        RaftSettings.Check(
            !host.All(static letter => letter is '.' or (>= '0' and <= '9')) || !host.Split('.').Any(IsMisreadAsOctal),
            setting, host, "a leading zero makes a number octal, so that 010 means 8; remove the leading zeros");
        if (!IPAddress.TryParse(host, out var address))
        {
            return host;
        }

        return address.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{address}]" : address.ToString();
    }

    /// <summary>Returns an Akka.NET address with a canonical IP address. Any other text is returned unchanged.</summary>
    /// <inheritdoc cref="OfHost" path="/exception"/>
    public static string OfAddress(string setting, string text) =>
        Address.TryParse(text, out var address) && address.Host is { } host && OfHost(setting, host) is var canonical
        && canonical != host
            ? address.WithHost(canonical).ToString()
            : text;

    private static bool IsMisreadAsOctal(string number) => number is ['0', ..] && number.TrimStart('0') is [>= '8'] or [_, _, ..];
}
