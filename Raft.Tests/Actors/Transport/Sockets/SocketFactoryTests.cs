using System.Net;
using System.Net.Sockets;
using Raft.Actors.Transport.Sockets;

namespace Raft.Tests.Actors.Transport.Sockets;

public sealed class SocketFactoryTests
{
    private static readonly SocketSettings Settings = new()
    {
        Hostname = "localhost",
        PublicHostname = "localhost",
        Port = 0,
        PublicPort = null,
        MaxFrame = 128_000,
        LittleEndian = true,
        MaxQueuedBytes = 1_000_000,
        SendBuffer = null,
        ReceiveBuffer = null,
        ConnectTimeout = TimeSpan.FromSeconds(10),
        FlushWait = TimeSpan.FromSeconds(1),
        Backlog = 10,
        NoDelay = true,
        KeepAlive = true,
        PreferIPv6 = false,
        ReaderThreads = 0,
    };

    [Theory]
    [InlineData("10.0.0.3", null, "10.0.0.3")]
    [InlineData("10.0.0.3", "", "10.0.0.3")]
    [InlineData("10.0.0.3", "n3.example", "n3.example")]
    [InlineData("fd00::3", null, "[fd00::3]")]
    [InlineData("10.0.0.3", "fd00::3", "[fd00::3]")]
    public void Host_is_formatted_as_in_an_Akka_address(string ip, string? host, string expected) =>
        Assert.Equal(expected, SocketFactory.FormatHost(IPAddress.Parse(ip), host));

    [Theory]
    [InlineData("10.0.0.3", "10.0.0.3", "10.0.0.4")]
    [InlineData("10.0.0.4", "169.254.1.1", "10.0.0.4")]
    [InlineData("fd00::4", "fe80::1", "fd00::4")]
    [InlineData("169.254.1.1", "169.254.1.1", "169.254.1.2")]
    [InlineData(null)]
    public void First_address_that_is_not_link_local_is_preferred(string? expected, params string[] found) =>
        Assert.Equal(expected, SocketFactory.SelectAddress([.. found.Select(IPAddress.Parse)])?.ToString());

    [Fact]
    public async Task Connecting_to_the_wildcard_address_reaches_loopback()
    {
        var sockets = new SocketFactory(Settings with { SendBuffer = 30_000, NoDelay = true, KeepAlive = true });
        using var server = sockets.CreateServer(new IPEndPoint(IPAddress.Loopback, 0));
        server.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        server.Listen(1);

        using var client = await sockets.ConnectAsync("0.0.0.0", ((IPEndPoint)server.LocalEndPoint!).Port, default);

        Assert.Equal(server.LocalEndPoint, client.RemoteEndPoint);
        Assert.True(client.NoDelay);
        Assert.NotEqual(0, client.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
    }

    [Fact]
    public async Task Server_on_the_IPv6_wildcard_accepts_IPv4_too()
    {
        var sockets = new SocketFactory(Settings);
        var endpoint = await sockets.ResolveAsync("[::]", 0, default);
        using var server = sockets.CreateServer(endpoint);
        server.Bind(endpoint);
        server.Listen(1);

        using var client = await sockets.ConnectAsync("127.0.0.1", ((IPEndPoint)server.LocalEndPoint!).Port, default);

        Assert.True(client.Connected);
    }

    [Fact]
    public async Task Connecting_to_a_port_without_a_listener_throws()
    {
        var sockets = new SocketFactory(Settings);
        using var bound = sockets.CreateServer(new IPEndPoint(IPAddress.Loopback, 0));
        bound.Bind(new IPEndPoint(IPAddress.Loopback, 0));

        await Assert.ThrowsAsync<SocketException>(
            () => sockets.ConnectAsync("127.0.0.1", ((IPEndPoint)bound.LocalEndPoint!).Port, default));
    }
}
