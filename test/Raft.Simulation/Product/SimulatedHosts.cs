using Raft.Actors.Protocol.Serialization;
using Raft.Partitions;
using Raft.Partitions.Client;
using Raft.Partitions.StateMachine;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit.Partitioned;

/// <summary>
/// The simulated processes of a partitioned group (state that is sharded across several Raft groups). Each Raft group has its
/// own simulated network, and a cut link between two servers applies to all of those networks.
/// </summary>
internal sealed class PartitionedState
{
    public const string Name = "state";

    private readonly SortedDictionary<int, (SimulatedNetwork Network, List<SimulatedServer> Servers)> _groups = [];
    private readonly Dictionary<Incarnation, (int Partition, SimulatedServer Server)> _nodes = [];
    private readonly List<(ServerId From, ServerId To)> _cuts = [];
    private readonly SeededRandom _random;
    private readonly Func<SeededRandom, IStateMachine> _newSlot;
    private int _names;
    private bool _isHealed;

    /// <summary>Creates and starts the processes.</summary>
    /// <param name="world">The simulation. This instance adds to its <see cref="SimulatedWorld.Stepped"/> callback.</param>
    /// <param name="plan">The size, settings and fault rates.</param>
    /// <param name="newSlot">Creates the application's state machine for one key slot.</param>
    public PartitionedState(SimulatedWorld world, PartitionPlan plan, Func<SeededRandom, IStateMachine> newSlot)
    {
        World = world;
        Plan = plan;
        _newSlot = newSlot;
        _random = SeededRandom.Stream(world.Seed, "partitioned");
        Processes =
        [
            .. Enumerable.Range(plan.FirstNumber, plan.Servers)
                .Select(number => new SimulatedProcess(this, new ServerId($"n{number}"), $"zone-{number % plan.Zones}")),
        ];
        InitialConfiguration = new(
            [.. Processes.SkipLast(plan.Spare).Select(static process => new Server(process.Id, process.Address))]);
        world.Stepped += OnStepped;
        if (plan.StartsProcesses)
        {
            Processes.ForEach(static process => process.StartProcess());
        }
    }

    public SimulatedWorld World { get; }

    public PartitionPlan Plan { get; }

    /// <summary>
    /// Called after each mailbox run of a Raft node's actors, with the node's partition ID and its server.
    /// </summary>
    public Action<int, SimulatedServer>? NodeStepped { get; set; }

    public List<SimulatedProcess> Processes { get; }

    /// <summary>The servers that bootstrap the map's group if they start with empty disks.</summary>
    public Configuration InitialConfiguration { get; set; }

    /// <summary>The newest partition map that any server has applied.</summary>
    public PartitionMap Map { get; private set; } = new();

    public IEnumerable<int> PartitionIds => _groups.Keys.Where(static id => id != Partition.MapId);

    public long Messages => _groups.Values.Sum(static group => group.Network.Delivered);

    /// <summary>
    /// Whether the partitions have converged to the partition map, and no group member is waiting to regain its vote or is
    /// recorded with the journal identity of a disk that it has lost.
    /// </summary>
    public bool IsSettled => Map is { Owners.IsEmpty: false, Reshaping: null, Move: null }
        && HasFullMembership(Partition.MapId, null)
        && Map.Partitions.All(one => Map.CanMoveSlots(one.Id) && !Map.IsUnused(one.Id)
            && one.Replicas.Length == one.Wanted.Length && HasFullMembership(one.Id, one.Wanted));

    public SimulatedNetwork NetworkOf(int partition) => GroupOf(partition).Network;

    public SimulatedServer ServerOf(int partition, ServerId id) => GroupOf(partition).Servers.Find(server => server.Id == id)!;

    public IEnumerable<SimulatedServer> ServersOf(ServerId id) => _groups.Keys.Select(partition => ServerOf(partition, id));

    public IReadOnlyList<SimulatedServer> ServersOf(int partition) => GroupOf(partition).Servers;

    public SimulatedServer? LeaderOf(int partition) => GroupOf(partition).Servers
        .Where(static server => server.Observe() is { Role: RaftRole.Leader }).MaxBy(static one => one.Observe()!.Value.Term);

    public IStateMachine NewSlot() => _newSlot(_random);

    public bool IsNode(Incarnation incarnation) => _nodes.ContainsKey(incarnation);

    public void Watch(Incarnation incarnation, int partition, SimulatedServer server) =>
        _nodes[incarnation] = (partition, server);

    public void MountEmptyDisk(SimulatedServer server)
    {
        var name = $"{Plan.Prefix}{server.Id}-{++_names}";
        var disk = new SimulatedDisk(World, name)
        {
            Faults = Plan.Disk,
            Crash = static _ => { },
            BecomesDurable = static _ => { },
            Snapshots = new SimulatedSnapshots(World, name),
            CommittedUpTo = static _ => [],
        };
        server.Mount(disk, World.Now);
    }

    public (Incarnation Incarnation, IActorRef Actor) Spawn(string name, Props props)
    {
        var incarnation = new Incarnation($"{Plan.Prefix}{name}-{++_names}", 1, TimeSpan.Zero);
        World.Register(incarnation);
        return (incarnation, World.System.ActorOf(props, incarnation.Name));
    }

    /// <summary>
    /// Starts a real client router outside the servers, and returns a function that sends a request through it.
    /// </summary>
    public Action<object, Action<object>> StartClient()
    {
        var groups = GroupsFrom(default);
        var codec = RaftSerialization.CodecOf(World.System);
        var router = Spawn("router", Props.Create(() => new RouterActor(groups, codec))).Actor;
        return (request, onResponse) =>
            router.Tell(request, new CallbackActorRef(World, router.Path, (response, _) => onResponse(response)));
    }

    public GroupAccess GroupsFrom(ServerId from) => new(
        new RaftClientSettings
        {
            Group = Plan.Name,
            Contacts = [.. Processes.Select(static process => process.Address)],
            AttemptTimeout = TimeSpan.FromMilliseconds(500),
            Timeout = TimeSpan.FromSeconds(3),
        },
        (partition, address) => Connect(from, partition, address),
        _random.Next(int.MaxValue));

    public void Cut(ServerId from, ServerId to)
    {
        _cuts.Add((from, to));
        _groups.Values.ToList().ForEach(group => group.Network.Cut(from, to));
    }

    public void HealLink(ServerId from, ServerId to)
    {
        // A fault may end after all faults were healed. It must not undo a cut that was made since.
        if (_cuts.Remove((from, to)))
        {
            _groups.Values.ToList().ForEach(group => group.Network.Heal(from, to));
        }
    }

    /// <summary>Cuts or heals all links between the replicas of one partition. Other partitions are not affected.</summary>
    public void SetOutage(int partition, bool isDown)
    {
        Action<ServerId, ServerId> change = isDown ? NetworkOf(partition).Cut : NetworkOf(partition).Heal;
        foreach (var from in Processes)
        {
            foreach (var to in Processes.Where(to => to != from))
            {
                change(from.Id, to.Id);
            }
        }
    }

    /// <summary>Heals all faults.</summary>
    public void Heal()
    {
        _isHealed = true;
        _cuts.ToList().ForEach(cut => HealLink(cut.From, cut.To));
        _groups.Values.ToList().ForEach(static group => group.Network.Faults = new NetworkFaults());
        Processes.ForEach(static process => process.IsDiskFull = false);
        Processes.ForEach(static process => process.Pause(TimeSpan.Zero, withNodes: true));
        Processes.ForEach(static process => process.StartProcess());
    }

    public bool HasFullMembership(int partition, IEnumerable<string>? wanted) =>
        LeaderOf(partition)?.Observe() is { Configuration: var configuration }
        && (wanted is null || wanted.Select(static id => new ServerId(id)).ToHashSet().SetEquals(configuration.Voters))
        && configuration.Servers.All(member => !member.AwaitsPromotion
            && (member.Journal.IsNone || ServerOf(partition, member.Id).Disk.Durable.Journal == member.Journal));

    /// <summary>Returns the reference by which a server, or a client if it is none, reaches a replica.</summary>
    public CallbackActorRef Connect(ServerId from, int partition, string address)
    {
        var to = GroupOf(partition).Servers.Find(one => one.Address == address)!;
        var network = NetworkOf(partition);
        var path = new RootActorPath(to.AkkaAddress);
        return new CallbackActorRef(World, path, (request, sender) =>
        {
            var replyTo = new ClientRef(World, network, "client", response =>
            {
                if (!network.IsCut(to.Id, from))
                {
                    sender?.Tell(response, new CallbackActorRef(World, path, static (_, _) => { }));
                }
            });
            var isLate = !_isHealed && !from.IsNone && request is not GetStatus && _random.Chance(Plan.LateRate);
            if (!network.IsCut(from, to.Id))
            {
                World.Schedule(
                    isLate ? _random.Around(TimeSpan.FromSeconds(3)) : TimeSpan.Zero, null,
                    () => network.Request(to, (IRaftRequest)request, replyTo, static _ => { }));
            }
        });
    }

    private (SimulatedNetwork Network, List<SimulatedServer> Servers) GroupOf(int partition)
    {
        if (!_groups.TryGetValue(partition, out var group))
        {
            var network = new SimulatedNetwork(World) { OnSend = static (_, _, _) => { }, Crash = static _ => { } };
            network.Faults = _isHealed ? new NetworkFaults() : Plan.Network;
            _groups[partition] = group = (network, Processes.ConvertAll(static process => new SimulatedServer(process.Id, 1)));
            group.Servers.ForEach(MountEmptyDisk);
            group.Servers.ForEach(network.Add);
            _cuts.ForEach(cut => network.Cut(cut.From, cut.To));
        }

        return group;
    }

    private void OnStepped(Incarnation incarnation, string path)
    {
        if (_nodes.TryGetValue(incarnation, out var node))
        {
            if (node.Server.StateMachine is MapMachine map && map.Map.Generation > Map.Generation)
            {
                Map = map.Map;
            }

            NodeStepped?.Invoke(node.Partition, node.Server);
        }
    }
}
