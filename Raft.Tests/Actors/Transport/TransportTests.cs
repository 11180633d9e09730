using System.Threading.Channels;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Transport.Sockets;
using AkkaTransport = Akka.Remote.Transport.Transport;

namespace Raft.Tests.Actors.Transport;

/// <summary>Base class for tests that create transports in one process and call them as Akka.Remote would.</summary>
public abstract class TransportTests : IAsyncLifetime
{
    protected static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly List<AkkaTransport> _transports = [];

    protected ActorSystem System { get; } =
        ActorSystem.Create("transports", "akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = [] }");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_transports.Select(static transport => transport.Shutdown()));
        await System.Terminate();
    }

    protected static ByteString Payload(int length) =>
        ByteString.CopyFrom([.. Enumerable.Range(length, length).Select(static number => (byte)number)]);

    protected static (AssociationHandle Connection, ChannelReader<IHandleEvent> Events) AttachListener(
        AssociationHandle connection)
    {
        var events = Channel.CreateUnbounded<IHandleEvent>();
        connection.ReadHandlerSource.SetResult(new Listener<IHandleEvent>(events.Writer));
        return (connection, events.Reader);
    }

    protected static async Task<T> Next<T>(ChannelReader<T> events) => await events.ReadAsync().AsTask().WaitAsync(Timeout);

    protected static async Task<AssociationHandle> Next(ChannelReader<IAssociationEvent> arrivals) =>
        Assert.IsType<InboundAssociation>(await Next<IAssociationEvent>(arrivals)).Association;

    private protected async Task<(SocketTransport AkkaTransport, Address Address,
        ChannelReader<IAssociationEvent> Arrivals)> ListenAsync(
        string settings = "")
    {
        var config = ConfigurationFactory.ParseString(settings)
            .WithFallback(ConfigurationFactory.ParseString("hostname = \"127.0.0.1\", port = 0"));
        var transport = new SocketTransport(System, config);
        _transports.Add(transport);
        var (address, listener) = await transport.Listen();
        var arrivals = Channel.CreateUnbounded<IAssociationEvent>();
        listener.SetResult(new Listener<IAssociationEvent>(arrivals.Writer));
        return (transport, address, arrivals.Reader);
    }

    private sealed class Listener<T>(ChannelWriter<T> events) : IHandleEventListener, IAssociationEventListener
    {
        public void Notify(IHandleEvent ev) => events.TryWrite((T)ev);

        public void Notify(IAssociationEvent ev) => events.TryWrite((T)ev);
    }
}
