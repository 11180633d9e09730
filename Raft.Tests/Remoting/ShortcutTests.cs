using System.Collections.Concurrent;
using Raft.Actors.Remoting;
using Raft.Actors.Remoting.Shortcut;
using Raft.Actors.Serialization;
using Raft.Tests.Infrastructure;
using Raft.Tests.Serialization;

namespace Raft.Tests.Remoting;

/// <summary>
/// Tests the fast path: when a connection is open, messages between servers bypass Akka.Remote's actors, and arrive as they
/// would have through Akka.Remote.
/// </summary>
public sealed class ShortcutTests : IAsyncLifetime
{
    private const string Types = """
        raft.types = ["Raft.Tests.Serialization.Deposit, Raft.Tests", "Raft.Tests.Serialization.Account, Raft.Tests"]
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly List<ActorSystem> _systems = [];
    private readonly BlockingCollection<(object Message, IActorRef Sender)> _received = [];

    public static TheoryData<string, bool> Receivers => new()
    {
        { "", true },
        { "raft.remoting.transport = dot-netty", true },

        // Akka.Remote reads every message itself, as in an older version.
        { "raft.door.enabled = off", false },
    };

    [Theory]
    [MemberData(nameof(Receivers))]
    public async Task Each_message_arrives_as_it_was_sent_and_is_answered(string receiver, bool hasShortcut)
    {
        var (here, there) = (Start(""), Start(receiver));
        var sender = here.ActorOf(Props.Create(() => new Collector(_received)));
        var server = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "server"));
        var messages = Samples.All.Select(static sample => sample.Message).OfType<IPeerMessage>().ToArray();
        Assert.True(messages.Length > 20, $"only {messages.Length} samples");

        await OpenAsync(here, server, sender);
        foreach (var message in messages)
        {
            server.Tell(message, sender);
            var (received, from) = Next();
            Assert.Equal(Bytes(here, message), Bytes(there, received));
            Assert.Equal(sender.Path.ToSerializationFormatWithAddress(AddressOf(here)), from.Path.ToSerializationFormat());
            Assert.Equal(hasShortcut, from is ShortcutRef);

            from.Tell(message, ActorRefs.NoSender);
            Assert.Equal(Bytes(here, message), Bytes(here, Next().Message));
        }
    }

    [Fact]
    public async Task A_connection_that_takes_nothing_leaves_the_message_to_Akka_Remote()
    {
        var (here, there) = (Start(""), Start(""));
        var server = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "server"));
        var full = new FullConnection(AddressOf(there));
        await OpenAsync(here, server, ActorRefs.Nobody);
        Shortcuts.Of(here).Opened(full);

        var other = Reference(here, there, "server");
        other.Tell(Beat(7), ActorRefs.NoSender);

        Assert.Equal(7, Assert.IsType<Heartbeat>(Next().Message).Sequence);
        Assert.Equal(1, full.Asked);
    }

    [Fact]
    public async Task After_the_other_system_has_gone_and_come_back_it_is_reached_again()
    {
        var (here, there) = (Start(""), Start(""));
        var address = AddressOf(there);
        there.ActorOf(Props.Create(() => new Collector(_received)), "server");
        var server = Reference(here, there, "server");
        await OpenAsync(here, server, ActorRefs.Nobody);

        await there.Terminate();
        await UntilAsync(() => Shortcuts.Of(here).To(address) is null, () => server.Tell(Beat(0), ActorRefs.NoSender));
        var again = Start($"akka.remote.dot-netty.tcp.port = {address.Port}");
        again.ActorOf(Props.Create(() => new Collector(_received)), "server");

        await OpenAsync(here, server, ActorRefs.Nobody);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_systems.Select(static system => system.Terminate()));
        _received.Dispose();
    }

    private static Heartbeat Beat(long sequence) =>
        new(new PeerHeader(ProtocolVersion.Current, "g", new ServerId("n1"), new ServerId("n2"), 1), sequence);

    private static byte[] Bytes(ActorSystem system, object message) =>
        system.Serialization.FindSerializerFor(message).ToBinary(message);

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static ShortcutRef Reference(ActorSystem here, ActorSystem there, IActorRef actor) =>
        Reference(here, there, actor.Path.Name);

    private static ShortcutRef Reference(ActorSystem here, ActorSystem there, string name) => new(
        ((ExtendedActorSystem)here).Provider.ResolveActorRef($"{AddressOf(there)}/user/{name}"),
        Shortcuts.Of(here),
        RaftSerialization.CodecOf(here));

    private static async Task UntilAsync(Func<bool> condition, Action attempt)
    {
        var end = DateTime.UtcNow + Patience;
        while (!condition())
        {
            Assert.True(DateTime.UtcNow < end, "the condition was not met in time");
            attempt();
            await Task.Delay(TimeSpan.FromMilliseconds(20));
        }
    }

    private ActorSystem Start(string hocon)
    {
        var system = Stranger.Start($"{hocon}\n{Types}", RaftRemoting.Defaults, "raft");
        _systems.Add(system);
        return system;
    }

    /// <summary>Opens the fast path. The first messages go through Akka.Remote, which establishes the connection.</summary>
    private async Task OpenAsync(ActorSystem here, ShortcutRef server, IActorRef sender)
    {
        await UntilAsync(
            () => Shortcuts.Of(here).To(server.Path.Address) is { IsOpen: true } && _received.Count > 0,
            () => server.Tell(Beat(0), sender));
        server.Tell(Beat(long.MaxValue), sender);
        while (Next().Message is not Heartbeat { Sequence: long.MaxValue })
        {
            // Discard the messages sent before the marker.
        }
    }

    private (object Message, IActorRef Sender) Next()
    {
        Assert.True(_received.TryTake(out var next, Patience), "no message was received");
        return next;
    }

    private sealed class Collector(BlockingCollection<(object Message, IActorRef Sender)> received) : UntypedActor
    {
        protected override void OnReceive(object message) => received.Add((message, Sender));
    }

    private sealed class FullConnection(Address system) : IShortcut
    {
        public int Asked { get; private set; }

        public Address System => system;

        public Address Self => system;

        public bool IsOpen => true;

        public bool Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> message)
        {
            Asked++;
            return false;
        }
    }
}
