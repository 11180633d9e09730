using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;

namespace Raft.Host.Settings;

/// <summary>The address and port that the HTTP server listens on.</summary>
/// <param name="Address">The IP address, or null for all interfaces.</param>
/// <param name="Port">The port; 0 lets the operating system choose one.</param>
/// <param name="IsSecure">Whether the endpoint uses TLS.</param>
internal sealed record HttpEndpoint(IPAddress? Address, int Port, bool IsSecure = false)
{
    private const string Insecure = "http://";
    private const string Secure = "https://";

    private string Scheme => IsSecure ? Secure : Insecure;

    /// <summary>
    /// Parses <c>http://address:port</c> or <c>https://address:port</c>, where the address is an IP address, localhost or *.
    /// </summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out HttpEndpoint? endpoint)
    {
        endpoint = null;
        var isSecure = text.StartsWith(Secure, StringComparison.OrdinalIgnoreCase);
        if (!isSecure && !text.StartsWith(Insecure, StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        var authority = text[(isSecure ? Secure : Insecure).Length..].TrimEnd('/');
        var colon = authority.LastIndexOf(':');
        if (colon <= 0
            || !int.TryParse(authority[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            || port > IPEndPoint.MaxPort)
        {
            return false;
        }

        var host = authority[..colon];
        if (host == "*")
        {
            endpoint = new HttpEndpoint(null, port, isSecure);
        }
        else if (host.Equals("localhost", StringComparison.OrdinalIgnoreCase))
        {
            endpoint = new HttpEndpoint(IPAddress.Loopback, port, isSecure);
        }
        else if (host.Contains(':', StringComparison.Ordinal) == host.StartsWith('[')
            && IPAddress.TryParse(host, out var address))
        {
            endpoint = new HttpEndpoint(address, port, isSecure);
        }

        return endpoint is not null;
    }

    /// <summary>Returns a copy with a different port.</summary>
    public HttpEndpoint WithPort(int port) => this with { Port = port };

    /// <inheritdoc />
    public override string ToString() =>
        Address is null ? $"{Scheme}*:{Port}" : $"{Scheme}{new IPEndPoint(Address, Port)}";
}
