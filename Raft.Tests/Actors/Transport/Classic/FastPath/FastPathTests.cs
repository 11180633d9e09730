using System.Collections.Concurrent;
using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.FastPath;
using Raft.Actors.Transport.Sockets;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport.Classic.FastPath;

/// <summary>
/// Tests the fast path: when a connection is open, messages between servers bypass Akka.Remote's actors, and arrive as they
/// would have through Akka.Remote.
/// </summary>
public sealed class FastPathTests : IAsyncLifetime
{
    private const long ProbeSequence = long.MaxValue;

    private const string Types = """
        raft.types = [
          "Raft.Tests.Actors.Protocol.Serialization.Deposit, Raft.Tests",
          "Raft.Tests.Actors.Protocol.Serialization.Account, Raft.Tests"
        ]
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly List<ActorSystem> _systems = [];
    private readonly BlockingCollection<(object Message, IActorRef Sender)> _received = [];

    public static TheoryData<string, bool> Receivers => new()
    {
        { "", true },
        { "raft.remoting.transport = dot-netty", false },

        // With the inbound filter disabled, Akka.Remote reads every message itself.
        { "raft.inbound-filter.enabled = off", false },
    };

    [Theory]
    [Trait("Category", LongTest.Category)]
    [MemberData(nameof(Receivers))]
    public async Task Every_peer_message_arrives_unchanged_and_its_sender_can_be_replied_to(string receiver, bool hasFastPath)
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
            Assert.Equal(hasFastPath, from is FastPathActorRef);

            from.Tell(message, ActorRefs.NoSender);
            Assert.Equal(Bytes(here, message), Bytes(here, Next().Message));
        }
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [MemberData(nameof(Receivers))]
    public async Task Every_request_and_response_of_a_client_arrives_unchanged(string receiver, bool hasFastPath)
    {
        var (here, there) = (Start(""), Start(receiver));
        var requester = here.ActorOf(Props.Create(() => new Collector(_received)));
        var server = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "server"));
        var replyTo = new ResponseRef(requester, "request", ResponseRef.GetClientPath(requester, "orders"));
        var samples = Samples.All.Select(static sample => sample.Message).ToArray();
        await OpenAsync(here, server, requester);

        IActorRef client = ActorRefs.Nobody;
        foreach (var request in samples.OfType<IRaftRequest>())
        {
            server.Tell(request, replyTo);
            (var received, client) = Next();
            Assert.Equal(Bytes(here, request), Bytes(there, received));
        }

        Assert.Equal(hasFastPath, client is RemoteResponseRef);
        Assert.Equal(replyTo.Path.ToStringWithAddress(AddressOf(here)), client.Path.ToString());
        Assert.Equal($"{AddressOf(here)}/temp/~orders;9437184", ProposalSender.Of(client).ToString());
        foreach (var response in samples.OfType<IRaftReply>())
        {
            client.Tell(response, ActorRefs.NoSender);
            Assert.Equal(Bytes(there, response), Bytes(here, Assert.IsType<ReplyReceived>(Next().Message).Response));
        }
    }

    [Fact]
    public async Task Requests_of_an_applications_actor_stay_with_Akka_Remote_which_keeps_their_order()
    {
        var (here, there) = (Start(""), Start(""));
        var sender = here.ActorOf(Props.Create(() => new Collector(_received)));
        var server = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "server"));
        await OpenAsync(here, server, sender);

        server.Tell(new Apply(1), sender);

        Assert.IsType<Akka.Remote.RemoteActorRef>(Next().Sender);
    }

    [Fact]
    public async Task Large_result_refused_by_a_full_connection_becomes_a_failure_with_its_true_outcome()
    {
        var (here, there) = (Start(""), Start(""));
        var client = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "client"));
        await OpenAsync(here, client, ActorRefs.Nobody);
        FastPathConnections.Of(here).Register(new FullConnection(AddressOf(there)));
        var path = Encoding.UTF8.GetBytes(client.Path.ToString());
        var replyTo = new RemoteResponseRef(path, Reference(here, there, "client"), ((ExtendedActorSystem)here).Provider);

        Assert.Equal(RaftOutcome.NotDone, Assert.IsType<Overloaded>(Respond(new ReadResult(1, new byte[5000]))).Outcome);
        Assert.Equal(RaftOutcome.Done, Assert.IsType<ResultNotRetained>(Respond(new Applied(1, 1, new byte[5000]))).Outcome);
        Assert.IsType<Applied>(Respond(new Applied(1, 1, "small")));

        object Respond(IRaftReply response)
        {
            replyTo.Tell(response, ActorRefs.NoSender);
            return Next().Message;
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Results_for_a_plain_remote_actor_are_dropped_only_while_its_connection_is_stalled()
    {
        var (here, there) = (Start(""), Start(""));
        var client = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "client"));
        await OpenAsync(here, client, ActorRefs.Nobody);
        var replyTo = BoundedRemoteRef.Wrap(((ExtendedActorSystem)here).Provider.ResolveActorRef(client.Path), new Read(1), here);
        var result = new byte[4 << 20];

        // In all, these exceed the process's budget.
        Assert.All(Enumerable.Range(0, 70), _ => Assert.IsType<ReadResult>(Respond(new ReadResult(1, result))));

        var budget = new ResultBudget(result.Length);
        var stalled = new ResultBacklog(ownBytes: 0, budget);
        FastPathConnections.Of(here).RegisterBacklog(AddressOf(there), stalled);
        Assert.IsType<Applied>(Respond(new Applied(1, 1, result)));
        Assert.IsType<ResultNotRetained>(Respond(new Applied(2, 1, result)));
        Assert.IsType<Overloaded>(Respond(new ReadResult(2, result)));
        stalled.Close();
        Assert.True(budget.TryReserve(result.Length));

        object Respond(IRaftReply response)
        {
            replyTo.Tell(response, ActorRefs.NoSender);
            return Next().Message;
        }
    }

    [Fact]
    public async Task Results_of_requests_from_a_bypass_count_toward_the_backlog_of_Akka_Remote()
    {
        var (here, there) = (Start(""), Start(""));
        var client = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "client"));
        await OpenAsync(here, client, ActorRefs.Nobody);
        FastPathConnections.Of(here).RegisterBacklog(AddressOf(there), new ResultBacklog(ownBytes: 0, new ResultBudget(0)));

        BoundedRemoteRef.Wrap(client, new Read(1), here).Tell(new ReadResult(1, new byte[5000]), ActorRefs.NoSender);

        Assert.IsType<Overloaded>(Next().Message);
    }

    [Fact]
    public async Task Large_result_refused_by_a_full_bypass_is_not_buffered_by_Akka_Remote()
    {
        var (here, there) = (Start(""), Start(""));
        var client = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "client"));
        await OpenAsync(here, client, ActorRefs.Nobody);
        FastPathConnections.Of(here).RegisterBypass(new FullConnection(AddressOf(there)));

        Reference(here, there, "client").Tell(new ReadResult(1, new byte[5000]), ActorRefs.NoSender);

        Assert.IsType<Overloaded>(Next().Message);
    }

    [Fact]
    public void Response_to_a_request_forwarded_through_Akka_Remote_takes_the_bypass_to_its_client()
    {
        var (here, there) = (Start(""), Start(""));
        var client = ((ExtendedActorSystem)here).Provider.ResolveActorRef($"{AddressOf(there)}/user/client");
        var bypass = new FullConnection(AddressOf(there));
        FastPathConnections.Of(here).RegisterBypass(bypass);

        var replyTo = BoundedRemoteRef.Wrap(client, new ForwardedRequest(Beat(0).Header, new VerifyLeader()), here);
        replyTo.Tell(new LeaderVerified(1, 1), ActorRefs.NoSender);

        Assert.Equal(1, bypass.SendAttempts);
    }

    [Fact]
    public async Task Message_refused_by_a_full_connection_falls_back_to_Akka_Remote()
    {
        var (here, there) = (Start(""), Start(""));
        var server = Reference(here, there, there.ActorOf(Props.Create(() => new Collector(_received)), "server"));
        var full = new FullConnection(AddressOf(there));
        await OpenAsync(here, server, ActorRefs.Nobody);
        FastPathConnections.Of(here).Register(full);

        var other = Reference(here, there, "server");
        other.Tell(Beat(7), ActorRefs.NoSender);

        Assert.Equal(7, Assert.IsType<Heartbeat>(Next().Message).Sequence);
        Assert.Equal(1, full.SendAttempts);
    }

    [Fact]
    public async Task Fast_path_reopens_after_the_remote_system_restarts()
    {
        var (here, there) = (Start(""), Start(""));
        var address = AddressOf(there);
        there.ActorOf(Props.Create(() => new Collector(_received)), "server");
        var server = Reference(here, there, "server");
        await OpenAsync(here, server, ActorRefs.Nobody);

        await there.Terminate();
        await RepeatUntilAsync(
            () => FastPathConnections.Of(here).Find(address) is null, () => server.Tell(Beat(0), ActorRefs.NoSender));
        var restarted = Start($"akka.remote.dot-netty.tcp.port = {address.Port}");
        restarted.ActorOf(Props.Create(() => new Collector(_received)), "server");

        await OpenAsync(here, server, ActorRefs.Nobody);
    }

    [Fact]
    public async Task Actor_recreated_under_the_same_name_receives_peer_messages()
    {
        var (here, there) = (Start(""), Start(""));
        var props = Props.Create(() => new Collector(_received));
        var first = there.ActorOf(props, "server");
        var server = Reference(here, there, "server");
        await OpenAsync(here, server, ActorRefs.Nobody);

        await first.GracefulStop(Timeout);
        await RepeatUntilAsync(() => ((ExtendedActorSystem)there).Guardian.GetChild(["server"]).IsNobody(), static () => { });
        there.ActorOf(props, "server");
        server.Tell(Beat(7), ActorRefs.NoSender);

        Assert.Equal(7, Assert.IsType<Heartbeat>(Next().Message).Sequence);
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

    private static FastPathActorRef Reference(ActorSystem here, ActorSystem there, IActorRef actor) =>
        Reference(here, there, actor.Path.Name);

    private static FastPathActorRef Reference(ActorSystem here, ActorSystem there, string name) => new(
        ((ExtendedActorSystem)here).Provider.ResolveActorRef($"{AddressOf(there)}/user/{name}"),
        FastPathConnections.Of(here),
        RaftSerialization.CodecOf(here));

    private static Task RepeatUntilAsync(Func<bool> condition, Action attempt) => Poll.UntilAsync(() =>
    {
        if (condition())
        {
            return true;
        }

        attempt();
        return false;
    });

    private ActorSystem Start(string hocon)
    {
        var system = ExternalActorSystem.Start($"{hocon}\n{Types}", RaftRemoting.Defaults, "raft");
        _systems.Add(system);
        return system;
    }

    /// <summary>Opens the fast path. The first messages go through Akka.Remote, which establishes the connection.</summary>
    private async Task OpenAsync(ActorSystem here, FastPathActorRef server, IActorRef sender)
    {
        await RepeatUntilAsync(
            () => FastPathConnections.Of(here).Find(server.Path.Address) is { IsOpen: true } && _received.Count > 0,
            () => server.Tell(Beat(ProbeSequence), sender));
    }

    private (object Message, IActorRef Sender) Next()
    {
        while (true)
        {
            Assert.True(_received.TryTake(out var next, Timeout), "no message was received");

            // A probe that took Akka.Remote's path may arrive after later messages that took the fast one.
            if (next.Message is not Heartbeat { Sequence: ProbeSequence })
            {
                return next;
            }
        }
    }

    private sealed class Collector(BlockingCollection<(object Message, IActorRef Sender)> received) : UntypedActor
    {
        protected override void OnReceive(object message) => received.Add((message, Sender));
    }

    private sealed class FullConnection(Address system) : IFastPathConnection
    {
        public int SendAttempts { get; private set; }

        public Address System => system;

        public Address Self => system;

        public bool IsOpen => true;

        public bool Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> message, FrameKind kind)
        {
            SendAttempts++;
            return false;
        }
    }
}
