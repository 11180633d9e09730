using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.TestKit.Groups;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit;

/// <summary>
/// A whole group in your test: real servers with your state machine, on a simulated network, simulated disks and in virtual time.
/// Nothing is asynchronous. Each call runs the group until the call is done, and between calls the group stands still. So a test
/// never waits, and always runs the same way.
/// </summary>
/// <remarks>Servers are called <c>n1</c>, <c>n2</c> and so on. Calls may come from any thread, and run one after the other.
/// </remarks>
public sealed class RaftTestGroup
{
    /// <summary>For so long of virtual time a call tries; no healthy group needs a tenth of it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Lock _turn = new();
    private readonly SimulatedWorld _world;
    private readonly SimulatedGroup _group;
    private readonly List<string> _warnings = [];

    /// <summary>Starts a group.</summary>
    /// <param name="servers">How many servers it has; 1 to 9.</param>
    /// <param name="factory">Makes the state machine of a server without any state.</param>
    /// <param name="types">The types of commands, queries and answers that are not bytes, as in <c>raft.types</c>.</param>
    /// <exception cref="RaftConfigurationException">A type cannot be carried; the message says why.</exception>
    public RaftTestGroup(int servers, Func<IStateMachine> factory, params IEnumerable<Type> types)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(servers, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(servers, 9);
        _world = new SimulatedWorld(1, new Trace(false), types) { Logged = (life, entry) => Log(life, entry) };

        // Without trailing entries a server that was away gets a snapshot, whenever one was taken.
        var snapshots = new SnapshotSettings { TrailingEntries = 0 };
        var plan = new GroupPlan { Servers = servers, Snapshots = snapshots, StateDirectory = () => StateDirectory };
        _group = new SimulatedGroup(_world, plan, _ => factory());
    }

    /// <summary>
    /// An empty directory, if the state machine is an <see cref="IDurableStateMachine"/>. Each server makes a real directory in
    /// it. Kill the servers before you delete it: that closes their files.
    /// </summary>
    public string? StateDirectory { get; init; }

    /// <summary>The names of the servers.</summary>
    public IReadOnlyList<string> Servers => [.. _group.Servers.Select(static server => server.Id.Value)];

    /// <summary>The server that leads. If none does, the group runs until one is elected.</summary>
    /// <exception cref="TimeoutException">No server can be elected.</exception>
    public string Leader
    {
        get
        {
            SimulatedServer? leader = null;
            RunUntil(() => (leader = _group.Leader) is not null, "no server leads");
            return leader!.Id.Value;
        }
    }

    /// <summary>The virtual time since the group began.</summary>
    public TimeSpan Time => _world.Elapsed;

    /// <summary>Has a command applied by the group.</summary>
    /// <param name="command">Bytes, or an object of a listed type.</param>
    /// <returns>What the state machine answered: null, a <c>ReadOnlyMemory&lt;byte&gt;</c>, or an object.</returns>
    /// <exception cref="RaftRequestException">It was refused, or the state machine threw; the message says why.</exception>
    /// <exception cref="TimeoutException">There is no majority to apply it.</exception>
    public object? Apply(object command) => ((Applied)AskLeader(new Apply(command))).Result;

    /// <summary>Asks the group: the answer shows every command that was applied.</summary>
    /// <inheritdoc cref="Apply" />
    public object? Read(object query) => ((ReadResult)AskLeader(new Read(query))).Result;

    /// <summary>Asks one server, which answers from what it has applied so far.</summary>
    /// <param name="server">The server.</param>
    /// <param name="query">Bytes, or an object of a listed type.</param>
    /// <inheritdoc cref="Apply" />
    public object? ReadFrom(string server, object query) =>
        ((ReadResult)Ask(() => Find(server), new Read(query, ReadConsistency.Stale))).Result;

    /// <summary>
    /// A client of the group, for code of yours that takes an <see cref="IRaftGroup{TCommand, TResult}"/>. Each call runs the
    /// group, and returns a task that is complete.
    /// </summary>
    /// <remarks>
    /// It fails as a real client does, with a <see cref="RaftRequestException"/>, and gives up after the call's timeout, by
    /// default 10 s, of virtual time.
    /// </remarks>
    /// <typeparam name="TCommand">The type of the commands.</typeparam>
    /// <typeparam name="TResult">The type of the state machine's answers to them.</typeparam>
    public IRaftGroup<TCommand, TResult> Client<TCommand, TResult>()
        where TCommand : notnull => new TestClient<TCommand, TResult>(
            (request, patience) => TryAsk(() => _group.Leader, request, patience));

    /// <summary>Has a server take a snapshot and compact its log.</summary>
    /// <exception cref="RaftRequestException">It took none; the message says why.</exception>
    public void TakeSnapshot(string server) => Ask(() => Find(server), new TakeSnapshot());

    /// <summary>Kills a server, as <c>kill -9</c> does. Its disk keeps what it has confirmed.</summary>
    public void Kill(string server) => Do(() => _group.Kill(Find(server)));

    /// <summary>Starts a server that was killed, and lets it restore its state.</summary>
    public void Start(string server)
    {
        Do(() => _group.Start(Find(server)));
        RunUntil(() => Find(server).Observe() is { HasState: true }, $"{server} does not get its state back");
    }

    /// <summary>Kills a server and starts it again.</summary>
    public void Restart(string server)
    {
        Kill(server);
        Start(server);
    }

    /// <summary>Cuts a server off from the others. If it leads, the others elect another one.</summary>
    public void Isolate(string server) => Do(() => _group.Isolate(Find(server)));

    /// <summary>Connects a server with the others again.</summary>
    public void Reconnect(string server) => Do(() => _group.Reconnect(Find(server)));

    /// <summary>Runs the group until every server that is up and connected has applied every command.</summary>
    /// <exception cref="TimeoutException">They do not get there.</exception>
    public void WaitForAgreement() => RunUntil(() => _group.IsAtRest, "the servers do not come to the same state");

    /// <summary>Lets virtual time pass.</summary>
    public void Advance(TimeSpan time) => Do(() => _world.RunUntil(_world.Elapsed + time));

    private object AskLeader(IRaftRequest request) => Ask(() => _group.Leader, request);

    private object Ask(Func<SimulatedServer?> choose, IRaftRequest request) =>
        TryAsk(choose, request, Patience) switch
        {
            DeadlinePassed => throw Late($"{request} is not answered"),
            RaftFailure failure => throw new RaftRequestException(failure),
            var answer => answer,
        };

    /// <summary>Asks again while the answer is "not done, but worth another try".</summary>
    /// <param name="choose">Whom to ask; null: nobody can be asked now.</param>
    /// <param name="request">The request.</param>
    /// <param name="patience">For how long.</param>
    /// <returns>The answer; <see cref="DeadlinePassed"/> if none came in time.</returns>
    private object TryAsk(Func<SimulatedServer?> choose, IRaftRequest request, TimeSpan patience)
    {
        var attempts = 0;
        object? answer = null;
        SimulatedServer? asked = null;
        Do(() => _world.RunUntil(
            _world.Elapsed + patience,
            () =>
            {
                if (answer is RaftFailure { Outcome: Outcome.NotDone, IsPermanent: false } and not SnapshotNotTaken)
                {
                    (answer, asked) = (null, null);
                }

                if (asked is null && choose() is { } server)
                {
                    asked = server;
                    attempts++;
                    _group.Ask(server, request, given => answer = given);
                }

                return answer is not null;
            }));
        return answer ?? new DeadlinePassed(asked is null ? Outcome.NotDone : Outcome.Unknown, attempts, _group.InWords());
    }

    private SimulatedServer Find(string server) => _group.Servers.Find(known => known.Id.Value == server)
        ?? throw new ArgumentException($"there is no server '{server}'; there are {string.Join(", ", Servers)}", nameof(server));

    private void RunUntil(Func<bool> condition, string otherwise) => Do(() =>
    {
        _world.RunUntil(_world.Elapsed + Patience, condition);
        if (!condition())
        {
            throw Late(otherwise);
        }
    });

    private TimeoutException Late(string what) => new(
        $"{what}, after {Patience.TotalSeconds} s of virtual time: {_group.InWords()}. "
        + $"{string.Join(' ', _warnings.TakeLast(3))}".TrimEnd());

    private void Do(Action action)
    {
        lock (_turn)
        {
            // An async test may go on in another thread after each await.
            _world.MoveToThisThread();
            action();
        }
    }

    private void Log(Life? life, LogEvent entry)
    {
        if (entry.LogLevel() >= LogLevel.WarningLevel)
        {
            _warnings.Add($"{life} logged: {entry.Message}");
        }
    }
}
