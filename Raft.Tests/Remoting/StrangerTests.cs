using System.Net.Sockets;
using System.Threading.Channels;
using Akka.Event;
using Akka.Remote.Transport;
using Raft.Actors.Remoting.Sockets;

namespace Raft.Tests.Remoting;

/// <summary>Tests that a misbehaving client on the transport's port affects only its own connection.</summary>
public sealed class StrangerTests : TransportTests
{
    [Theory]
    [InlineData("GET / HTTP/1.1\r\n\r\n")]
    [InlineData("\u007f\u007f\u007f\u007f")]

    // A frame length of 16 KiB plus one byte, which exceeds the limit for a handshake.
    [InlineData("\u0001\u0040\0\0")]
    public async Task Who_speaks_another_language_ends_its_own_connection_only(string text)
    {
        var (_, server, arrivals) = await ListenAsync();
        using var stranger = new TcpClient(server.Host!, server.Port!.Value);
        var (_, strange) = Handler(await Next(arrivals));
        await stranger.GetStream().WriteAsync(global::System.Text.Encoding.ASCII.GetBytes(text));
        Assert.IsType<Disassociated>(await Next(strange));

        await RequireServiceAsync(server, arrivals);
    }

    [Theory]
    [InlineData(new byte[0])]
    [InlineData(new byte[] { 1 })]
    [InlineData(new byte[] { 0, 64, 0, 0, 1 })]
    [InlineData(new byte[] { 1, 0, 0, 0, 1 })]
    public async Task Strangers_whom_Akka_Remote_does_not_answer_keep_nobody_out(byte[] says)
    {
        var (_, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        var (known, _) = Handler(await client.Associate(server));
        var (answering, here) = Handler(await Next(arrivals));
        Assert.True(answering.Write(Payload(1)));
        var strangers = new List<TcpClient>();
        try
        {
            for (var number = 0; number <= Newcomers.Most; number++)
            {
                var stranger = new TcpClient(server.Host!, server.Port!.Value);
                strangers.Add(stranger);
                Handler(await Next(arrivals));
                await stranger.GetStream().WriteAsync(says);
            }

            // The oldest pending connection was evicted for the newest one. The established connection, which is older still,
            // stays open.
            await RequireEndAsync(strangers[0]);
            Assert.True(known.Write(Payload(5)));
            Assert.IsType<InboundPayload>(await Next(here));
            await RequireServiceAsync(server, arrivals);
        }
        finally
        {
            strangers.ForEach(static stranger => stranger.Dispose());
        }
    }

    [Fact]
    public async Task Who_comes_again_and_again_with_something_else_gets_one_line()
    {
        var lines = Channel.CreateUnbounded<Warning>();
        System.EventStream.Subscribe(System.ActorOf(Akka.Actor.Props.Create(() => new Reader(lines.Writer))), typeof(Warning));
        var (_, server, arrivals) = await ListenAsync();
        for (var length = 0; length < 20; length++)
        {
            using var stranger = new TcpClient(server.Host!, server.Port!.Value);
            var (_, strange) = Handler(await Next(arrivals));
            await stranger.GetStream().WriteAsync(new byte[] { (byte)length, 0, 0, 100 });
            Assert.IsType<Disassociated>(await Next(strange));
        }

        Logging.GetLogger(System, "the last").Warning("the last");

        Assert.Contains("closed the connection with", (await Next(lines.Reader)).ToString(), StringComparison.Ordinal);
        Assert.Contains("the last", (await Next(lines.Reader)).ToString(), StringComparison.Ordinal);
    }

    private static async Task RequireEndAsync(TcpClient stranger)
    {
        try
        {
            Assert.Equal(0, await stranger.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(Patience));
        }
        catch (IOException)
        {
            // If the server did not read the last bytes, the close appears as a reset.
        }
    }

    private async Task RequireServiceAsync(Akka.Actor.Address server, ChannelReader<IAssociationEvent> arrivals)
    {
        var (client, _, _) = await ListenAsync();
        var (outgoing, _) = Handler(await client.Associate(server));
        var (_, here) = Handler(await Next(arrivals));
        Assert.True(outgoing.Write(Payload(5)));
        Assert.IsType<InboundPayload>(await Next(here));
    }

    private sealed class Reader(ChannelWriter<Warning> lines) : Akka.Actor.UntypedActor
    {
        protected override void OnReceive(object message) => lines.TryWrite((Warning)message);
    }
}
