using System.Text;
using Raft.Actors.Client;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// Base class for tests that play a client's servers. On a busy machine, a test's response can be late by any amount, and the
/// client then rightly sends a request that the test does not expect. So only tests in virtual time may use short timeouts.
/// </summary>
public abstract class FakeServerTest : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly ITestTime _time;

    protected FakeServerTest(ITestOutputHelper output, TestTime time = TestTime.Virtual)
    {
        _time = time == TestTime.Real ? new RealTime(string.Empty, output) : new VirtualTime(string.Empty, output);
        Servers = CreateProbe("servers");
    }

    protected static RaftClientSettings Settings { get; } = new()
    {
        Group = "test",
        Contacts = ["akka.tcp://raft@n1:1", "akka.tcp://raft@n2:1", "akka.tcp://raft@n3:1"],
        AttemptTimeout = TimeSpan.FromMilliseconds(250),
        MinBackoff = TimeSpan.FromMilliseconds(5),
        MaxBackoff = TimeSpan.FromMilliseconds(50),
    };

    protected ActorSystem Sys => _time.Sys;

    /// <summary>Receives a <see cref="CapturedRequest"/> for each request to any server, in the order sent.</summary>
    protected Probe Servers { get; }

    public void Dispose()
    {
        _time.Dispose();
        GC.SuppressFinalize(this);
    }

    protected Probe CreateProbe(string name) => new(_time, name, Timeout);

    /// <summary>Starts a client's actor.</summary>
    /// <param name="settings">The client's settings.</param>
    /// <param name="respond">Returns a server's immediate response to a request, or null to leave it to the test.</param>
    protected IActorRef StartClient(RaftClientSettings settings, Func<object, object?> respond) =>
        Sys.ActorOf(RaftClientActor.Props(settings, address => new FakeServer(address, Servers, respond), 1));

    /// <summary>
    /// Rejects a status probe as overloaded, so that the client learns only from its own requests (see
    /// <see cref="ClientLivenessTests"/>).
    /// </summary>
    protected static object? RejectProbes(object request) => request is GetStatus ? new Overloaded(1, TimeSpan.Zero) : null;

    protected static object? RegisterSessions(object request) =>
        request is RegisterSession ? new SessionRegistered(40, TimeSpan.FromHours(1), MaxResults: 256) : RejectProbes(request);

    protected static Apply Command(string text) => new(Encoding.UTF8.GetBytes(text));

    private protected static string Text(CapturedRequest request) =>
        Encoding.UTF8.GetString((byte[])((Apply)request.Request).Command);

    private protected Task<CapturedRequest> NextRequestAsync() => Servers.ExpectMsgAsync<CapturedRequest>();

    private sealed class FakeServer(string address, Probe test, Func<object, object?> respond) : MinimalActorRef
    {
        public override ActorPath Path => test.Path;

        public override IActorRefProvider Provider => test.Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (respond(message) is { } response)
            {
                sender.Tell(response);
            }
            else if (message is not GetStatus)
            {
                test.Tell(new CapturedRequest(address, (IRaftRequest)message, sender));
            }
        }
    }
}

/// <summary>A request that a fake server received.</summary>
internal sealed record CapturedRequest(string Address, IRaftRequest Request, IActorRef From)
{
    public CommandSession Session => ((Apply)Request).Session!;

    public void Respond(object response) => From.Tell(response);
}
