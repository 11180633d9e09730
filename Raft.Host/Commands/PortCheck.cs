using System.Net;
using System.Net.Sockets;
using Raft.Actors.Transport.Sockets;
using Raft.Host.Settings;

namespace Raft.Host.Commands;

/// <summary>
/// Checks that a port is free before it is needed. Kestrel and Akka.Remote would also fail, but with verbose errors and only
/// after part of the host has started.
/// </summary>
internal static class PortCheck
{
    /// <summary>Verifies that this process can listen on a port.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The port is in use, or the address does not belong to this machine.
    /// </exception>
    public static void RequireFree(string host, int port, string setting)
    {
        if (port == 0)
        {
            return;
        }

        IPAddress address;
        try
        {
            address = IPAddress.TryParse(host, out var literal) ? literal : Dns.GetHostAddresses(host)[0];
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException or IndexOutOfRangeException)
        {
            throw new RaftConfigurationException(
                $"the host name '{host}' ({setting}) cannot be resolved: {exception.Message}", exception);
        }

        RequireFree(address, port, setting);
    }

    /// <inheritdoc cref="RequireFree(string, int, string)" />
    public static void RequireFree(IPAddress address, int port, string setting)
    {
        if (port == 0)
        {
            return;
        }

        address = SocketFactory.Supported(address);
        try
        {
            using var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            listener.Bind(new IPEndPoint(address, port));
            listener.Listen(1);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new RaftConfigurationException(
                $"port {port} on {address} is in use ({setting}); stop the process that uses it, or set another port", exception);
        }
        catch (SocketException exception)
        {
            throw new RaftConfigurationException(
                $"cannot listen on port {port} of {address} ({setting}): {exception.Message}", exception);
        }
    }

    /// <summary>Checks the ports of all nodes before any of them starts.</summary>
    /// <exception cref="RaftConfigurationException">A port is in use; the message names it.</exception>
    public static void RequireFree(params ReadOnlySpan<NodeConfiguration> configurations)
    {
        foreach (var configuration in configurations)
        {
            var http = configuration.Host.Http;
            RequireFree(
                configuration.RemoteHost, configuration.RemotePort, "akka.remote.dot-netty.tcp.port, Raft__Address");
            RequireFree(http.Address ?? IPAddress.IPv6Any, http.Port, "host.http-url, Host__HttpUrl");
        }
    }
}
