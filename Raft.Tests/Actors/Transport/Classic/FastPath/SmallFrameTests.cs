using Akka.Configuration;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport.Classic.FastPath;

/// <summary>Tests a client with Akka.Remote's defaults, whose frames of 128 kB are smaller than the server's.</summary>
public sealed class SmallFrameTests
{
    private const int Frame = 128_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("sockets")]
    [InlineData("dot-netty")]
    public async Task Response_arrives_or_is_refused_by_its_size(string serverTransport)
    {
        using var directory = new TemporaryDirectory();
        var port = HostGroup.FreePorts(1)[0];
        var address = $"akka.tcp://raft@127.0.0.1:{port}";
        using var server = RaftSystem.Create("raft", $$"""
            raft { server-id = n1, servers = [{ id = n1, address = "{{address}}" }], remoting.transport = {{serverTransport}} }
            raft.storage.directory = {{HoconText.Quote(directory.Path)}}
            akka { loglevel = OFF, remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} } }
            """);
        var changes = new ChangeFeed(maxBytes: 8 << 20);
        var supervisor = server.StartRaft(() => new Printer(changes), changes: changes);
        using var stock = ActorSystem.Create("stock", ConfigurationFactory.ParseString("""
            akka { loglevel = OFF, actor.provider = remote, remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }
            """));
        var client = RaftClient.Start(
            stock, new() { Group = "default", Contacts = [address], Timeout = Timeout, AttemptTimeout = Timeout });

        foreach (var size in new[] { 1, Frame - 5000, Frame - 100, Frame, 200_000, 5_000_000, 1 })
        {
            await AssertResponseAsync(new Read(BitConverter.GetBytes(size)), size, RaftOutcome.NotDone);
            await AssertResponseAsync(new Apply(BitConverter.GetBytes(size)), size, RaftOutcome.Done);
        }

        await supervisor.Ask<Applied>(new Apply(BitConverter.GetBytes(Frame)), Timeout);
        using var inbox = Inbox.Create(stock);
        client.Actor.Tell(new Watch(inbox.Receiver, changes.Last, default), inbox.Receiver);
        Assert.IsType<WatchStarted>(await inbox.ReceiveAsync(Timeout));
        var ended = Assert.IsType<WatchEnded>(await inbox.ReceiveAsync(Timeout));
        Assert.Contains("maximum-frame-size", ended.Reason, StringComparison.Ordinal);

        // A request that leaves no room for its envelope.
        Assert.IsType<TooLarge>(await client.Actor.Ask(new Apply(new byte[Frame - 100]), 2 * Timeout));

        async Task AssertResponseAsync(IRaftRequest request, int size, RaftOutcome outcome)
        {
            var response = await client.Actor.Ask(request, 2 * Timeout);
            if (size <= Frame - 5000)
            {
                var result = response is Applied applied ? applied.Result : Assert.IsType<ReadResult>(response).Result;
                Assert.Equal(size, Assert.IsType<string>(result).Length);
                return;
            }

            var failure = Assert.IsType<TooLarge>(response);
            Assert.Equal((true, outcome), (failure.IsResult, failure.Outcome));
            Assert.InRange(failure.Size, size, size + 100);
        }
    }

    private sealed class Printer(ChangeFeed changes) : IStateMachine
    {
        public object? Apply(in Command command)
        {
            var size = BitConverter.ToInt32(command.Bytes.Span);
            changes.Applied(command, new KeyChange(command.Revision, new byte[1], new byte[Math.Min(size, Frame)]));
            return new string('x', size);
        }

        public object? Query(object query) => new string('x', BitConverter.ToInt32(((ReadOnlyMemory<byte>)query).Span));

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(static _ => { });

        public IStateMachineRestore BeginRestore() => StreamRestore.Of(static _ => 0, static _ => { });
    }
}
