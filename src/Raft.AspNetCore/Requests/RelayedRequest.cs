using System.Net;

namespace Raft.AspNetCore.Requests;

/// <summary>
/// Recognizes requests whose address says nothing about their author. A proxy on this machine makes every caller local, and DNS
/// rebinding makes any web page local.
/// </summary>
internal static class RelayedRequest
{
    // UseForwardedHeaders replaces the X-Forwarded headers with X-Original ones.
    private static readonly string[] HeaderParts =
        ["Forwarded", "X-Original-", "Real-IP", "Client-IP", "Connecting-IP", "X-Envoy-"];

    /// <summary>Describes the sign that a request was forwarded or has a foreign host; null if it has none.</summary>
    public static string? FindSign(HttpContext context)
    {
        foreach (var (name, _) in context.Request.Headers)
        {
            if (IsProxyHeader(name))
            {
                return $"was forwarded ({RequestTarget.Truncate(name)})";
            }
        }

        var host = context.Request.Host.Host ?? string.Empty;
        return IsOwnHost(host.TrimEnd('.'), context.Connection.LocalIpAddress)
            ? null
            : $"is for '{RequestTarget.Truncate(host)}' (Host), which is not the address at which it arrived";
    }

    private static bool IsProxyHeader(string name)
    {
        foreach (var part in HeaderParts)
        {
            if (name.Contains(part, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return name.Equals("Via", StringComparison.OrdinalIgnoreCase);
    }

    private static bool IsOwnHost(string host, IPAddress? local) => IPAddress.TryParse(host, out var address)
        ? IPAddress.IsLoopback(address) || address.MapToIPv6().Equals(local?.MapToIPv6())
        : host.Length == 0
            || host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);
}
