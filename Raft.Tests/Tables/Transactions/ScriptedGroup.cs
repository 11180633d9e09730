using System.Collections.Concurrent;
using Akka.Event;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;
using Raft.Simulation.Product;
using Raft.Tables.Rows;
using Raft.TestKit.Groups;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Tables.Transactions;

internal sealed record RunScript(int Number) : IRaftCommand<string?>;

internal sealed record ReadScript(int Number) : IRaftQuery<string?>;

/// <summary>A typed state machine whose handlers are the lambdas of a test.</summary>
internal class Scripted<TState> : TypedStateMachine<TState>
    where TState : notnull, new()
{
    public Scripted()
        : this(new TState())
    {
    }

    public Scripted(TState initial)
        : base(initial)
    {
        Command<RunScript, string?>((run, context) => Scripts.Run(run.Number, this, context));
        Query<ReadScript, string?>(read => Scripts.Run(read.Number, this, null!));
    }

    public TState Data
    {
        get => State;
        set => State = value;
    }
}

/// <summary>The lambdas that <see cref="Scripted{TState}"/> runs, by their numbers.</summary>
internal static class Scripts
{
    private static readonly ConcurrentDictionary<int, Func<object, CommandContext, string?>> All = new();
    private static int _last;

    public static RunScript Command<TMachine>(Func<TMachine, CommandContext, string?> script)
    {
        var number = Interlocked.Increment(ref _last);
        All[number] = (machine, context) => script((TMachine)machine, context);
        return new RunScript(number);
    }

    public static string? Run(int number, object machine, CommandContext context) => All[number](machine, context);

    public static void Forget(int number) => All.TryRemove(number, out _);
}

/// <summary>A simulated group of scripted state machines, whose servers a test can restart with another release.</summary>
internal sealed class ScriptedGroup
{
    private readonly SimulatedWorld _world;
    private readonly Dictionary<SimulatedServer, Func<TypedStateMachine>> _releases = [];
    private readonly Dictionary<SimulatedServer, ServerMetrics> _metrics = [];

    public ScriptedGroup(int servers, Func<TypedStateMachine> release, Func<RaftEnvironment, RaftEnvironment>? configure = null)
    {
        Configure = configure ?? (static same => same);
        _world =
            new SimulatedWorld(1, new Trace(false), release().Validate().MessageTypes) { Logged = (_, entry) => Log.Add(entry) };
        var plan = new GroupPlan
        {
            Servers = servers,
            Configure = CreateEnvironment,
            NewFeed = static _ => new ChangeFeed(1 << 20),
        };
        Group = new SimulatedGroup(_world, plan, server => _releases.GetValueOrDefault(server, release)().Validate());
    }

    public SimulatedGroup Group { get; }

    /// <summary>Changes the environment of the servers that start from now on.</summary>
    public Func<RaftEnvironment, RaftEnvironment> Configure { get; set; }

    public List<LogEvent> Log { get; } = [];

    public SimulatedServer Leader
    {
        get
        {
            RunUntil(() => Group.Leader is not null);
            return Group.Leader!;
        }
    }

    public ServerMetrics Metrics => _metrics[Leader];

    public RaftStatus Status => Assert.IsType<RaftStatus>(Ask(new GetStatus()));

    public static Func<RaftEnvironment, RaftEnvironment> With(Func<RaftSettings, RaftSettings> change) =>
        environment => environment with { Settings = change(environment.Settings) };

    public List<StoredRow> RowsOf(RowKind kind) => StoreMemory.RowsOf(((TypedStateMachine)Leader.StateMachine!).Rows.Store)
        .FindAll(row => RowKeys.KindOf(row.KeySpan) == kind);

    public void Do<TMachine>(Action<TMachine> handler) => Do<TMachine>((machine, _) => handler(machine));

    public void Do<TMachine>(Action<TMachine, CommandContext> handler) => RequireSuccess(Try(handler));

    public CommandFailed Fail<TMachine>(Action<TMachine> handler)
    {
        var response = Try(handler);
        Assert.True(response is CommandFailed, $"expected a failed command, but got {response}");
        return (CommandFailed)response;
    }

    public object Try<TMachine>(Action<TMachine> handler) => Try<TMachine>((machine, _) => handler(machine));

    public object Try<TMachine>(Action<TMachine, CommandContext> handler) => RunOnce(handler, static run => new Apply(run));

    public object TryRead<TMachine>(Action<TMachine> handler) =>
        RunOnce<TMachine>((machine, _) => handler(machine), static run => new Read(new ReadScript(run.Number)));

    /// <summary>Runs a query, and returns a value that its handler has computed.</summary>
    public T Get<TMachine, T>(Func<TMachine, T> handler)
    {
        T value = default!;
        RequireSuccess(TryRead<TMachine>(machine => value = handler(machine)));
        return value;
    }

    public object Ask(IRaftRequest request) => AskTogether(request)[0];

    /// <summary>Puts requests into the leader's mailbox in order, and returns their responses.</summary>
    public object[] AskTogether(params IRaftRequest[] requests)
    {
        var leader = Leader;
        var responses = new object[requests.Length];
        var faults = Group.Network.Faults;
        Group.Network.Faults = faults with { MaxDelay = faults.MinDelay };
        foreach (var (position, request) in requests.Index())
        {
            Group.Ask(leader, request, response => responses[position] = response);
        }

        Group.Network.Faults = faults;
        RunUntil(() => Array.TrueForAll(responses, static response => response is not null));
        return responses;
    }

    /// <summary>Restarts servers, by default all, with a release.</summary>
    public void Deploy(Func<TypedStateMachine> release, params SimulatedServer[] servers)
    {
        foreach (var server in servers.Length == 0 ? [.. Group.Servers] : servers)
        {
            Group.Kill(server);
            _releases[server] = release;
            Group.Start(server);
        }
    }

    public byte[] BackUp()
    {
        using var snapshot = Leader.StateMachine!.TakeSnapshot();
        return [.. SnapshotFrames.Write([], [], snapshot.Blocks()).SelectMany(static part => part.ToArray())];
    }

    public void Restore(byte[] backup)
    {
        Advance(seconds: 5);
        var id = Assert.IsType<RestoreBegun>(Ask(new BeginRestore(backup.Length, Crc32C.Of(backup)))).RestoreId;
        Assert.IsType<RestoreBlockAccepted>(Ask(new RestoreBlock(id, 0, backup)));
        Assert.IsType<SnapshotRestored>(Ask(new CompleteRestore(id)));
        Advance(seconds: 5);
    }

    public void MakeLeader(SimulatedServer server)
    {
        Advance(seconds: 5);
        if (Leader != server)
        {
            RequireSuccess(Ask(new TransferLeadership(server.Id)));
            Advance(seconds: 5);
        }
    }

    /// <summary>Returns a later time of the simulation, in ticks.</summary>
    public long FromNow(double seconds) => (_world.Elapsed + TimeSpan.FromSeconds(seconds)).Ticks;

    public void Advance(double seconds) => _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(seconds));

    public void RunUntil(Func<bool> condition)
    {
        _world.RunUntil(_world.Elapsed + TimeSpan.FromMinutes(1), condition);
        Assert.True(condition(), Group.Describe());
    }

    private static void RequireSuccess(object response) =>
        Assert.True(response is not RaftFailure, (response as RaftFailure)?.Message);

    private RaftEnvironment CreateEnvironment(SimulatedServer server, RaftEnvironment environment)
    {
        _metrics[server] = environment.Metrics;
        return Configure(environment with { Settings = environment.Settings with { StateMachineName = "scripted" } });
    }

    private object RunOnce<TMachine>(Action<TMachine, CommandContext> handler, Func<RunScript, IRaftRequest> toRequest)
    {
        var run = Scripts.Command<TMachine>((machine, context) =>
        {
            handler(machine, context);
            return null;
        });
        var response = Ask(toRequest(run));
        Scripts.Forget(run.Number);
        return response;
    }
}
