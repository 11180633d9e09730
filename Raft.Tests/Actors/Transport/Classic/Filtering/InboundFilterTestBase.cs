using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Event;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

/// <summary>
/// Base class for tests with one server and an untrusted actor system that sends it arbitrary messages over real Akka.Remote.
/// </summary>
/// <param name="sizes">The frame and buffer size settings for both actor systems.</param>
public abstract class InboundFilterTestBase(string sizes = "") : IAsyncLifetime
{
    private readonly string _address = $"akka.tcp://raft@127.0.0.1:{HostGroup.FreePorts(1)[0]}";
    private readonly ConcurrentQueue<string> _lines = new();
    private ActorSystem? _server;
    private ActorSystem? _attacker;
    private IActorRef _listener = ActorRefs.Nobody;

    protected static TimeSpan Timeout { get; } = TimeSpan.FromSeconds(20);

    protected string ServerAddress => _address;

    protected ActorSystem AttackerSystem => _attacker!;

    protected ActorSystem ServerSystem => _server!;

    /// <summary>
    /// The warnings and errors that the server logged between becoming ready and the last call of
    /// <see cref="AssertServingAsync"/>.
    /// </summary>
    protected IReadOnlyCollection<string> LogLines => _lines;

    public Task InitializeAsync()
    {
        _attacker = ExternalActorSystem.Start(Forgery.Hocon + Remote(0));
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await AttackerSystem.Terminate();
        if (_server is { } server)
        {
            await server.Terminate();
        }
    }

    protected IActorRef To(string path) => ((ExtendedActorSystem)AttackerSystem).Provider.ResolveActorRef(_address + path);

    protected ActorSelection Selected(string path) => AttackerSystem.ActorSelection(_address + path);

    /// <summary>
    /// Asserts that the server still applies commands. On return, it has processed and logged everything sent earlier on the
    /// same connection.
    /// </summary>
    protected async Task AssertServingAsync()
    {
        Assert.IsType<Applied>(await To("/user/raft-g").Ask<object>(new Apply("c"u8.ToArray()), Timeout));
        await _listener.Ask<ActorIdentity>(new Identify(null), Timeout);
    }

    /// <summary>Starts the server, and returns the warnings and errors that it logged during startup.</summary>
    /// <param name="raft">Settings for the <c>raft</c> section.</param>
    /// <param name="more">Additional top-level settings.</param>
    protected async Task<IReadOnlyCollection<string>> StartAsync(string raft = "", string more = "")
    {
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              group = g
              server-id = n1
              servers = [{ id = n1, address = "{{_address}}" }]
              journal.plugin = "akka.persistence.journal.inmem"
              snapshots.plugin = none
              {{raft}}
            }
            akka {
              loglevel = WARNING
              stdout-loglevel = OFF
              loggers = []
              actor.provider = remote
            }
            {{Remote(Address.Parse(_address).Port!.Value)}}
            {{more}}
            """).WithFallback(RaftRemoting.Defaults);
        _server = ActorSystem.Create("raft", config);
        _listener = _server.ActorOf(Props.Create(() => new Listener(_lines)));
        _server.EventStream.Subscribe(_listener, typeof(Warning));
        _server.EventStream.Subscribe(_listener, typeof(Error));
        var raftActor = RaftExtension.Get(_server).Start(RaftSettings.Create(config), static () => new RecordingStateMachine([]));
        while (await raftActor.Ask<object>(new VerifyLeader(), Timeout) is not LeaderVerified)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20));
        }

        await ConnectAsync();
        var early = _lines.ToArray();
        _lines.Clear();
        return early;
    }

    /// <summary>
    /// Sends the first command with retries, because it may be lost on a stale connection to an earlier server at the same
    /// address.
    /// </summary>
    private async Task ConnectAsync()
    {
        for (var tries = 0; ; tries++)
        {
            try
            {
                Assert.IsType<Applied>(await To("/user/raft-g").Ask<object>(new Apply("c"u8.ToArray()), Timeout / 4));
                break;
            }
            catch (AskTimeoutException) when (tries < 5)
            {
                // The command timed out, so the loop sends it again.
            }
        }

        await AssertServingAsync();
    }

    private string Remote(int port) => $"akka.remote.dot-netty.tcp {{ hostname = \"127.0.0.1\"\n port = {port}\n {sizes} }}\n";

    private sealed class Listener : ReceiveActor
    {
        public Listener(ConcurrentQueue<string> lines) => Receive<LogEvent>(line => lines.Enqueue(line.ToString()));
    }
}
