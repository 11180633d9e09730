using Raft.Actors.Transport.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport;

[Collection(NonParallelTests.Name)]
[Trait("Category", LongTest.Category)]
public sealed class BurstTests : TransportTests
{
    [Fact]
    public async Task Sender_thread_sends_a_burst_while_the_thread_pool_is_blocked()
    {
        var (_, server, arrivals) = await ListenAsync();
        var (client, _, _) = await ListenAsync();
        var outgoing = await client.Associate(server);
        var unread = ((SocketConnection)await Next(arrivals)).Socket;
        var payload = Payload(1);

        using var blocked = new BlockedPool();
        for (var count = 0; count < 500; count++)
        {
            Assert.True(outgoing.Write(payload));
        }

        SpinWait.SpinUntil(() => unread.Available == 500 * 5, TimeSpan.FromSeconds(10));
        Assert.Equal(500 * 5, unread.Available);
    }
}
