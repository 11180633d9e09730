using System.Net.Sockets;
using System.Threading.Channels;
using Akka.Event;
using Akka.Remote.Transport;
using Raft.Actors.Transport.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport;

/// <summary>Tests that a misbehaving client on the transport's port affects only its own connection.</summary>
public sealed class MisbehavingClientTests : TransportTests
{
    [Theory]
    [InlineData("GET / HTTP/1.1\r\n\r\n")]
    [InlineData("\u007f\u007f\u007f\u007f")]

    // A frame length of 16 KiB plus one byte, which exceeds the limit for a handshake.
    [InlineData("\u0001\u0040\0\0")]
    public async Task Client_that_uses_another_protocol_loses_only_its_own_connection(string text)
    {
        var (_, server, arrivals) = await ListenAsync();
        using var attacker = new TcpClient(server.Host!, server.Port!.Value);
        var (_, attackerEvents) = AttachListener(await Next(arrivals));
        await attacker.GetStream().WriteAsync(global::System.Text.Encoding.ASCII.GetBytes(text));
        Assert.IsType<Disassociated>(await Next(attackerEvents));

        await AssertStillServesAsync(server, arrivals);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(new byte[0])]
    [InlineData(new byte[] { 1 })]
    [InlineData(new byte[] { 0, 64, 0, 0, 1 })]
    [InlineData(new byte[] { 1, 0, 0, 0, 1 })]
    public async Task Connections_that_never_complete_the_handshake_do_not_lock_out_other_peers(byte[] bytes)
    {
        var (_, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        var (established, _) = AttachListener(await client.Associate(server));
        var (accepted, here) = AttachListener(await Next(arrivals));
        Assert.True(accepted.Write(Payload(1)));
        var attackers = new List<TcpClient>();
        try
        {
            for (var number = 0; number <= SocketTransport.MaxPendingConnections; number++)
            {
                var attacker = new TcpClient(server.Host!, server.Port!.Value);
                attackers.Add(attacker);
                AttachListener(await Next(arrivals));
                await attacker.GetStream().WriteAsync(bytes);
            }

            // The oldest pending connection was evicted for the newest one. The established connection, which is older still,
            // stays open.
            await AssertClosedAsync(attackers[0]);
            Assert.True(established.Write(Payload(5)));
            Assert.IsType<InboundPayload>(await Next(here));
            await AssertStillServesAsync(server, arrivals);
        }
        finally
        {
            attackers.ForEach(static attacker => attacker.Dispose());
        }
    }

    [Fact]
    public async Task Repeated_protocol_errors_are_logged_once()
    {
        var lines = Channel.CreateUnbounded<Warning>();
        System.EventStream.Subscribe(System.ActorOf(Akka.Actor.Props.Create(() => new Reader(lines.Writer))), typeof(Warning));
        var (_, server, arrivals) = await ListenAsync();
        for (var length = 0; length < 20; length++)
        {
            using var attacker = new TcpClient(server.Host!, server.Port!.Value);
            var (_, attackerEvents) = AttachListener(await Next(arrivals));
            await attacker.GetStream().WriteAsync(new byte[] { (byte)length, 0, 0, 100 });
            Assert.IsType<Disassociated>(await Next(attackerEvents));
        }

        Logging.GetLogger(System, "the last").Warning("the last");

        Assert.Contains("closed the connection with", (await Next(lines.Reader)).ToString(), StringComparison.Ordinal);
        Assert.Contains("the last", (await Next(lines.Reader)).ToString(), StringComparison.Ordinal);
    }

    private static async Task AssertClosedAsync(TcpClient attacker)
    {
        try
        {
            Assert.Equal(0, await attacker.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(Timeout));
        }
        catch (IOException)
        {
            // If the server did not read the last bytes, the close appears as a reset.
        }
    }

    private async Task AssertStillServesAsync(Akka.Actor.Address server, ChannelReader<IAssociationEvent> arrivals)
    {
        var (client, _, _) = await ListenAsync();
        var (outgoing, _) = AttachListener(await client.Associate(server));
        var (_, here) = AttachListener(await Next(arrivals));
        Assert.True(outgoing.Write(Payload(5)));
        Assert.IsType<InboundPayload>(await Next(here));
    }

    private sealed class Reader(ChannelWriter<Warning> lines) : Akka.Actor.UntypedActor
    {
        protected override void OnReceive(object message) => lines.TryWrite((Warning)message);
    }
}
