using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Akka.Event;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport;
using Raft.Tables;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// The base class for tests of whole groups. Servers n1 to n7 share one actor system and are connected by a
/// <see cref="TestNetwork"/>; each has its own supervisor, journal and state machine. Tests run in <see cref="VirtualTime"/>
/// unless the class requests <see cref="RealTime"/>. With RAFT_TEST_TIME=real, all tests run in real time.
/// </summary>
public abstract class GroupTest : IDisposable
{
    private ImmutableSortedDictionary<string, TestServer> _servers =
        ImmutableSortedDictionary.Create<string, TestServer>(StringComparer.Ordinal);
    private readonly ITestTime _time;
    private int _markers;
    private int _probes;

    protected GroupTest(ITestOutputHelper output, TestTime time = TestTime.Virtual)
    {
        _time = time == TestTime.Real || Environment.GetEnvironmentVariable("RAFT_TEST_TIME") == "real"
            ? new RealTime(Plugins(), output)
            : new VirtualTime(Plugins(), output);
        _ = RaftExtension.Get(Sys);
        Output = output;
        Network = new TestNetwork(Sys);
        TestActor = CreateTestProbe();
    }

    protected ActorSystem Sys => _time.Sys;

    protected ITestOutputHelper Output { get; }

    /// <summary>A sender for messages whose responses the test ignores.</summary>
    protected IActorRef TestActor { get; }

    /// <summary>The monotonic clock of the group.</summary>
    protected TimeSpan Now => Sys.Scheduler.MonotonicClock;

    protected TestNetwork Network { get; }

    protected string SupervisorMailbox { get; set; } = NodeMailbox.Id;

    protected ImmutableArray<TestServer> Servers => [.. Volatile.Read(ref _servers).Values];

    protected TestServer this[int number] => _servers[Id(number).Value];

    protected static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Whether the transport authenticates the sender of each message, as mutual TLS does.</summary>
    protected virtual bool ArePeersAuthenticated => false;

    public void Dispose()
    {
        _time.Dispose();
        GC.SuppressFinalize(this);
    }

    protected static ServerId Id(int number) => new($"n{number}");

    internal static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static string Text(object? result) => result switch
    {
        byte[] bytes => Encoding.UTF8.GetString(bytes),
        ReadOnlyMemory<byte> bytes => Encoding.UTF8.GetString(bytes.Span),
        _ => throw new InvalidOperationException($"not bytes: {result}"),
    };

    /// <summary>
    /// Returns the settings of a server in a group of the given size, with timeouts short enough for a test but long enough
    /// for a busy machine.
    /// </summary>
    private protected virtual RaftSettings SettingsOf(int number, int size) => new()
    {
        Group = "test",
        ServerId = Id(number),
        InitialConfiguration = ConfigurationOf(size),
        HeartbeatTimeout = TimeSpan.FromMilliseconds(700),
        ElectionTimeout = TimeSpan.FromMilliseconds(700),
        LeaderLeaseTimeout = TimeSpan.FromMilliseconds(700),
        CommitTimeout = TimeSpan.FromMilliseconds(10),
        Replication = new ReplicationSettings
        {
            ResponseTimeout = TimeSpan.FromMilliseconds(400),
            MaxBackoff = TimeSpan.FromMilliseconds(200),
        },
        Journal = new JournalSettings { Plugin = $"test-journal.n{number}", StallTimeout = TimeSpan.FromSeconds(1) },
        RestartMinBackoff = TimeSpan.FromMilliseconds(100),
        RestartMaxBackoff = TimeSpan.FromMilliseconds(500),
    };

    protected static Configuration ConfigurationOf(int size) => new(
        [.. Enumerable.Range(1, size).Select(number => new Server(Id(number), $"akka.test://raft@n{number}:1"))]);

    /// <summary>Starts servers 1 to <paramref name="size"/>.</summary>
    protected void StartGroup(int size)
    {
        for (var number = 1; number <= size; number++)
        {
            StartServer(SettingsOf(number, size));
        }
    }

    /// <summary>Starts a server, or restarts it with its existing journal after <see cref="StopAsync"/>.</summary>
    private protected TestServer StartServer(RaftSettings settings, PayloadCodec? codec = null)
    {
        var applied = new ConcurrentQueue<string>();
        var environment = new RaftEnvironment(
            settings,
            Network.ResolverOf(settings.ServerId),
            () =>
            {
                applied.Clear();
                return StateMachineOf(settings.ServerId, applied);
            },
            codec ?? RaftSerialization.CodecOf(Sys),
            settings.ServerId.GetHashCode())
        {
            Remoting = Remoting.Of(Sys),
            Changes = ChangesOf(settings.ServerId),
            Layer = new TypedLayer(),
            ArePeersAuthenticated = ArePeersAuthenticated,
        };
        var supervisor = Sys.ActorOf(RaftSupervisor.Props(_time.Adapt(Customize(environment))).WithMailbox(SupervisorMailbox));
        Network.Attach(settings.ServerId, new CurrentNodeRef(supervisor, Sys));
        var server = new TestServer(supervisor, applied, FaultyJournal.Control.Of(Sys, settings.ServerId.Value))
        {
            Settings = settings,
            Snapshots = TestSnapshotStore.Control.Of(Sys, settings.ServerId.Value),
        };

        // Real-time tests start servers concurrently.
        ImmutableInterlocked.Update(ref _servers, servers => servers.SetItem(settings.ServerId.Value, server));
        return server;
    }

    /// <summary>Lets a test class change a server's environment.</summary>
    private protected virtual RaftEnvironment Customize(RaftEnvironment environment) => environment;

    /// <summary>The group identity in every journal that <see cref="SeedJournal"/> writes.</summary>
    private protected static GroupIdentity SeededGroup => new(1);

    /// <summary>Creates the header of a message between two servers of the seeded group.</summary>
    private protected static PeerHeader Header(int from, int to, long term) =>
        new(ProtocolVersion.Current, "test", Id(from), Id(to), term)
        {
            Identity = new PeerIdentity(SeededGroup, new JournalIdentity((ulong)from), default),
        };

    /// <summary>Writes a term, a vote and a log to a server's journal before the server starts.</summary>
    private protected async Task SeedJournal(int number, long term, ServerId votedFor, ImmutableArray<LogEntry> entries)
    {
        var settings = SettingsOf(number, 1);
        var events = entries.Chunk(512)
            .Select(IJournalEvent (chunk) => new EntriesAppended([.. chunk]))
            .Prepend(new HardStateChanged(term, votedFor))
            .Prepend(new JournalIdentified(new JournalIdentity((ulong)number), SeededGroup))
            .ToImmutableArray();
        var seed = Sys.ActorOf(Props.Create(() => new JournalSeed(settings.PersistenceId, settings.Journal.Plugin)));
        await AskActor<JournalSeed.Done>(seed, events);
        Sys.Stop(seed);
        await AwaitActorTerminated(seed);
    }

    /// <summary>
    /// Starts one server of an already bootstrapped group without starting its peers. Its journal contains the initial
    /// configuration entry.
    /// </summary>
    private protected async Task<TestServer> StartWithoutPeers(RaftSettings settings, int size)
    {
        await SeedJournal(NumberOf(settings.ServerId), 1, default, [LogBuilder.ConfigurationEntry(1, 1, ConfigurationOf(size))]);
        var server = StartServer(settings);
        await Eventually(async () => Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus())));
        return server;
    }

    protected static int NumberOf(ServerId id) => int.Parse(id.Value[1..], CultureInfo.InvariantCulture);

    /// <summary>Creates the header of a message to a running server from another member of its group.</summary>
    private protected async Task<PeerHeader> HeaderTo(TestServer receiver, ServerId from, long term)
    {
        var receiverStatus = await StatusOf(receiver);
        return new PeerHeader(ProtocolVersion.Current, "test", from, receiver.Id, term)
        {
            Identity = new PeerIdentity(
                receiverStatus.Identity, receiverStatus.Configuration.Find(from)?.Journal ?? default, receiverStatus.Journal),
        };
    }

    /// <summary>Creates a server's state machine. Called for each incarnation of its node.</summary>
    protected virtual IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new RecordingStateMachine(applied);

    /// <summary>
    /// Creates the feed to which a server's state machines publish their changes, or returns null for none.
    /// </summary>
    protected virtual ChangeFeed? ChangesOf(ServerId server) => null;

    /// <summary>Simulates a crash of a server: queued messages and any state that is not in the journal are lost.</summary>
    protected Task StopAsync(TestServer server)
    {
        Sys.Stop(server.Supervisor);
        return AwaitServerTerminated(server);
    }

    /// <summary>Waits until a server's supervisor and all of its child actors have terminated.</summary>
    protected async Task AwaitServerTerminated(TestServer server)
    {
        await AwaitActorTerminated(server.Supervisor);
        ImmutableInterlocked.Update(ref _servers, servers => servers.Remove(server.Id.Value));
        server.SetTerminated();
    }

    /// <summary>Waits until an actor has terminated.</summary>
    protected Task AwaitActorTerminated(IActorRef actor)
    {
        var probe = CreateTestProbe();
        probe.Watch(actor);
        return probe.ExpectMsgAsync<Terminated>();
    }

    protected Probe CreateTestProbe(string name = "probe") =>
        new(_time, $"{name}-{Interlocked.Increment(ref _probes)}", WaitTimeout);

    protected Task<T> AskActor<T>(ICanTell actor, object message)
    {
        var probe = CreateTestProbe();
        actor.Tell(message, probe);
        return probe.ExpectMsgAsync<T>();
    }

    protected Task<T> Ask<T>(TestServer server, IRaftRequest request) => AskActor<T>(server.Supervisor, request);

    /// <summary>Sends all requests before waiting for any response.</summary>
    protected async Task<T[]> AskConcurrently<T>(TestServer server, IEnumerable<IRaftRequest> requests)
    {
        var trackedRequests = requests.Select(request => Send(server, string.Empty, request)).ToArray();
        return
        [
            .. (await Task.WhenAll(trackedRequests.Select(ResponseTo))).Select(static response => Assert.IsType<T>(response)),
        ];
    }

    /// <summary>Returns a server's state machine actor. Suspending it stands for a command that blocks.</summary>
    protected static IInternalActorRef MachineOf(TestServer server) =>
        (IInternalActorRef)((IInternalActorRef)server.Supervisor).GetChild(["node", "state-machine"]);

    protected Task<RaftStatus> StatusOf(TestServer server) => Ask<RaftStatus>(server, new GetStatus());

    protected async Task<Applied> Apply(TestServer server, string command) =>
        Assert.IsType<Applied>(await Ask<object>(server, new Apply(Bytes(command))));

    /// <summary>Sends a command with Tell, from a dedicated sender that records every response.</summary>
    protected TrackedRequest Send(TestServer server, string command, IRaftRequest? request = null)
    {
        var tracked = new TrackedRequest(Sys, server, command);
        server.Supervisor.Tell(request ?? new Apply(Bytes(command)), tracked);
        return tracked;
    }

    /// <summary>Sends a message directly to a server's node, as a peer would.</summary>
    protected void TellNode(TestServer server, object message, IActorRef sender) =>
        Sys.ActorSelection(server.Supervisor.Path / RaftSupervisor.NodeName).Tell(message, sender);

    protected TestLoad StartLoad(int writers = 4) => new(Sys, () => Servers, writers);

    /// <summary>Waits for the first response to a request, up to the test timeout.</summary>
    protected Task<object> ResponseTo(TrackedRequest tracked) => _time.Await(tracked.Response, WaitTimeout);

    /// <summary>Runs an action and waits until exactly the given number of new log lines of a level contain a text.</summary>
    protected async Task ExpectLogLines<TLevel>(int times, string text, Func<Task> action)
        where TLevel : LogEvent
    {
        var log = CreateTestProbe();
        Sys.EventStream.Subscribe(log, typeof(TLevel));
        await action();
        await Eventually(() =>
        {
            Assert.Equal(times, log.Messages.Count(line => $"{line}".Contains(text, StringComparison.Ordinal)));
            return Task.CompletedTask;
        });
        Sys.EventStream.Unsubscribe(log);
    }

    /// <summary>
    /// Applies a marker command on all servers, asserts that they applied the same commands without duplicates, and returns
    /// those commands.
    /// </summary>
    protected async Task<string[]> AwaitConvergence()
    {
        var marker = string.Empty;
        await Eventually(async () =>
        {
            var leader = Servers[_markers % Servers.Length];
            marker = $"settled-{++_markers}";
            Assert.IsType<Applied>(await Ask<object>(leader, new Apply(Bytes(marker))));
        });
        string[] first = [];
        await Eventually(() =>
        {
            first = [.. Servers[0].Applied];
            Assert.Equal(marker, first.LastOrDefault());
            Assert.All(Servers, server => Assert.Equal(first, server.Applied.AsEnumerable()));
            return Task.CompletedTask;
        });
        Assert.Equal(first.Length, first.Distinct().Count());
        return first;
    }

    /// <summary>
    /// Checks the responses against the replicated state: acknowledged commands were applied once, commands reported as not
    /// done were not applied, and no request received two responses.
    /// </summary>
    protected async Task AssertResponsesMatchState(IReadOnlyCollection<TrackedRequest> trackedRequests)
    {
        var applied = (await AwaitConvergence()).ToHashSet();
        Assert.DoesNotContain(trackedRequests, static tracked => tracked.Responses.Length > 1);
        Assert.DoesNotContain(
            trackedRequests, tracked => tracked.Outcome == RaftOutcome.Done && !applied.Contains(tracked.Command));
        Assert.DoesNotContain(
            trackedRequests, tracked => tracked.Outcome == RaftOutcome.NotDone && applied.Contains(tracked.Command));
    }

    /// <summary>Waits until a quorum confirms one of the given servers as leader, and returns that server.</summary>
    protected async Task<TestServer> LeaderAmong(params TestServer[] servers)
    {
        TestServer? leader = null;
        await Eventually(async () =>
        {
            leader = null;
            foreach (var server in servers)
            {
                if (await Ask<object>(server, new VerifyLeader()) is LeaderVerified)
                {
                    leader = server;
                }
            }

            Assert.NotNull(leader);
        });
        return leader!;
    }

    protected Task<TestServer> Leader() => LeaderAmong([.. Servers]);

    /// <summary>
    /// Retries an assertion until it passes. Tests wait for conditions with a generous timeout, not for fixed delays.
    /// </summary>
    protected Task Eventually(Func<Task> assertion) =>
        _time.Eventually(assertion, WaitTimeout, TimeSpan.FromMilliseconds(20));

    /// <summary>Lets time elapse, to show that something does not happen during that time.</summary>
    protected Task ElapseTime(TimeSpan time)
    {
        var alarm = CreateTestProbe();
        Sys.Scheduler.ScheduleTellOnce(time, alarm, time, ActorRefs.NoSender);
        return alarm.ExpectMsgAsync<TimeSpan>();
    }

    /// <summary>Waits until every server has applied exactly these commands, in this order.</summary>
    protected Task AwaitAllApplied(params string[] commands) => Eventually(() =>
    {
        foreach (var server in _servers.Values)
        {
            Assert.Equal(commands, server.Applied);
        }

        return Task.CompletedTask;
    });

    private static string Plugins() => string.Concat(Enumerable.Range(1, 7).Select(static number =>
        FaultyJournal.Control.PluginConfig($"n{number}") + TestSnapshotStore.Control.PluginConfig($"n{number}")));

    /// <summary>An actor reference that forwards to the current incarnation of a supervisor's node.</summary>
    private sealed class CurrentNodeRef(IActorRef supervisor, ActorSystem system) : MinimalActorRef
    {
        private readonly ActorSelection _node = system.ActorSelection(supervisor.Path / RaftSupervisor.NodeName);

        public override ActorPath Path { get; } = supervisor.Path / RaftSupervisor.NodeName;

        public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

        protected override void TellInternal(object message, IActorRef sender) => _node.Tell(message, sender);
    }
}

/// <summary>A running server of a <see cref="GroupTest"/>.</summary>
public sealed class TestServer(IActorRef supervisor, ConcurrentQueue<string> applied, FaultyJournal.Control journal)
{
    private readonly TaskCompletionSource _termination = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ServerId Id => Settings.ServerId;

    /// <summary>Completes when the server was killed or has shut down.</summary>
    public Task Termination => _termination.Task;

    internal RaftSettings Settings { get; init; } = null!;

    public IActorRef Supervisor => supervisor;

    public FaultyJournal.Control Journal => journal;

    public required TestSnapshotStore.Control Snapshots { get; init; }

    /// <summary>The commands that the current state machine has applied, without their indexes.</summary>
    public ImmutableArray<string> Applied =>
        [.. applied.Select(static line => line[(line.IndexOf(':', StringComparison.Ordinal) + 1)..])];

    internal void SetTerminated() => _termination.TrySetResult();
}
