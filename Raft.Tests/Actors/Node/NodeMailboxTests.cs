using Akka.Configuration;
using Akka.Dispatch.MessageQueues;
using Akka.TestKit;
using Raft.Actors.Node;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests the node's mailbox limits: which messages are bounded, how they are rejected, and which are always accepted.
/// </summary>
public sealed class NodeMailboxTests : Akka.TestKit.Xunit2.TestKit
{
    private const int MaxRequests = 64;
    private const int MaxBytes = 1024 * 1024;

    private readonly TestProbe _flood;
    private readonly TestProbe _other;
    private readonly NodeMessageQueue _queue;

    public NodeMailboxTests(ITestOutputHelper output)
        : base("akka.test.single-expect-default = 10s", "mailbox", output)
    {
        _ = RaftExtension.Get(Sys);
        _flood = CreateTestProbe("flood");
        _other = CreateTestProbe("other");
        _queue = new NodeMessageQueue(TestActor, MaxRequests, MaxBytes);
    }

    [Fact]
    public async Task Requests_over_the_count_limit_are_rejected_with_Overloaded()
    {
        for (var sent = 0; sent < 1000; sent++)
        {
            Enqueue(new Apply(new byte[10]), _flood);
        }

        Assert.InRange(_queue.Requests, MaxRequests / 2, MaxRequests - (MaxRequests / 8));
        var queued = _queue.Count;
        for (var refused = 0; refused < 1000 - queued; refused++)
        {
            await _flood.ExpectMsgAsync<Overloaded>();
        }

        await _flood.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(50));
    }

    [Fact]
    public async Task Requests_over_the_byte_limit_are_rejected_with_Overloaded()
    {
        for (var sent = 0; sent < 20; sent++)
        {
            Enqueue(new Apply(new byte[100_000]), _flood);
        }

        Assert.InRange(_queue.Bytes, MaxBytes / 2, MaxBytes - (MaxBytes / 8));
        await _flood.ExpectMsgAsync<Overloaded>();
    }

    [Fact]
    public async Task Command_flood_leaves_capacity_for_other_senders_and_for_operator_requests()
    {
        for (var sent = 0; sent < 1000; sent++)
        {
            Enqueue(new Apply(new byte[10]), _flood);
        }

        var flooded = _queue.Requests;
        Enqueue(new Apply(new byte[10]), _other);
        Assert.Equal(flooded + 1, _queue.Requests);
        for (var sender = 0; sender < 100; sender++)
        {
            Enqueue(new Apply(new byte[10]), CreateTestProbe($"sender-{sender}"));
        }

        Assert.Equal(MaxRequests - (MaxRequests / 8), _queue.Requests);
        Enqueue(new GetStatus(), _other);
        Assert.Equal(MaxRequests - (MaxRequests / 8) + 1, _queue.Requests);
        await _other.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(50));
    }

    [Fact]
    public void Full_mailbox_still_accepts_peer_messages_and_Shutdown()
    {
        for (var sent = 0; sent < 1000; sent++)
        {
            Enqueue(new GetStatus(), _flood);
        }

        var before = _queue.Count;
        for (var sent = 0; sent < 1000; sent++)
        {
            Enqueue(new Heartbeat(new PeerHeader(ProtocolVersion.Current, "test", new("n1"), new("n2"), 1), 1), _other);
        }

        Enqueue(new Shutdown(), _flood);
        Assert.Equal(before + 1001, _queue.Count);
    }

    [Fact]
    public void Requests_are_dequeued_in_order_and_release_their_capacity()
    {
        for (var round = 0; round < 10; round++)
        {
            var sent = 0;
            while (_queue.Requests < MaxRequests / 2)
            {
                Enqueue(new Read(sent++), _flood);
            }

            for (var dequeued = 0; dequeued < sent; dequeued++)
            {
                Assert.True(_queue.TryDequeue(out var envelope));
                Assert.Equal(dequeued, ((Read)envelope.Message).Query);
            }

            Assert.Equal((0, 0L, false), (_queue.Requests, _queue.Bytes, _queue.HasMessages));
        }
    }

    [Fact]
    public async Task Concurrent_requests_are_each_dequeued_or_rejected()
    {
        const int Threads = 4;
        const int Each = 50_000;
        using var done = new CountdownEvent(Threads);
        var responses = 0;
        var sender = Sys.ActorOf(Props.Create(() => new CountingActor(() => Interlocked.Increment(ref responses))));
        var dequeued = 0;
        var sending = Enumerable.Range(0, Threads).Select(_ => Task.Run(() =>
        {
            for (var sent = 0; sent < Each; sent++)
            {
                Enqueue(new Apply(new byte[1000]), sender);
            }

            done.Signal();
        })).ToArray();
        await Task.Run(() =>
        {
            while (!done.IsSet || _queue.HasMessages)
            {
                dequeued += _queue.TryDequeue(out var _) ? 1 : 0;
            }
        });
        await Task.WhenAll(sending);
        await AwaitAssertAsync(() => Assert.Equal(Threads * Each, dequeued + Volatile.Read(ref responses)));
        Assert.Equal((0, 0L), (_queue.Requests, _queue.Bytes));
    }

    [Fact]
    public void Message_enqueued_after_the_actor_stops_becomes_a_dead_letter()
    {
        var deadLetters = new UnboundedMessageQueue();
        Enqueue(new Read("before"), _flood);
        _queue.CleanUp(TestActor, deadLetters);

        Enqueue(new Read("after"), _flood);
        Enqueue(new Shutdown(), _flood);

        Assert.Equal(3, deadLetters.Count);
        Assert.Equal((0, 0, 0L), (_queue.Count, _queue.Requests, _queue.Bytes));
    }

    [Fact]
    public async Task No_message_is_lost_when_enqueue_races_with_mailbox_cleanup()
    {
        for (var round = 0; round < 200; round++)
        {
            var queue = new NodeMessageQueue(TestActor, maxRequests: 1024, MaxBytes);
            var deadLetters = new UnboundedMessageQueue();
            const int Sent = 100;
            using var begin = new Barrier(2);
            var sending = Task.Run(() =>
            {
                begin.SignalAndWait();
                for (var sent = 0; sent < Sent; sent++)
                {
                    queue.Enqueue(TestActor, new Envelope(new Read(sent), _flood, Sys));
                }
            });
            begin.SignalAndWait();
            queue.CleanUp(TestActor, deadLetters);
            await sending;
            Assert.Equal((Sent, 0), (deadLetters.Count, queue.Count));
        }
    }

    [Theory]
    [InlineData("max-requests = 1")]
    [InlineData("max-bytes = 1KiB")]
    public void Invalid_settings_are_rejected_with_the_mailbox_id(string setting)
    {
        var config = ConfigurationFactory.ParseString(setting)
            .WithFallback(RaftSettings.DefaultConfig().GetConfig(NodeMailbox.Id));
        var refused = Assert.Throws<RaftConfigurationException>(() => new NodeMailbox(Sys.Settings, config));
        Assert.Contains(NodeMailbox.Id, refused.Message, StringComparison.Ordinal);
    }

    private void Enqueue(object message, IActorRef sender) => _queue.Enqueue(TestActor, new Envelope(message, sender, Sys));

    private sealed class CountingActor : ReceiveActor
    {
        public CountingActor(Action count) => ReceiveAny(_ => count());
    }
}
