using Akka.Configuration;
using Akka.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;

namespace Raft.Tests.Actors.Protocol.Wire;

/// <summary>Tests serialization between two actor systems connected by real Akka.Remote.</summary>
public sealed class RemoteSerializationTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private ActorSystem _client = null!;
    private ActorSystem _server = null!;
    private ActorSelection _inbox = null!;
    private TaskCompletionSource<object> _received = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task InitializeAsync()
    {
        _client = StartSystem("client", typeof(Deposit), typeof(Account), typeof(Unlisted));
        _server = StartSystem("server", typeof(Account), typeof(Deposit), typeof(Serialization.Node));
        _server.ActorOf(Props.Create(() => new Inbox(this)), "inbox");
        var address = ((ExtendedActorSystem)_server).Provider.DefaultAddress;
        _inbox = _client.ActorSelection(new RootActorPath(address) / "user" / "inbox");
        return Task.CompletedTask;
    }

    public Task DisposeAsync() => Task.WhenAll(_client.Terminate(), _server.Terminate());

    [Fact]
    public async Task Command_of_a_listed_type_arrives_still_encoded()
    {
        var (received, response) = await AskAsync(new Apply(new Deposit("a", 7)), new Applied(1, 2, new Deposit("b", 8)));
        var command = Assert.IsType<EncodedPayload>(Assert.IsType<Apply>(received).Command);
        Assert.Equal(new Deposit("a", 7), Samples.Codec.Decode(command));
        Assert.Equal(new Applied(1, 2, new Deposit("b", 8)), response);
    }

    [Fact]
    public async Task Query_of_a_listed_type_arrives_still_encoded()
    {
        var (received, response) = await AskAsync(new Read(new Deposit("a", 7)), new ReadResult(1, "text"));
        Assert.Equal(new Deposit("a", 7), Samples.Codec.Decode((EncodedPayload)((Read)received).Query));
        Assert.Equal(new ReadResult(1, "text"), response);
    }

    [Fact]
    public async Task Command_type_unlisted_on_the_server_becomes_an_UnreadableRequest()
    {
        var (received, response) = await AskAsync(new Apply(new Unlisted("x")), new InvalidRequest("no"));
        received = new RequestEncoder(RaftSerialization.CodecOf(_server), maxBytes: 1000).Encode(received, out _);
        Assert.Contains(
            $"{typeof(Unlisted)}", Assert.IsType<UnreadableRequest>(received).Reason, StringComparison.Ordinal);
        Assert.Equal(new InvalidRequest("no"), response);
    }

    [Fact]
    public async Task Command_type_unlisted_on_the_client_arrives_as_UnreadableRequest()
    {
        var (received, _) = await AskAsync(new Apply(new Serialization.Node(1, null)), new InvalidRequest("no"));
        var reason = Assert.IsType<UnreadableRequest>(received).Reason;
        Assert.Contains("raft.types", reason, StringComparison.Ordinal);
        Assert.Contains("Node", reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Result_type_unlisted_on_the_client_fails_with_an_unknown_outcome()
    {
        var (_, response) = await AskAsync(new Apply(new byte[] { 1 }), new Applied(9, 2, new Serialization.Node(1, null)));
        var failure = Assert.IsType<StateMachineFailed>(response);
        Assert.Equal((9, RaftOutcome.Unknown), (failure.Index, failure.Outcome));
    }

    [Fact]
    public async Task Result_type_unlisted_on_the_server_yields_Unknown_for_commands_and_NotDone_for_reads()
    {
        var (_, response) = await AskAsync(new Apply(new byte[] { 1 }), new Applied(9, 2, new Unlisted("x")));
        Assert.Equal(RaftOutcome.Unknown, Assert.IsType<StateMachineFailed>(response).Outcome);
        (_, response) = await AskAsync(new Read(new byte[] { 1 }), new ReadResult(9, new Unlisted("x")));
        Assert.Equal(RaftOutcome.NotDone, Assert.IsType<StateMachineFailed>(response).Outcome);
    }

    [Fact]
    public async Task Peer_message_arrives_unchanged()
    {
        var header = new PeerHeader(ProtocolVersion.Current, "g", new ServerId("a"), new ServerId("b"), 7);
        ImmutableArray<LogEntry> entries = [new(
            1, 1, EntryKind.Command, new EncodedPayload(PayloadFormat.Bytes, new byte[50_000]), default, 0)];
        var message = new AppendEntries(header, 1, 0, 0, entries, 0);
        var (received, _) = await AskAsync(message, new ShutdownComplete());
        Assert.Equal(Dump.Of(message), Dump.Of(received));
    }

    [Fact]
    public void Raft_serializer_bindings_survive_an_injected_configuration_fallback()
    {
        _client.Settings.InjectTopLevelFallback("added.later = true");
        var serialization = _client.Serialization;
        foreach (var (_, message) in Samples.All)
        {
            Assert.IsType<RaftMessageSerializer>(serialization.FindSerializerFor(message));
        }

        Assert.IsType<RaftMessageSerializer>(serialization.FindSerializerFor(new UnreadableRequest("x")));
        Assert.Contains(new CarriedType(typeof(Unlisted).FullName!), RaftSerialization.CodecOf(_client).Types);
        Assert.NotSame(
            serialization.FindSerializerForType(typeof(Apply)), _server.Serialization.FindSerializerForType(typeof(Apply)));
    }

    [Fact]
    public void Journal_event_is_deserialized_by_serializer_id_and_manifest()
    {
        var journalEvent = new HardStateChanged(3, new ServerId("a"));
        var serializer = (SerializerWithStringManifest)_client.Serialization.FindSerializerFor(journalEvent);
        Assert.Equal(21057, serializer.Identifier);
        var read = _server.Serialization.Deserialize(
            serializer.ToBinary(journalEvent), serializer.Identifier, serializer.Manifest(journalEvent));
        Assert.Equal(journalEvent, read);
    }

    private static ActorSystem StartSystem(string name, params Type[] types)
    {
        var system = ActorSystem.Create(name, ConfigurationFactory.ParseString(
            $$"""
            raft.types = [{{string.Join(", ", types.Select(static type => $"\"{type.AssemblyQualifiedName}\""))}}]
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.loglevel = WARNING
            """));
        _ = RaftExtension.Get(system);
        return system;
    }

    private async Task<(object Received, object Response)> AskAsync(object message, object response)
    {
        _received = new TaskCompletionSource<object>(response, TaskCreationOptions.RunContinuationsAsynchronously);
        var reply = await _inbox.Ask<object>(message, Timeout);
        return (await _received.Task.WaitAsync(Timeout), reply);
    }

    private sealed class Inbox : ReceiveActor
    {
        public Inbox(RemoteSerializationTests test) => ReceiveAny(message =>
        {
            var received = test._received;
            Sender.Tell(received.Task.AsyncState);
            received.SetResult(message);
        });
    }
}
