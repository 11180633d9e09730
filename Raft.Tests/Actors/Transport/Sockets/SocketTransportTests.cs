using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport.Sockets;

/// <summary>
/// Tests the contract that Akka.Remote expects of a transport. docs/internals/hashicorp-raft.md maps Akka.NET's own specs to
/// their counterparts here.
/// </summary>
public sealed class SocketTransportTests : TransportTests
{
    [Fact]
    public async Task Listen_returns_the_public_address()
    {
        var (transport, address, _) = await ListenAsync("public-hostname = raft.example, public-port = 4711");

        Assert.Equal(new Address("tcp", "transports", "raft.example", 4711), address);
        Assert.Equal("tcp", transport.SchemeIdentifier);
        Assert.True(transport.IsResponsibleFor(address));
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("localhost")]
    [InlineData("::1")]
    public async Task Payloads_are_delivered_in_both_directions(string hostname)
    {
        var (_, server, arrivals) = await ListenAsync($"hostname = \"{hostname}\"");
        var (client, _, _) = await ListenAsync($"hostname = \"{hostname}\"");

        var (outgoing, there) = AttachListener(await client.Associate(server));
        var (incoming, here) = AttachListener(await Next(arrivals));
        foreach (var length in new[] { 1, 100, 16 * 1024, 127_000, 3 })
        {
            Assert.True(outgoing.Write(Payload(length)));
            Assert.True(incoming.Write(Payload(length + 1)));
            Assert.Equal(Payload(length), Assert.IsType<InboundPayload>(await Next(here)).Payload);
            Assert.Equal(Payload(length + 1), Assert.IsType<InboundPayload>(await Next(there)).Payload);
        }
    }

    /// <summary>Nagle's algorithm may delay a short message for 40 ms, until the previous one is acknowledged.</summary>
    [Fact]
    public async Task Both_sides_disable_Nagles_algorithm()
    {
        var (_, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        AssociationHandle[] sides = [await client.Associate(server), await Next(arrivals)];
        Assert.All(sides, static side => Assert.True(((SocketConnection)side).Socket.NoDelay));
    }

    [Theory]
    [InlineData("byte-order = big-endian", "byte-order = big-endian")]
    [InlineData("reader-threads = 0", "")]
    public async Task Messages_arrive_in_order_however_fast_they_are_written(string serverSettings, string clientSettings)
    {
        var (_, server, arrivals) = await ListenAsync(serverSettings);
        var (client, _, _) = await ListenAsync(clientSettings);
        var (outgoing, _) = AttachListener(await client.Associate(server));
        var (_, here) = AttachListener(await Next(arrivals));

        for (var number = 0; number < 20_000; number++)
        {
            Assert.True(outgoing.Write(ByteString.CopyFrom(BitConverter.GetBytes(number))));
        }

        for (var number = 0; number < 20_000; number++)
        {
            Assert.Equal(number, BitConverter.ToInt32(Assert.IsType<InboundPayload>(await Next(here)).Payload.Span));
        }
    }

    [Fact]
    public async Task Associate_fails_when_the_port_has_no_listener()
    {
        var (client, _, _) = await ListenAsync();
        using var bound = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        bound.Bind(new IPEndPoint(IPAddress.Loopback, 0));

        var nowhere = new Address("tcp", "transports", "127.0.0.1", ((IPEndPoint)bound.LocalEndPoint!).Port);
        var failure = await Assert.ThrowsAsync<InvalidAssociationException>(() => client.Associate(nowhere));

        // With an inner exception, Akka.Remote would treat the failure as an internal error.
        Assert.Null(failure.InnerException);
        Assert.Contains(nowhere.ToString(), failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Disassociate_notifies_both_sides_after_earlier_writes_are_delivered(bool closedByClient)
    {
        var (_, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        var (outgoing, there) = AttachListener(await client.Associate(server));
        var (incoming, here) = AttachListener(await Next(arrivals));
        var (ending, other, ended) = closedByClient ? (outgoing, here, there) : (incoming, there, here);
        Assert.True(incoming.Write(Payload(1)));
        await Next(there);

        Assert.True(ending.Write(Payload(100_000)));
#pragma warning disable CS0618 // Akka.Remote closes connections this way too.
        ending.Disassociate();
#pragma warning restore CS0618

        Assert.Equal(Payload(100_000), Assert.IsType<InboundPayload>(await Next(other)).Payload);
        Assert.IsType<Disassociated>(await Next(other));
        Assert.IsType<Disassociated>(await Next(ended));
        Assert.False(ending.Write(Payload(1)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Shutdown_closes_all_connections(bool shutDownClient)
    {
        var (serving, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        var (outgoing, there) = AttachListener(await client.Associate(server));
        var (incoming, here) = AttachListener(await Next(arrivals));

        Assert.True(await (shutDownClient ? client : serving).Shutdown());

        Assert.IsType<Disassociated>(await Next(there));
        Assert.IsType<Disassociated>(await Next(here));
        Assert.False(outgoing.Write(Payload(1)));
        Assert.False(incoming.Write(Payload(1)));
    }

    [Fact]
    public async Task Read_handler_registered_after_the_close_receives_Disassociated()
    {
        var (_, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        var late = await client.Associate(server);
        await Next(arrivals);
        await client.Shutdown();

        Assert.IsType<Disassociated>(await Next(AttachListener(late).Events));
    }

    [Fact]
    public async Task Write_buffer_is_bounded_when_the_peer_does_not_read()
    {
        var (_, server, arrivals) = await ListenAsync("receive-buffer-size = 64KiB");
        var (client, _, _) = await ListenAsync("write-buffer-high-water-mark = 1MiB, send-buffer-size = 64KiB");
        var (outgoing, _) = AttachListener(await client.Associate(server));
        var silent = await Next(arrivals);
        Assert.True(silent.Write(Payload(1)));

        var written = 0;
        while (outgoing.Write(Payload(100_000)))
        {
            Assert.True(++written < 200, "the connection buffers without limit");
        }

        // The accepted writes arrive once the peer starts reading.
        var (_, here) = AttachListener(silent);
        for (var number = 0; number < written; number++)
        {
            Assert.IsType<InboundPayload>(await Next(here));
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Disassociate_completes_even_if_the_peer_does_not_read()
    {
        var (_, server, arrivals) = await ListenAsync("receive-buffer-size = 64KiB");
        var (client, _, _) = await ListenAsync("write-buffer-high-water-mark = 1MiB, send-buffer-size = 64KiB");
        var (outgoing, there) = AttachListener(await client.Associate(server));
        await Next(arrivals);
        while (outgoing.Write(Payload(100_000)))
        {
            // Write until the buffers are full.
        }

#pragma warning disable CS0618 // Akka.Remote closes connections this way too.
        outgoing.Disassociate();
#pragma warning restore CS0618

        Assert.IsType<Disassociated>(await Next(there));
    }

    [Fact]
    public async Task Read_handler_registered_concurrently_with_the_close_receives_Disassociated()
    {
        var (_, server, _) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        for (var time = 0; time < 300; time++)
        {
            var connection = (SocketConnection)await client.Associate(server);
            using var both = new Barrier(2);
            var end = Task.Run(() =>
            {
                both.SignalAndWait();
                connection.Abort(DisassociateInfo.Unknown);
            });
            both.SignalAndWait();
            Assert.IsType<Disassociated>(await Next(AttachListener(connection).Events));
            await end;
        }
    }

    [Fact]
    public async Task Transport_neither_accepts_nor_opens_connections_after_shutdown()
    {
        var (transport, address, _) = await ListenAsync();
        var (client, _, _) = await ListenAsync();

        Assert.True(await transport.Shutdown());

        await Assert.ThrowsAsync<InvalidAssociationException>(() => client.Associate(address));
        await Assert.ThrowsAsync<Akka.Remote.RemoteTransportException>(() => transport.Associate(address));
    }

    [Theory]
    [InlineData("maximum-frame-size = 31KiB", "must be at least 32000")]
    [InlineData("enable-ssl = on", "ssl.certificate.path is not set")]
    public void Invalid_setting_is_rejected_with_the_reason(string setting, string reason) =>
        Assert.Contains(
            reason,
            Assert.Throws<ConfigurationException>(
                () => new SocketTransport(System, ConfigurationFactory.ParseString(setting))).Message,
            StringComparison.Ordinal);

    [Fact]
    public async Task Listen_on_a_port_in_use_fails_and_names_the_port()
    {
        var (_, taken, _) = await ListenAsync();
        var second = new SocketTransport(
            System, ConfigurationFactory.ParseString($"hostname = \"127.0.0.1\", port = {taken.Port}, tcp-reuse-addr = on"));

        var failure = await Assert.ThrowsAsync<Akka.Remote.RemoteTransportException>(second.Listen);

        Assert.Contains($"127.0.0.1:{taken.Port}: another process is using the port", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// Connections that the server closed first remain in TIME_WAIT, as they do after a kill, and must not block the port.
    /// </summary>
    [Fact]
    public async Task Port_can_be_reused_immediately_after_shutdown()
    {
        var (transport, address, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        await client.Associate(address);
        var accepted = await Next(arrivals);
        accepted.Disassociate("test", System.Log);
        await transport.Shutdown();

        var (_, again, _) = await ListenAsync($"port = {address.Port}");

        Assert.Equal(address, again);
    }

    [Fact]
    public async Task Frames_that_arrive_together_are_delivered_in_one_turn()
    {
        var (_, server, arrivals) = await ListenAsync();
        using var peer = new TcpClient(server.Host!, server.Port!.Value);
        var reader = new TurnReader();
        (await Next(arrivals)).ReadHandlerSource.SetResult(reader);
        await peer.GetStream().WriteAsync(new byte[] { 1, 0, 0, 0, 7, 1, 0, 0, 0, 8 });
        Assert.Equal(2, await reader.FramesOfFirstTurn.WaitAsync(Timeout));
    }

    [Fact]
    public async Task Frames_written_in_a_turn_are_sent_when_it_ends()
    {
        var (_, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        var outgoing = await client.Associate(server);
        var unread = ((SocketConnection)await Next(arrivals)).Socket;

        using (Turn.Begin())
        {
            Assert.True(outgoing.Write(Payload(1)));
            Assert.True(outgoing.Write(Payload(2)));
            Assert.False(unread.Poll(TimeSpan.FromMilliseconds(100), SelectMode.SelectRead));
        }

        Assert.True(unread.Poll(Timeout, SelectMode.SelectRead));
        Assert.Equal(5 + 6, unread.Available);
    }

    private sealed class TurnReader : IHandleEventListener, IFlushable
    {
        private readonly TaskCompletionSource<int> _firstTurn = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _frames;

        public Task<int> FramesOfFirstTurn => _firstTurn.Task;

        public void Notify(IHandleEvent ev)
        {
            _frames++;
            Turn.Current?.FlushAtEnd(this);
        }

        public void Flush() => _firstTurn.TrySetResult(_frames);
    }
}
