using System.Net;
using System.Net.Sockets;

namespace Raft.Actors.Transport.Sockets;

/// <summary>Resolves host names, and creates and configures a transport's sockets.</summary>
/// <param name="settings">The socket options.</param>
internal sealed class SocketFactory(SocketSettings settings)
{
    private const int TcpLevel = 6;
    private const int NotSentLowWatermark = 25;
    private const int MaxUnsentBytes = 256 * 1024;

    /// <summary>Formats a host for an Akka address, with IPv6 addresses in brackets.</summary>
    /// <param name="ip">The socket's IP address.</param>
    /// <param name="host">The host name to use instead; null or empty to use the IP address.</param>
    public static string FormatHost(IPAddress ip, string? host)
    {
        if (string.IsNullOrEmpty(host))
        {
            return FormatAddress(ip);
        }

        if (IPAddress.TryParse(host, out var number))
        {
            return FormatAddress(number);
        }

        return host;
    }

    /// <summary>Replaces the wildcard of both address families with that of IPv4 on a machine without IPv6.</summary>
    public static IPAddress Supported(IPAddress address) =>
        address.Equals(IPAddress.IPv6Any) && !Socket.OSSupportsIPv6 ? IPAddress.Any : address;

    /// <summary>
    /// Creates an unbound server socket. By default, .NET lets it bind a port whose old connections still linger in the
    /// kernel, such as after a kill. The "reuse address" option that Akka.NET's transport sets is deliberately not used: it
    /// would also share the port with another listening process (SO_REUSEPORT), and the kernel would distribute connections
    /// between the two.
    /// </summary>
    public Socket CreateServer(IPEndPoint endpoint)
    {
        var server = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
            {
                server.DualMode = true;
            }

            SetBuffers(server);
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    /// <summary>Connects to a peer.</summary>
    /// <returns>The connected socket, which the caller must dispose.</returns>
    /// <exception cref="SocketException">The connection failed, or the host name could not be resolved.</exception>
    /// <exception cref="OperationCanceledException">The attempt timed out.</exception>
    public async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellationToken)
    {
        var endpoint = await ResolvePeerAsync(host, port, settings.PreferIPv6, cancellationToken).ConfigureAwait(false);
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            SetBuffers(socket);
            Configure(socket);
            await socket.ConnectAsync(endpoint, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Returns the endpoint at which the transport connects to a peer. A wildcard is treated as loopback.</summary>
    /// <exception cref="SocketException">The host has no address.</exception>
    public static async Task<IPEndPoint> ResolvePeerAsync(
        string host, int port, bool prefersIPv6, CancellationToken cancellationToken)
    {
        var endpoint = await ResolveAsync(host, port, prefersIPv6, cancellationToken).ConfigureAwait(false);
        if (endpoint.Address.Equals(IPAddress.Any) || endpoint.Address.Equals(IPAddress.IPv6Any))
        {
            endpoint.Address = endpoint.AddressFamily == AddressFamily.InterNetworkV6
                ? IPAddress.IPv6Loopback
                : IPAddress.Loopback;
        }

        return endpoint;
    }

    /// <summary>Resolves a host name to an endpoint, in the configured address family if it has one there.</summary>
    /// <exception cref="SocketException">The host has no address.</exception>
    public Task<IPEndPoint> ResolveAsync(string host, int port, CancellationToken cancellationToken) =>
        ResolveAsync(host, port, settings.PreferIPv6, cancellationToken);

    private static async Task<IPEndPoint> ResolveAsync(
        string host, int port, bool prefersIPv6, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var ip))
        {
            return new IPEndPoint(Supported(ip), port);
        }

        var family = prefersIPv6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        IPAddress[] found;
        try
        {
            found = await Dns.GetHostAddressesAsync(host, family, cancellationToken).ConfigureAwait(false);
        }
        catch (SocketException missing) when (missing.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            // The pods of an IPv6-only cluster have no A records.
            found = await Dns.GetHostAddressesAsync(host, cancellationToken).ConfigureAwait(false);
        }

        return new IPEndPoint(SelectAddress(found) ?? throw new SocketException((int)SocketError.HostNotFound), port);
    }

    /// <summary>
    /// Selects an address as Akka does: the first one that is not link-local, otherwise the first; null if there are none.
    /// </summary>
    public static IPAddress? SelectAddress(IReadOnlyCollection<IPAddress> found) =>
        found.FirstOrDefault(static address => !IsLinkLocal(address)) ?? found.FirstOrDefault();

    /// <summary>Applies the no-delay and keep-alive options to a connection.</summary>
    public void Configure(Socket socket)
    {
        socket.NoDelay = settings.NoDelay;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, settings.KeepAlive);
        if (OperatingSystem.IsLinux())
        {
            LimitUnsentBytes(socket);
        }
    }

    /// <summary>Sets TCP_NOTSENT_LOWAT. Linux otherwise queues up to 4 MB, which no heartbeat can overtake.</summary>
    private static void LimitUnsentBytes(Socket socket)
    {
        try
        {
            socket.SetRawSocketOption(TcpLevel, NotSentLowWatermark, BitConverter.GetBytes(MaxUnsentBytes));
        }
        catch (SocketException unknown) when (unknown.SocketErrorCode is SocketError.ProtocolOption)
        {
            // A sandbox may emulate Linux without this option. Acknowledged entries then still keep the leader in office.
        }
    }

    private void SetBuffers(Socket socket)
    {
        // Set buffer sizes only if configured: setting one, even to its current value, disables Linux's auto-tuning.
        if (settings.SendBuffer is { } send)
        {
            socket.SendBufferSize = send;
        }

        if (settings.ReceiveBuffer is { } receive)
        {
            socket.ReceiveBufferSize = receive;
        }
    }

    private static bool IsLinkLocal(IPAddress address) =>
        address.IsIPv6LinkLocal
        || (address.AddressFamily == AddressFamily.InterNetwork && address.GetAddressBytes() is [169, 254, ..]);

    private static string FormatAddress(IPAddress ip) =>
        ip.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{ip}]" : ip.ToString();
}
