using Raft.Actors.Node;
using Raft.Actors.Resting;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Partitions.Model;
using Raft.Partitions.Serving;
using Raft.Partitions.State;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit.Partitioned;

/// <summary>
/// One simulated server of a partitioned state: its replica manager, its planner, and a real node for the map and for each
/// replica.
/// </summary>
internal sealed class SimulatedProcess(PartitionedState state, ServerId id, string zone) : IReplicas
{
    private readonly List<Life> _own = [];
    private IActorRef? _pulse;

    public ServerId Id => id;

    public string Address => state.ServerOf(Partition.OfMap, id).Address;

    public bool IsUp => _own.Count > 0;

    public IEnumerable<SimulatedServer> Running => state.ServersOf(id).Where(static server => server.IsUp);

    public void Begin()
    {
        if (IsUp)
        {
            return;
        }

        Start(Partition.OfMap, state.Founders.Contains(id) ? state.Founders : Configuration.Empty, static () => new MapMachine());
        var environment = new ServerEnvironment(
            id.Value, Address, state.Plan.Partitions, state.Plan.Settings with { Zone = zone }, state.GroupsFrom(id), this,
            state.Plan.PieceBytes);
        _own.Add(state.Spawn($"{id}-keeper", Props.Create(() => new KeeperActor(environment))).Life);
        _own.Add(state.Spawn($"{id}-planner", Props.Create(() => new PlannerActor(environment))).Life);
    }

    public void Kill()
    {
        _own.ForEach(state.World.End);
        _own.Clear();
        Running.ToList().ForEach(server => server.End(state.World));
    }

    public void LoseDisk()
    {
        Kill();
        state.ServersOf(id).ToList().ForEach(state.MountEmptyDisk);
    }

    /// <summary>
    /// Pauses the whole process, or only the replica manager and the planner, which then resume with stale knowledge.
    /// </summary>
    public void Pause(TimeSpan time, bool withNodes)
    {
        foreach (var life in withNodes ? _own.Concat(Running.Select(static server => server.Life!)) : _own)
        {
            life.PausedUntil = state.World.Now + time.Ticks;
        }
    }

    public void RequireOwn(PartitionMap map)
    {
        // A simulation has only one map.
    }

    public void Start(PartitionMap map, int partition, Configuration founders) => Start(
        partition, founders, () => new PartitionMachine(state.NewSlot, RaftSerialization.CodecOf(state.World.System)));

    public void Discard(PartitionMap map, int partition)
    {
        var server = state.ServerOf(partition, id);
        if (server.IsUp)
        {
            // A real node would be stopped, and the coalesced heartbeat actor would be notified. Here its actors simply never
            // run again, so send the notification explicitly.
            var node = ((ExtendedActorSystem)state.World.System).Provider.ResolveActorRef(state.World.Paths.Node(server.Life!));
            _pulse!.Tell(EndRests.Instance, node);
            server.End(state.World);
        }

        state.MountEmptyDisk(server);
    }

    private void Start(int partition, Configuration founders, Func<IStateMachine> factory)
    {
        var server = state.ServerOf(partition, id);
        if (server.IsUp)
        {
            return;
        }

        var life = new Life($"{id}-p{partition}-{++server.Lives}", 1, TimeSpan.Zero);
        var settings = new RaftSettings
        {
            Group = Partition.GroupOf(PartitionedState.Name, partition),
            Kind = partition == Partition.OfMap ? GroupKind.Map : GroupKind.Ordinary,
            ServerId = id,
            InitialConfiguration = founders,
            Membership = new() { CatchUpBytesPerSecond = state.Plan.Settings.MaxBytesPerSecond },
            Snapshots = state.Plan.Snapshots,
            RestAfter = state.Plan.RestAfter,
            Integrity = new() { ScrubInterval = TimeSpan.Zero },
        };
        if (partition == Partition.OfMap)
        {
            _pulse = state.NetworkOf(partition).StartPulse(server, life);
        }

        state.Watch(life, partition, server);
        server.Begin(state.World, life, new RaftEnvironment(
            settings,
            state.NetworkOf(partition).ResolverOf(server, life),
            () => server.StateMachine = factory(),
            RaftSerialization.CodecOf(state.World.System),
            SeededRandom.Stream(state.World.Seed, life.Name).Next(int.MaxValue))
        {
            Pulse = _pulse,
        });
    }
}
