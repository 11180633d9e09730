using Raft.Actors.Node;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Files;
using Raft.Actors.Transport;
using Raft.Tables;
using Raft.Tables.Outbox;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit.Groups;

/// <summary>The size, snapshot settings and fault rates of a simulated group.</summary>
internal sealed record GroupPlan
{
    public const string SnapshotPlugin = "akka.persistence.snapshot-store.simulated";

    public required int Servers { get; init; }

    /// <summary>The number of additional servers, which run without a configuration until an operator adds them.</summary>
    public int Spares { get; init; }

    /// <summary>Creates the change feed of a server that is starting, or returns null if the server has no feed.</summary>
    public Func<SimulatedServer, ChangeFeed?> NewFeed { get; init; } = static _ => null;

    public OutboxTarget Outbox { get; init; } = new("test", static (_, _) => Task.CompletedTask);

    public SnapshotSettings Snapshots { get; init; } = new();

    public IntegritySettings Integrity { get; init; } = new() { ScrubInterval = TimeSpan.Zero };

    public NetworkFaults Network { get; init; } = new();

    public DiskFaults Disk { get; init; } = new();

    /// <summary>
    /// Returns the root directory for the files of durable state machines. Called only when a server needs its state
    /// directory.
    /// </summary>
    public Func<string?> StateDirectory { get; init; } = static () => null;

    /// <summary>Adjusts what a server starts with, for example to run another release than the others.</summary>
    public Func<SimulatedServer, RaftEnvironment, RaftEnvironment> Configure { get; init; } = static (_, same) => same;
}

/// <summary>The servers of a simulated Raft group, running the state machine under test.</summary>
internal sealed class SimulatedGroup
{
    private readonly SimulatedWorld _world;
    private readonly GroupPlan _plan;
    private readonly Func<SimulatedServer, IStateMachine> _factory;
    private readonly PayloadCodec _codec;
    private readonly Configuration _configuration;
    private readonly HashSet<SimulatedServer> _isolated = [];
    private readonly HashSet<(SimulatedServer From, SimulatedServer To)> _cuts = [];
    private readonly HashSet<SimulatedServer> _decommissioned = [];
    private readonly Dictionary<SimulatedServer, TransientReplicaFiles> _files = [];
    private long _requests;

    /// <summary>
    /// Creates the group and starts its servers, each with a state machine from <paramref name="factory"/>.
    /// </summary>
    public SimulatedGroup(SimulatedWorld world, GroupPlan plan, Func<SimulatedServer, IStateMachine> factory)
    {
        _world = world;
        _plan = plan;
        _factory = factory;
        _codec = RaftSerialization.CodecOf(world.System);
        Network = new SimulatedNetwork(world) { Faults = plan.Network, OnSend = static (_, _, _) => { }, Crash = Kill };
        Servers = [.. Enumerable.Range(1, plan.Servers + plan.Spares).Select(number => NewServer(new ServerId($"n{number}")))];
        _configuration = new Configuration(
            [.. Servers.Take(plan.Servers).Select(static server => new Server(server.Id, server.Address, Suffrage.Voter))]);
        Servers.ForEach(Start);
    }

    public List<SimulatedServer> Servers { get; }

    public SimulatedNetwork Network { get; }

    /// <summary>The leader with the highest term among the servers that are not isolated, or null if there is none.</summary>
    public SimulatedServer? Leader => Servers
        .Where(server => !_isolated.Contains(server) && server.Observe() is { Role: RaftRole.Leader })
        .MaxBy(static server => server.Observe()!.Value.Term);

    /// <summary>Whether the leader has committed its whole log, and every running, connected server has applied it.</summary>
    public bool HasConverged => Leader?.Observe() is { InFlight: 0 } leader && leader.CommitIndex == leader.Log.LastIndex
        && Connected.All(server => server.Observe()?.LastApplied == leader.CommitIndex);

    /// <summary>The servers that are running, and neither isolated nor cut off from the leader.</summary>
    public IEnumerable<SimulatedServer> Connected =>
        Servers.Where(server => server.IsUp && !_isolated.Contains(server) && !IsCutFromLeader(server));

    /// <summary>Starts a stopped server from the contents of its disk.</summary>
    public void Start(SimulatedServer server)
    {
        if (server.IsUp || _decommissioned.Contains(server))
        {
            return;
        }

        var incarnation = new Incarnation($"{server.Id}-{++server.IncarnationCount}", server.ClockRate, server.ClockOffset);
        var environment = new RaftEnvironment(
            new RaftSettings
            {
                Group = "test",
                ServerId = server.Id,
                InitialConfiguration = _configuration.Contains(server.Id) ? _configuration : Configuration.Empty,
                Snapshots = _plan.Snapshots with { Plugin = GroupPlan.SnapshotPlugin },
                Integrity = _plan.Integrity,
            },
            Network.ResolverOf(server, incarnation),
            () => server.StateMachine = _factory(server),
            _codec,
            SeededRandom.Stream(_world.Seed, incarnation.Name).Next(int.MaxValue))
        {
            Changes = _plan.NewFeed(server),
            Layer = new TypedLayer { Outbox = _plan.Outbox },
            StateDirectory = () => CreateStateDirectory(server),
            Remoting = Remoting.Of(_world.System),
            Files = _files[server],
        };
        server.Start(_world, incarnation, _plan.Configure(server, environment));
    }

    /// <summary>Kills a server's process immediately. Its disk keeps all acknowledged writes.</summary>
    public void Kill(SimulatedServer server)
    {
        if (server.IsUp)
        {
            _world.RecordEvent(server.Incarnation!, "is killed");
            server.Crash(_world);

            // Close the state machine's files, as the operating system would when a real process exits.
            (server.StateMachine as IDurableStateMachine)?.Dispose();
        }
    }

    /// <summary>Kills a server and never starts it again.</summary>
    public void Decommission(SimulatedServer server)
    {
        _decommissioned.Add(server);
        Kill(server);
    }

    /// <summary>Kills a server, and replaces its disk with an empty one.</summary>
    public void LoseDisk(SimulatedServer server)
    {
        Kill(server);
        MountEmptyDisk(server);
    }

    /// <summary>Isolates a server from the others with a network partition.</summary>
    public void Isolate(SimulatedServer server)
    {
        if (_isolated.Add(server))
        {
            ForEachLink(server, Network.Cut);
        }
    }

    /// <summary>Reconnects an isolated server to the others.</summary>
    public void Reconnect(SimulatedServer server)
    {
        if (_isolated.Remove(server))
        {
            ForEachLink(server, Network.Heal);
        }
    }

    /// <summary>Drops the messages from one server to another, until <see cref="Heal"/>.</summary>
    public void Cut(SimulatedServer from, SimulatedServer to)
    {
        if (_cuts.Add((from, to)))
        {
            Network.Cut(from.Id, to.Id);
        }
    }

    /// <summary>Restores all cut links, and reconnects all isolated servers.</summary>
    public void Heal()
    {
        Servers.ForEach(Reconnect);
        foreach (var (from, to) in _cuts)
        {
            Network.Heal(from.Id, to.Id);
        }

        _cuts.Clear();
    }

    /// <summary>
    /// Sends a client request to a server. The callback is never invoked if the request or the response is lost.
    /// </summary>
    public void Ask(SimulatedServer server, IRaftRequest request, Action<object> onResponse) => Network.Request(
        server, request, new ClientRef(_world, Network, $"client-{++_requests}", onResponse), static _ => { });

    /// <summary>Describes the state of each server, for failure messages.</summary>
    public string Describe() => string.Join("; ", Servers.Select(server => server.Observe() is { } state
        ? $"{server.Id} is {state.Role} in term {state.Term}, has applied {state.LastApplied} of {state.Log.LastIndex} entries"
            + (_isolated.Contains(server) ? ", and is isolated" : string.Empty)
        : $"{server.Id} is {(server.IsUp ? "starting" : "down")}"));

    private bool IsCutFromLeader(SimulatedServer server) =>
        _cuts.Count > 0 && Leader is { } leader && (_cuts.Contains((leader, server)) || _cuts.Contains((server, leader)));

    private string CreateStateDirectory(SimulatedServer server) => _plan.StateDirectory() is { } root
        ? Directory.CreateDirectory(Path.Combine(root, server.Id.Value)).FullName
        : throw new InvalidOperationException("a durable state machine needs a directory; set RaftTestGroup.StateDirectory");

    private bool HasStateFiles(SimulatedServer server) => LocalFileSystem.Instance.GetSize(CreateStateDirectory(server)) > 0;

    private void DeleteStateDirectory(SimulatedServer server) => Directory.Delete(CreateStateDirectory(server), recursive: true);

    private void ForEachLink(SimulatedServer server, Action<ServerId, ServerId> change)
    {
        foreach (var other in Servers.Where(other => other != server))
        {
            change(server.Id, other.Id);
            change(other.Id, server.Id);
        }
    }

    private void Kill(Incarnation incarnation) => Kill(Servers.Find(server => server.Incarnation == incarnation)!);

    private SimulatedServer NewServer(ServerId id)
    {
        var server = new SimulatedServer(id, 1);
        MountEmptyDisk(server);
        Network.Add(server);
        return server;
    }

    private void MountEmptyDisk(SimulatedServer server)
    {
        var name = server.Disks == 0 ? server.Id.Value : $"{server.Id} ({server.Disks + 1})";
        server.Mount(
            new SimulatedDisk(_world, name)
            {
                Faults = _plan.Disk,
                Crash = Kill,
                BecomesDurable = static _ => { },
                Snapshots = new SimulatedSnapshots(_world, name),
                CommittedUpTo = static _ => [],
            },
            _world.Now);
        _files[server] = new TransientReplicaFiles(() => DeleteStateDirectory(server), () => HasStateFiles(server));
    }
}
