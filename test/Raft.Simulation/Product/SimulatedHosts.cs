using Raft.Actors.Node;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>The simulated processes of one service's group, with their disks and the network between them.</summary>
internal sealed class SimulatedHosts
{
    private readonly Dictionary<Incarnation, SimulatedServer> _nodes = [];
    private readonly List<(ServerId From, ServerId To)> _cuts = [];
    private readonly Dictionary<ServerId, SimulatedHosts> _borrowers = [];
    private readonly SeededRandom _localReads;
    private double _localReadRate;
    private int _disks;

    /// <summary>Creates the processes with empty disks, but does not start them.</summary>
    /// <param name="world">The simulation. This instance adds to its <see cref="SimulatedWorld.Stepped"/> callback.</param>
    /// <param name="plan">The size, settings and fault rates.</param>
    /// <param name="name">The group's name.</param>
    /// <param name="prefix">Distinguishes the actors' names from those of other groups in the same simulation.</param>
    public SimulatedHosts(SimulatedWorld world, ServicePlan plan, string name, string prefix)
    {
        World = world;
        Plan = plan;
        Name = name;
        Prefix = prefix;
        _localReads = SeededRandom.Stream(world.Seed, $"local reads of {prefix}");
        _localReadRate = _localReads.Pick(0, 0.5);
        Network = new SimulatedNetwork(world) { OnSend = static (_, _, _) => { }, Crash = static _ => { } };
        Network.Faults = plan.Network;
        Servers =
        [
            .. Enumerable.Range(plan.FirstNumber, plan.Servers)
                .Select(static number => new SimulatedServer(new ServerId($"n{number}"), 1)),
        ];
        Servers.ForEach(MountEmptyDisk);
        Servers.ForEach(Network.Add);
        Processes = Servers.ConvertAll(server => new SimulatedProcess(this, server));
        InitialConfiguration = new(
            [.. Processes.SkipLast(plan.Spare).Select(static process => new Server(process.Id, process.Address))]);
        world.Stepped += OnStepped;
    }

    /// <summary>Stands for all clients at the end of a link.</summary>
    public static ServerId Clients => default;

    public SimulatedWorld World { get; }

    public ServicePlan Plan { get; }

    public string Name { get; }

    public string Prefix { get; }

    public SimulatedNetwork Network { get; }

    /// <summary>Completes a server's environment, including its state machine, each time that it starts.</summary>
    public required Func<SimulatedServer, RaftEnvironment, RaftEnvironment> Configure { get; init; }

    /// <summary>Called when a server has been started.</summary>
    public required Action<SimulatedServer> Started { get; init; }

    /// <summary>Called after each mailbox run of a Raft node's actors.</summary>
    public required Action<SimulatedServer> NodeStepped { get; init; }

    public List<SimulatedServer> Servers { get; }

    public List<SimulatedProcess> Processes { get; }

    /// <summary>The servers that bootstrap the group if they start with empty disks.</summary>
    public Configuration InitialConfiguration { get; set; }

    public SimulatedServer? Leader => Servers
        .Where(static server => server.Observe() is { Role: RaftRole.Leader }).MaxBy(static one => one.Observe()!.Value.Term);

    public SimulatedServer ServerOf(ServerId id) => Servers.Find(server => server.Id == id)!;

    public void Watch(Incarnation incarnation, SimulatedServer server) => _nodes[incarnation] = server;

    public void MountEmptyDisk(SimulatedServer server)
    {
        var name = $"{Prefix}{server.Id}-{++_disks}";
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

    public void Cut(ServerId from, ServerId to)
    {
        _cuts.Add((from, to));
        Network.Cut(from, to);
    }

    public void HealLink(ServerId from, ServerId to)
    {
        // A fault may end after all faults were healed. It must not undo a cut that was made since.
        if (_cuts.Remove((from, to)))
        {
            Network.Heal(from, to);
        }
    }

    /// <summary>Cuts or heals all links between the servers. Other services are not affected.</summary>
    public void SetOutage(bool isDown)
    {
        Action<ServerId, ServerId> change = isDown ? Network.Cut : Network.Heal;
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
        _cuts.ToList().ForEach(cut => HealLink(cut.From, cut.To));
        Network.Faults = new NetworkFaults();
        _localReadRate = 0;
        Processes.ForEach(static process => process.IsDiskFull = false);
        Processes.ForEach(static process => process.Pause(TimeSpan.Zero));
        Processes.ForEach(static process => process.StartProcess());
    }

    /// <summary>
    /// Returns whether exactly the wanted servers vote, and no member is waiting to regain its vote or is recorded with the
    /// journal identity of a disk that it has lost.
    /// </summary>
    public bool HasFullMembership(IEnumerable<ServerId> wanted) =>
        Leader?.Observe() is { Configuration: var configuration }
        && wanted.ToHashSet().SetEquals(configuration.Voters)
        && configuration.Servers.All(member => !member.AwaitsPromotion
            && (member.Journal.IsNone || ServerOf(member.Id).Disk.Durable.Journal == member.Journal));

    /// <summary>Leads a server's address to another group's server of that ID while it is down; null ends that.</summary>
    public void Lend(ServerId id, SimulatedHosts? borrower)
    {
        if (borrower is null)
        {
            _borrowers.Remove(id);
            Network.StandIns.Remove(id);
        }
        else
        {
            _borrowers[id] = borrower;
            Network.StandIns[id] = borrower.ServerOf(id);
        }
    }

    /// <summary>Returns the reference by which a server, or a client if it is none, reaches a replica.</summary>
    public CallbackActorRef Connect(ServerId from, string address)
    {
        var to = Servers.Find(server => server.Address == address)!;
        var path = new RootActorPath(to.AkkaAddress);
        return new CallbackActorRef(World, path, (request, sender) =>
        {
            if (!to.IsUp && _borrowers.TryGetValue(to.Id, out var borrower))
            {
                borrower.Connect(from, address).Tell(request, sender);
                return;
            }

            // No simulated client shares a process with a server, which would get its default reads.
            if (request is Read { Consistency: ReadConsistency.Linearizable, MayBeForwarded: false } read
                && _localReads.Chance(_localReadRate) && _localReads.Pick<SimulatedServer>([.. Servers]) is { IsUp: true } local
                && InitialConfiguration.Contains(local.Id))
            {
                Connect(from, local.Address).Tell(read with { MayBeForwarded = true }, sender);
                return;
            }

            var replyTo = new ClientRef(World, Network, "client", response =>
            {
                if (!Network.IsCut(to.Id, from))
                {
                    sender?.Tell(response, new CallbackActorRef(World, path, static (_, _) => { }));
                }
            });
            if (!Network.IsCut(from, to.Id))
            {
                World.Schedule(TimeSpan.Zero, null, () => Network.Request(to, (IRaftRequest)request, replyTo, static _ => { }));
            }
        });
    }

    private void OnStepped(Incarnation incarnation, string path)
    {
        if (_nodes.TryGetValue(incarnation, out var server))
        {
            NodeStepped(server);
        }
    }
}
