using System.Diagnostics.CodeAnalysis;
using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Common;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Serialization;
using Raft.Partitions;
using Raft.Partitions.Client;
using Raft.Partitions.Hosting;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Partitions.StateMachine;
using Raft.Tables;
using Raft.TestKit.Groups;
using Raft.TestKit.Partitioned;
using Raft.TestKit.Servers;
using Raft.TestKit.Transactions;
using Raft.TestKit.World;

namespace Raft.TestKit;

/// <summary>
/// An in-process partitioned group for tests: real servers, routing, splits and merges with your state machine, on a
/// simulated network and simulated disks, in virtual time. As with <see cref="RaftTestGroup"/>, each call runs the group
/// until the call completes.
/// </summary>
/// <remarks>
/// Servers are named <c>n1</c>, <c>n2</c> and so on. Calls may come from any thread, and run one at a time.
/// <para>With a <see cref="TypedStateMachine{TState}"/>, any call throws a <see cref="StateMachineCheckException"/> once an index
/// does not match its rows, or a transaction is applied to other rows than it has read.</para>
/// </remarks>
/// <example>
/// Checking that state survives a split:
/// <code>
/// var orders = new RaftTestPartitionedGroup(servers: 3, partitions: 1, () => new Orders());
/// orders.Apply("ann", new Place("ann", "tea"));
/// orders.Split(1);
/// Assert.Equal(1L, orders.Read("ann", new CountOrders("ann")));
/// </code>
/// </example>
[Experimental(Preview.Partitions)]
public sealed class RaftTestPartitionedGroup
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromMinutes(5);

    private readonly SimulatedWorld _world;
    private readonly PartitionedState _state;
    private readonly Action<object, Action<object>> _send;
    private readonly HashSet<ServerId> _isolated = [];
    private readonly TestRunner _runner;
    private readonly Func<IStateMachine> _factory;
    private readonly IdleTime _idle;
    private readonly RecordedOutbox _outbox;
    private readonly Dictionary<int, SerialExecution> _serialByPartition = [];
    private string _lastWarning = "none";
    private string? _violation;

    /// <summary>Starts the servers, and runs them until every partition has a leader.</summary>
    /// <param name="servers">The number of servers, 1 to 9. Each partition has up to three replicas.</param>
    /// <param name="partitions">The initial number of partitions, 1 to 256. Their IDs begin at 1.</param>
    /// <param name="factory">
    /// Creates the empty in-memory state machine of one key slot (the keys that hash to the same slot number).
    /// </param>
    /// <param name="types">For a low-level state machine, the types of commands, queries and results.</param>
    /// <exception cref="RaftConfigurationException">A type or the state machine is not supported.</exception>
    public RaftTestPartitionedGroup(int servers, int partitions, Func<IStateMachine> factory, params IEnumerable<Type> types)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(servers, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(servers, 9);
        ArgumentOutOfRangeException.ThrowIfLessThan(partitions, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(partitions, PartitionMap.MaxPartitions);
        ArgumentNullException.ThrowIfNull(factory);
        var declared = (factory() as TypedStateMachine)?.Validate().MessageTypes;
        _world = new SimulatedWorld(1, new Trace(false), types.Concat(declared ?? [])) { Logged = OnLogged };
        _factory = factory;
        _runner = new TestRunner(_world);
        _outbox = new RecordedOutbox(_runner);
        _idle = new IdleTime(_runner, FindSettledLeaders, TellLeaders);
        _ = new PartitionMachine(factory, RaftSerialization.CodecOf(_world.System));
        var settings = new PartitionSettings { SlotsPerMove = 256, RetireAfter = TimeSpan.FromSeconds(1) };
        var plan = new PartitionPlan(servers, partitions) { Settings = settings, Configure = Configure };
        _state = new PartitionedState(_world, plan, _ => factory());
        _send = _state.StartClient();
        Settle();

        RaftEnvironment Configure(int partition, SimulatedServer server, RaftEnvironment environment)
        {
            if (partition == Partition.MapId || declared is null)
            {
                return environment;
            }

            _serialByPartition.TryAdd(partition, new SerialExecution(failure => _violation ??= failure.ToMessage(factory())));
            var serial = _serialByPartition[partition];
            var (machine, signals) = PartitionedServer.CreateSlottedReplica(
                _ => serial.Attach(factory()), isWatched: true, environment.Settings, environment.Codec, directory: null);
            var layer = TypedLayer.Of(environment) with { Outbox = _outbox.Target };
            return environment with { StateMachine = machine, Changes = signals, Layer = layer };
        }
    }

    /// <inheritdoc cref="RaftTestGroup.Outbox"/>
    public OutboxHandlers? Outbox
    {
        get => _outbox.Handlers;
        init => _outbox.Handlers = value;
    }

    /// <summary>The names of the servers.</summary>
    public IReadOnlyList<string> Servers => [.. _state.Processes.Select(static process => process.Id.Value)];

    /// <summary>The newest partition map that any server has applied.</summary>
    public PartitionMap Map => _state.Map;

    /// <inheritdoc cref="RaftTestGroup.UtcNow"/>
    public DateTimeOffset UtcNow => SimulatedScheduler.Epoch + _world.TotalElapsed;

    /// <summary>
    /// Replicates a command to the state machine of the slot that a key hashes to, as a client from
    /// <see cref="PartitionClient.For"/> does.
    /// </summary>
    /// <param name="key">The key that selects the slot.</param>
    /// <param name="command">Raw bytes, or an object of a type passed to the constructor.</param>
    /// <returns>The state machine's result.</returns>
    /// <exception cref="RaftRequestException">
    /// The request was refused, or received no response within one minute of virtual time.
    /// </exception>
    public object? Apply(string key, object command) => Require<Applied>(Send(key, new Apply(command), RequestTimeout)).Result;

    /// <summary>Runs a linearizable query on the state machine of the slot that a key hashes to.</summary>
    /// <param name="key">The key that selects the slot.</param>
    /// <param name="query">
    /// Raw bytes, or an object of a type passed to the constructor.
    /// <inheritdoc cref="Apply(string, object)" path="/returns|/exception"/>
    /// </param>
    public object? Read(string key, object query) => Require<ReadResult>(Send(key, new Read(query), RequestTimeout)).Result;

    /// <inheritdoc cref="Apply(string, object)" path="/summary|/exception"/>
    public TResult Apply<TResult>(string key, IRaftCommand<TResult> command) =>
        TypedResults.Cast<TResult>(Apply(key, (object)command), RaftOutcome.Done);

    /// <inheritdoc cref="Read(string, object)" path="/summary|/exception"/>
    public TResult Read<TResult>(string key, IRaftQuery<TResult> query) =>
        TypedResults.Cast<TResult>(Read(key, (object)query), RaftOutcome.NotDone);

    /// <inheritdoc cref="RaftTestGroup.GetDelivered"/>
    public IReadOnlyList<OutboxMessage<TMessage>> GetDelivered<TMessage>()
    {
        Run(() => _runner.RunFor(RequestTimeout, AreOutboxesSettled));
        return AreOutboxesSettled()
            ? _outbox.OfType<TMessage>()
            : throw new TimeoutException($"The outboxes were not delivered. The last warning was: {_lastWarning}");

        bool AreOutboxesSettled() => Map.Owners.Distinct()
            .All(partition => _state.LeaderOf(partition) is { } leader && RecordedOutbox.IsSettledOn(leader));
    }

    /// <summary>
    /// Creates a typed client for the state machine of the slot that a key hashes to. Each call runs the group and returns a
    /// completed task.
    /// </summary>
    /// <param name="key">The key that selects the slot.</param>
    public IRaftGroup Client(string key) =>
        new TestClient((request, timeout) => Send(key, request, timeout), () => _world.TotalElapsed, _factory);

    /// <summary>
    /// Moves half of a partition's key slots to a new partition, by transferring snapshots of their state machines.
    /// </summary>
    /// <param name="partition">The partition's ID in <see cref="Map"/>.</param>
    /// <exception cref="RaftRequestException">The operation was refused, or slots could not be copied.</exception>
    /// <exception cref="TimeoutException">The operation did not complete within five minutes of virtual time.</exception>
    public void Split(int partition) => Reshape(new SplitPartition(partition));

    /// <summary>Moves all key slots of one partition to another, and retires the emptied partition.</summary>
    /// <param name="from">The ID of the partition to retire.</param>
    /// <param name="into">
    /// The ID of the partition that receives the slots. <inheritdoc cref="Split" path="/exception"/>
    /// </param>
    public void Merge(int from, int into) => Reshape(new MergePartitions(from, into));

    /// <summary>Kills a server with all of its replicas, as <c>kill -9</c> does. Its disk keeps all fsynced writes.</summary>
    public void Kill(string server) => Disturb(() => Find(server).Kill());

    /// <summary>Starts a server that was killed.</summary>
    public void Start(string server) => Disturb(() => Find(server).StartProcess());

    /// <summary>Isolates a server from the others with a network partition.</summary>
    public void Isolate(string server) => Disturb(() => ForEachLink(server, _isolated.Add, _state.Cut));

    /// <summary>Reconnects an isolated server to the others.</summary>
    public void Reconnect(string server) => Disturb(() => ForEachLink(server, _isolated.Remove, _state.HealLink));

    /// <summary>Runs the group for the given amount of virtual time.</summary>
    /// <remarks>Idle time is skipped as in <see cref="RaftTestGroup.Advance"/>, while all servers are reachable.</remarks>
    public void Advance(TimeSpan time) => Run(() => _idle.Advance(time));

    private static T Require<T>(object response) =>
        response is RaftFailure failure ? throw new RaftRequestException(failure) : (T)response;

    private object Send(string key, IRaftRequest request, TimeSpan timeout) =>
        Send(new SlotRequest(Slots.Of(key), new ClientRequest(request, timeout)), timeout);

    private object Send(object request, TimeSpan timeout)
    {
        object? response = null;
        Run(() =>
        {
            _send(request, received => response = received);
            _runner.RunFor(timeout + RequestTimeout, () => response is not null);
        });
        return response ?? new DeadlineExceeded(RaftOutcome.Unknown, 1, $"the last warning was: {_lastWarning}");
    }

    private void Reshape(MapCommand command)
    {
        var request = new ClientRequest(new Apply(PartitionJson.Write(command)), RequestTimeout);
        if (PartitionJson.Read<MapResult>(Require<Applied>(Send(request, RequestTimeout)).Result).Refusal is { } reason)
        {
            throw new RaftRequestException(new ConfigurationRefused(reason));
        }

        Settle();
        if (Map.ReshapingError is { } error)
        {
            throw new RaftRequestException(new ConfigurationRefused(error));
        }
    }

    private void Settle() => Run(() =>
    {
        _runner.RunFor(SettleTimeout, () => _state.IsSettled);
        if (!_state.IsSettled)
        {
            throw new TimeoutException(
                $"The partitions did not converge to the partition map within {SettleTimeout.TotalMinutes} minutes of virtual "
                + "time. Check that a majority is running and that snapshots can be restored. The last warning was: "
                + $"{_lastWarning}");
        }
    });

    private void ForEachLink(string server, Func<ServerId, bool> updateIsolatedSet, Action<ServerId, ServerId> updateLink)
    {
        var id = Find(server).Id;
        foreach (var other in updateIsolatedSet(id) ? _state.Processes.Where(process => process.Id != id) : [])
        {
            updateLink(id, other.Id);
            updateLink(other.Id, id);
        }
    }

    private SimulatedProcess Find(string server) => _state.Processes.Find(process => process.Id.Value == server)
        ?? throw new ArgumentException($"There is no server '{server}', only {string.Join(", ", Servers)}.", nameof(server));

    // The planner times the replacement of a missing server by its monotonic clock.
    private IEnumerable<SimulatedServer?> FindSettledLeaders() =>
        _isolated.Count == 0 && _state.Processes.TrueForAll(static process => process.IsUp) && _state.IsSettled
            ? Map.Partitions.Select(partition => _state.LeaderOf(partition.Id))
            : [null];

    private void TellLeaders(IRaftRequest request)
    {
        foreach (var partition in Map.Partitions)
        {
            _state.NetworkOf(partition.Id).Tell(_state.LeaderOf(partition.Id)!.Incarnation!, request, ActorRefs.Nobody);
        }
    }

    private void Disturb(Action action) => Run(() =>
    {
        action();
        _idle.OnDisturbed();
    });

    private void Run(Action action) => _runner.RunLocked(() =>
    {
        action();
        if (_violation is not null)
        {
            throw new StateMachineCheckException(_violation, cause: null);
        }
    });

    private void OnLogged(Incarnation? incarnation, LogEvent entry)
    {
        if (entry.LogLevel() >= LogLevel.WarningLevel && _idle is not { IsCatchingUp: true })
        {
            _lastWarning = $"{incarnation}: {entry.Message}";
        }
    }
}
