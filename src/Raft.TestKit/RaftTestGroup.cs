using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.StateMachine.Verifying;
using Raft.Collections;
using Raft.Tables.Client;
using Raft.TestKit.Checking;
using Raft.TestKit.Groups;
using Raft.TestKit.Servers;
using Raft.TestKit.Transactions;
using Raft.TestKit.World;

namespace Raft.TestKit;

/// <summary>
/// An in-process Raft group for tests: real servers with your state machine, on a simulated network and simulated disks, in
/// virtual time.
/// </summary>
/// <remarks>
/// All methods are synchronous. Each call runs the group until the call completes, and the group is paused between calls, so
/// a test never sleeps and is deterministic.
/// <para>Servers are named <c>n1</c>, <c>n2</c> and so on. Calls may come from any thread, and run one at a time.</para>
/// <para>With a <see cref="TypedStateMachine{TState}"/>, any call throws a <see cref="StateMachineCheckException"/> once an index
/// does not match its rows, or a transaction is applied to other rows than it has read.</para>
/// </remarks>
/// <example>
/// Checking that a command survives the loss of the leader:
/// <code>
/// var group = new RaftTestGroup(servers: 3, () => new Counters());
/// group.Apply(new Increment("visits"));
/// group.Kill(group.Leader);
/// Assert.Equal(1L, group.Read(new GetCount("visits")));
/// </code>
/// </example>
public sealed class RaftTestGroup
{
    /// <summary>The timeout of a call, in virtual time. A healthy group needs less than a tenth of it.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(60);

    private static int _clientActors;

    private readonly SimulatedWorld _world;
    private readonly SimulatedGroup _group;
    private readonly TestRunner _runner;
    private readonly Func<IStateMachine> _factory;
    private readonly IdleTime _idle;
    private readonly RecordedOutbox _outbox;
    private readonly List<string> _warnings = [];
    private readonly GroupFeeds _feeds = new();
    private string? _violation;

    // The virtual time at which a call last found a leader.
    private TimeSpan _ledAt;

    /// <summary>Creates a group with a <see cref="TypedStateMachine{TState}"/>, and starts its servers.</summary>
    /// <param name="servers">The number of servers, 1 to 9.</param>
    /// <param name="factory">Creates the empty state machine of a server.</param>
    /// <exception cref="RaftConfigurationException">A type cannot be serialized, or the factory reuses an instance.</exception>
    public RaftTestGroup(int servers, Func<TypedStateMachine> factory)
        : this(servers, _ => factory(), TypedStateMachine.CreateValidated(factory).MessageTypes, isWatched: true)
    {
    }

    /// <summary>Creates a group with a low-level state machine, and starts its servers.</summary>
    /// <param name="servers">The number of servers, 1 to 9.</param>
    /// <param name="factory">Creates the empty state machine of a server.</param>
    /// <param name="types">
    /// The types of the commands, queries and results that are not raw bytes, as in <c>raft.types</c>.
    /// </param>
    /// <exception cref="RaftConfigurationException">A type cannot be serialized. The message gives the reason.</exception>
    public RaftTestGroup(int servers, Func<IStateMachine> factory, params IEnumerable<Type> types)
        : this(servers, _ => factory(), types, isWatched: false)
    {
    }

    private RaftTestGroup(int servers, Func<ChangeFeed?, IStateMachine> factory, IEnumerable<Type> types, bool isWatched)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(servers, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(servers, 9);
        _world = new SimulatedWorld(1, new Trace(false), types) { Logged = (incarnation, entry) => Log(incarnation, entry) };
        _factory = () => factory(null);
        _runner = new TestRunner(_world);
        _outbox = new RecordedOutbox(_runner);

        // Retain no log entries behind a snapshot, so that a lagging server always has to install a snapshot if one was taken
        // in the meantime.
        var snapshots = new SnapshotSettings { TrailingEntries = 0 };
        var plan = new GroupPlan
        {
            Servers = servers,
            Snapshots = snapshots,
            StateDirectory = () => StateDirectory,
            NewFeed = server => isWatched ? _feeds.Create(server) : null,
            Outbox = _outbox.Target,
        };
        var serial = new SerialExecution(failure => _violation ??= failure.ToMessage(_factory()));
        _group = new SimulatedGroup(_world, plan, server => serial.Attach(factory(_feeds.Find(server))));
        _idle = new IdleTime(
            _runner, () => _group.HasConverged ? _group.Leader : null,
            request => _group.Ask(_group.Leader!, request, static _ => { }));
    }

    /// <summary>
    /// An empty directory for the servers' state, required if the state machine is an <see cref="IDurableStateMachine"/>.
    /// Each server creates a real subdirectory in it. Kill the servers before you delete the directory, so that their files
    /// are closed.
    /// </summary>
    public string? StateDirectory { get; init; }

    /// <summary>
    /// The application's outbox handlers, which run with their options, retries and parking. By default every message is
    /// confirmed at once.
    /// </summary>
    /// <remarks>
    /// Handlers run one at a time on the thread pool, and may await and call the group. Virtual time waits for each, until its
    /// timeout has passed in real time.
    /// </remarks>
    public OutboxHandlers? Outbox
    {
        get => _outbox.Handlers;
        init => _outbox.Handlers = value;
    }

    /// <summary>The names of the servers.</summary>
    public IReadOnlyList<string> Servers => [.. _group.Servers.Select(static server => server.Id.Value)];

    /// <summary>The name of the current leader. If there is none, the getter runs the group until one is elected.</summary>
    /// <exception cref="TimeoutException">No leader was elected within 60 seconds of virtual time.</exception>
    public string Leader
    {
        get
        {
            SimulatedServer? leader = null;
            RunUntil(() => (leader = _group.Leader) is not null, "no leader was elected");
            return leader!.Id.Value;
        }
    }

    /// <summary>The virtual time elapsed since the group was created.</summary>
    public TimeSpan Time => _world.TotalElapsed;

    /// <summary>The servers' wall clock. It starts at 2026-01-01 00:00 UTC, and advances with virtual time.</summary>
    public DateTimeOffset UtcNow => SimulatedScheduler.Epoch + _world.TotalElapsed;

    /// <summary>Creates a group that holds replicated dictionaries, and starts its servers.</summary>
    /// <param name="servers">The number of servers, 1 to 9.</param>
    public static RaftTestGroup ForDictionaries(int servers = 3) =>
        new(servers, static feed => feed is null ? new KeyValueStateMachine() : new(feed), types: [], isWatched: true);

    /// <summary>
    /// Opens a dictionary in a group from <see cref="ForDictionaries"/>, as a new process would. Each call runs the group and
    /// returns a completed task, and keys expire as <see cref="Advance"/> passes their time.
    /// </summary>
    /// <param name="name">The dictionary's name.</param>
    /// <exception cref="InvalidOperationException">The group has another state machine.</exception>
    public IReplicatedDictionary<TKey, TValue> GetDictionary<TKey, TValue>(string name)
        where TKey : notnull
        where TValue : notnull
    {
        if (_factory() is not KeyValueStateMachine)
        {
            throw new InvalidOperationException("This group holds no dictionaries; create one with ForDictionaries.");
        }

        var client = TestClientActor.CreateClient(_world, (request, timeout) => TryAsk(() => _group.Leader, request, timeout));
        return new ReplicatedDictionary<TKey, TValue>(client, name);
    }

    /// <summary>Replicates a command and returns the state machine's result.</summary>
    /// <param name="command">Raw bytes, or an object of a type passed to the constructor.</param>
    /// <returns>The state machine's result: null, a <c>ReadOnlyMemory&lt;byte&gt;</c>, or an object.</returns>
    /// <exception cref="RaftRequestException">
    /// The request was refused, or the state machine threw. The message gives the reason.
    /// </exception>
    /// <exception cref="TimeoutException">
    /// There was no response within 60 seconds of virtual time, typically because no majority is available.
    /// </exception>
    public object? Apply(object command) => ((Applied)AskLeader(new Apply(command))).Result;

    /// <inheritdoc cref="Apply(object)" path="/summary|/exception"/>
    public TResult Apply<TResult>(IRaftCommand<TResult> command) =>
        TypedResults.Cast<TResult>(Apply((object)command), RaftOutcome.Done);

    /// <inheritdoc cref="Read(object)" path="/summary|/exception"/>
    public TResult Read<TResult>(IRaftQuery<TResult> query) =>
        TypedResults.Cast<TResult>(Read((object)query), RaftOutcome.NotDone);

    /// <inheritdoc cref="ReadFrom(string, object)" path="/summary|/exception"/>
    public TResult ReadFrom<TResult>(string server, IRaftQuery<TResult> query) =>
        TypedResults.Cast<TResult>(ReadFrom(server, (object)query), RaftOutcome.NotDone);

    /// <summary>
    /// Runs the group until each message is delivered, is parked, or waits behind a parked one. Returns the messages of one type
    /// that were delivered so far, in that order. The list may have repeats if a leader was lost.
    /// </summary>
    /// <typeparam name="TMessage">The type of the messages, or one of their base types.</typeparam>
    /// <exception cref="TimeoutException">A message is still being retried after 60 seconds of virtual time.</exception>
    public IReadOnlyList<OutboxMessage<TMessage>> GetDelivered<TMessage>()
    {
        RunUntil(() => _group.Leader is { } leader && RecordedOutbox.IsSettledOn(leader), "the outbox was not delivered");
        return _outbox.OfType<TMessage>();
    }

    /// <summary>
    /// Runs a linearizable query on the leader. The result reflects every command that has been applied.<inheritdoc
    /// cref="Apply(object)" />
    /// </summary>
    public object? Read(object query) => ((ReadResult)AskLeader(new Read(query))).Result;

    /// <summary>Runs a query on one server's local state, which may be stale.</summary>
    /// <param name="server">The server's name.</param>
    /// <param name="query">
    /// Raw bytes, or an object of a type passed to the constructor. <inheritdoc cref="Apply(object)" />
    /// </param>
    public object? ReadFrom(string server, object query) =>
        ((ReadResult)Ask(() => Find(server), new Read(query, ReadConsistency.Stale))).Result;

    /// <summary>
    /// Creates a typed client, for testing code that depends on <see cref="IRaftGroup"/>. Each call runs
    /// the group and returns a completed task.
    /// </summary>
    /// <remarks>
    /// Like a real client, it fails with a <see cref="RaftRequestException"/>, and gives up after the call's timeout (10 s by
    /// default), measured in virtual time. A watch runs the group until the next change, and fails if none comes in 60 s.
    /// </remarks>
    public IRaftGroup Client() =>
        new TestClient((request, timeout) => TryAsk(() => _group.Leader, request, timeout), () => Time, _factory);

    /// <summary>Starts a client's actor in a test's own actor system, for testing actors in virtual time.</summary>
    /// <param name="system">The test's actor system. It needs no settings.</param>
    /// <returns>An actor that accepts the same requests and watches as <see cref="RaftClient.Actor"/>.</returns>
    /// <remarks>
    /// Each request runs the group until it has its response, or its timeout has passed in virtual time. A watch that waits takes
    /// no virtual time. Outbox handlers run only during the test's own calls, such as <see cref="Advance"/>.
    /// </remarks>
    public IActorRef ClientActor(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        var settings = new RaftClientSettings { Group = $"test-{Interlocked.Increment(ref _clientActors)}" };
        if (_factory() is TypedStateMachine { Schema: { } schema })
        {
            LocalRelease.Of(system).DeclareForWatches(settings.Group, schema);
        }

        Func<IRaftRequest, TimeSpan, object> ask = AskForActor;
        Func<IRaftRequest, object?> askForWatch = request => TryAskForWatch(request, settings.WatchTimeout);
        return system.ActorOf(Props.Create(() => new VirtualClientActor(settings, ask, askForWatch)));
    }

    /// <summary>Takes a snapshot on a server and compacts its log.</summary>
    /// <param name="server">The server's name.</param>
    /// <exception cref="RaftRequestException">No snapshot was taken. The message gives the reason.</exception>
    public void TakeSnapshot(string server) => Ask(() => Find(server), new TakeSnapshot());

    /// <summary>Kills a server, as <c>kill -9</c> does. Its disk keeps all acknowledged writes.</summary>
    public void Kill(string server) => Disturb(() => _group.Kill(Find(server)));

    /// <summary>Starts a server that was killed, and runs the group until the server has recovered its state.</summary>
    public void Start(string server)
    {
        Disturb(() => _group.Start(Find(server)));
        RunUntil(() => Find(server).Observe() is { HasState: true }, $"{server} did not recover its state");
    }

    /// <summary>Kills a server and starts it again.</summary>
    public void Restart(string server)
    {
        Kill(server);
        Start(server);
    }

    /// <summary>
    /// Isolates a server from the others with a network partition. If it is the leader, the others elect a new one.
    /// </summary>
    public void Isolate(string server) => Disturb(() => _group.Isolate(Find(server)));

    /// <summary>Reconnects an isolated server to the others.</summary>
    public void Reconnect(string server) => Disturb(() => _group.Reconnect(Find(server)));

    /// <summary>Cuts the link between two servers, in both directions. Both still reach the others.</summary>
    /// <exception cref="ArgumentException">A name is unknown, or both are the same.</exception>
    public void Cut(string server, string other)
    {
        CutOneWay(server, other);
        CutOneWay(other, server);
    }

    /// <summary>Drops the messages from one server to another, but not those in the other direction.</summary>
    /// <inheritdoc cref="Cut" path="/exception"/>
    public void CutOneWay(string from, string to) => Disturb(() => _group.Cut(
        Find(from),
        from != to ? Find(to) : throw new ArgumentException($"'{from}' has no link to itself; name two servers", nameof(to))));

    /// <summary>Restores all cut links, and reconnects all isolated servers.</summary>
    public void Heal() => Disturb(_group.Heal);

    /// <summary>Runs the group until every running server that is connected to the leader has applied every command.</summary>
    /// <exception cref="TimeoutException">The servers did not catch up within 60 seconds of virtual time.</exception>
    /// <exception cref="InvalidOperationException">
    /// The states of a <see cref="TypedStateMachine{TState}"/> then differ.
    /// </exception>
    public void WaitForAgreement()
    {
        RunUntil(() => _group.HasConverged, "the servers did not converge to the same state");
        RunLocked(() =>
        {
            var byHash = _group.Connected.Where(static server => server.StateMachine is TypedStateMachine).ToLookup(HashOf);
            if (byHash.Count > 1)
            {
                var parties = byHash.Select(static servers => string.Join(", ", servers.Select(static server => server.Id)));
                throw new InvalidOperationException(
                    $"The servers have applied the same commands, but their states differ: {string.Join(" against ", parties)}. "
                    + CheckFailure.LibraryBug);
            }
        });

        static string HashOf(SimulatedServer server)
        {
            using var snapshot = server.StateMachine!.TakeSnapshot();
            return StateHasher.HashOf((ICanonicalSnapshot)snapshot);
        }
    }

    /// <summary>Runs the group for the given amount of virtual time.</summary>
    /// <remarks>
    /// Idle time is skipped, so the cost depends on the number of timers that fire. Time in which a message is being retried, or
    /// the group has no leader, is not idle.
    /// </remarks>
    public void Advance(TimeSpan time) => RunLocked(() => _idle.Advance(time));

    private object AskLeader(IRaftRequest request) => Ask(() => _group.Leader, request);

    // An outbox handler may wait for an actor that needs the client's actor, so that one must never wait for a handler.
    private object AskForActor(IRaftRequest request, TimeSpan timeout) =>
        TryAsk(() => _group.Leader, request, timeout, _runner.RunWithoutHandlers);

    /// <summary>Responds to a watch's request. Returns null if only the test can bring the group back.</summary>
    private object? TryAskForWatch(IRaftRequest request, TimeSpan timeout)
    {
        object? response = null;
        RunLocked(() =>
        {
            var isDown = Time - _ledAt >= timeout;
            response = request switch
            {
                ReadChanges { From: > 0 } when isDown => new DeadlineExceeded(RaftOutcome.NotDone, 1, _group.Describe()),
                ReadChanges { From: > 0 } poll => _feeds.Read(poll),
                _ => isDown ? null : AskForActor(request, timeout),
            };
        });
        return response;
    }

    private object Ask(Func<SimulatedServer?> selectServer, IRaftRequest request) =>
        TryAsk(selectServer, request, CallTimeout) switch
        {
            DeadlineExceeded => throw TimedOut($"{request} received no response"),
            RaftFailure failure => throw new RaftRequestException(failure),
            var response => response,
        };

    /// <summary>Sends a request, and retries while it fails with a transient error and was not executed.</summary>
    /// <param name="selectServer">Selects the server to send to, or returns null if none is available yet.</param>
    /// <param name="request">The request.</param>
    /// <param name="timeout">The total timeout, in virtual time.</param>
    /// <param name="run">Runs the group; by default with its outbox handlers.</param>
    /// <returns>The response, or <see cref="DeadlineExceeded"/> if none arrived in time.</returns>
    private object TryAsk(
        Func<SimulatedServer?> selectServer, IRaftRequest request, TimeSpan timeout, Action<TimeSpan, Func<bool>>? run = null)
    {
        var attempts = 0;
        var upgradedBy = Time + TimeSpan.FromSeconds(1);
        object? response = null;
        SimulatedServer? target = null;
        run ??= _runner.RunFor;
        RunLocked(() => run(
            timeout,
            () =>
            {
                // Once the leader has had time to raise the group's version, only the test can end this refusal.
                var isFinal = response is SnapshotNotTaken || (response is CommandNotSupported && Time > upgradedBy);
                if (response is RaftFailure { Outcome: RaftOutcome.NotDone, IsPermanent: false } && !isFinal)
                {
                    response = null;
                    target = null;
                }

                if (target is null && selectServer() is { } server)
                {
                    target = server;
                    attempts++;
                    _group.Ask(server, request, received => response = received);
                }

                return response is not null;
            }));
        return response ?? new DeadlineExceeded(
            target is null ? RaftOutcome.NotDone : RaftOutcome.Unknown, attempts, _group.Describe());
    }

    private SimulatedServer Find(string server) => _group.Servers.Find(candidate => candidate.Id.Value == server)
        ?? throw new ArgumentException($"there is no server '{server}'; there are {string.Join(", ", Servers)}", nameof(server));

    private void RunUntil(Func<bool> condition, string timeoutMessage) => RunLocked(() =>
    {
        _runner.RunFor(CallTimeout, condition);
        if (!condition())
        {
            throw TimedOut(timeoutMessage);
        }
    });

    private TimeoutException TimedOut(string description) => new(
        $"{description}, after {CallTimeout.TotalSeconds} s of virtual time: {_group.Describe()}. "
        + $"{string.Join(' ', _warnings.TakeLast(3))}".TrimEnd());

    private void Disturb(Action action) => RunLocked(() =>
    {
        action();
        _idle.OnDisturbed();
    });

    private void RunLocked(Action action) => _runner.RunLocked(() =>
    {
        NoteLeader();
        action();
        NoteLeader();
        if (_violation is not null)
        {
            throw new StateMachineCheckException(_violation, cause: null);
        }
    });

    private void NoteLeader() => _ledAt = _group.Leader is null ? _ledAt : Time;

    private void Log(Incarnation? incarnation, LogEvent entry)
    {
        if (entry.LogLevel() >= LogLevel.WarningLevel && _idle is not { IsCatchingUp: true })
        {
            _warnings.Add($"{incarnation} logged: {entry.Message}");
        }
    }
}
