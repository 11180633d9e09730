using Raft.Actors.Node;
using Raft.Actors.Quiescence;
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
/// One simulated server process of a partitioned group: its replica manager, its placement planner, and a real Raft node for
/// the partition map and for each partition replica.
/// </summary>
internal sealed class SimulatedProcess(PartitionedState state, ServerId id, string zone) : IReplicas
{
    private readonly List<Incarnation> _incarnations = [];
    private IActorRef? _coalescedHeartbeat;

    public ServerId Id => id;

    public string Address => state.ServerOf(Partition.MapId, id).Address;

    public bool IsUp => _incarnations.Count > 0;

    /// <summary>Whether the disk that all replicas share is down to its reserve.</summary>
    public bool IsDiskFull { get; set; }

    public IEnumerable<SimulatedServer> Running => state.ServersOf(id).Where(static server => server.IsUp);

    public ImmutableArray<int> Started => [.. state.PartitionIds.Where(partition => state.ServerOf(partition, id).IsUp)];

    public void StartProcess()
    {
        if (IsUp)
        {
            return;
        }

        Start(
            Partition.MapId,
            state.InitialConfiguration.Contains(id) ? state.InitialConfiguration : Configuration.Empty,
            static () => new MapMachine());
        var environment = new ServerEnvironment(
            id.Value, Address, state.Plan.Partitions, state.Plan.Settings with { Zone = zone }, state.GroupsFrom(id), this,
            state.Plan.ChunkBytes)
        {
            SnapshotThresholdBytes = state.Plan.Snapshots.ThresholdBytes,
        };
        _incarnations.Add(state.Spawn($"{id}-keeper", Props.Create(() => new ReplicaManagerActor(environment))).Incarnation);
        _incarnations.Add(state.Spawn($"{id}-planner", Props.Create(() => new PlannerActor(environment))).Incarnation);
    }

    public void Kill()
    {
        _incarnations.ForEach(state.World.End);
        _incarnations.Clear();
        Running.ToList().ForEach(server => server.Crash(state.World));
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
        foreach (var incarnation in withNodes
            ? _incarnations.Concat(Running.Select(static server => server.Incarnation!))
            : _incarnations)
        {
            incarnation.PausedUntil = state.World.Now + time.Ticks;
        }
    }

    public void VerifyOwnership(PartitionMap map)
    {
        // There is nothing to verify: a simulation has only one partition map, so no replica can belong to another.
    }

    public void Start(PartitionMap map, int partition, Configuration initialConfiguration) =>
        Start(
            partition, initialConfiguration,
            () => new PartitionMachine(state.NewSlot, RaftSerialization.CodecOf(state.World.System)));

    public void Stop(int partition)
    {
        var server = state.ServerOf(partition, id);
        if (server.IsUp)
        {
            // A real node would be stopped, and the coalesced heartbeat actor would be notified. Here its actors simply never
            // run again, so send the notification explicitly.
            var node = ((ExtendedActorSystem)state.World.System).Provider
                .ResolveActorRef(state.World.Paths.Node(server.Incarnation!));
            _coalescedHeartbeat!.Tell(UnregisterQuiescence.Instance, node);
            server.Crash(state.World);
        }
    }

    public void Discard(PartitionMap map, int partition)
    {
        Stop(partition);
        state.MountEmptyDisk(state.ServerOf(partition, id));
    }

    private void Start(int partition, Configuration initialConfiguration, Func<IStateMachine> factory)
    {
        var server = state.ServerOf(partition, id);
        if (server.IsUp)
        {
            return;
        }

        var incarnation = new Incarnation($"{id}-p{partition}-{++server.IncarnationCount}", 1, TimeSpan.Zero);
        var settings = new RaftSettings
        {
            Group = Partition.GroupOf(PartitionedState.Name, partition),
            Kind = partition == Partition.MapId ? GroupKind.Map : GroupKind.Ordinary,
            ServerId = id,
            InitialConfiguration = initialConfiguration,
            Membership = new() { CatchUpBytesPerSecond = state.Plan.Settings.MaxBytesPerSecond },
            Snapshots = state.Plan.Snapshots,
            QuiesceAfter = state.Plan.QuiesceAfter,
            Integrity = new() { ScrubInterval = TimeSpan.Zero },
        };
        if (partition == Partition.MapId)
        {
            _coalescedHeartbeat = state.NetworkOf(partition).StartCoalescedHeartbeat(server, incarnation);
        }

        var reserve = settings.Admission.DiskReserve;
        state.Watch(incarnation, partition, server);
        server.Start(state.World, incarnation, new RaftEnvironment(
            settings,
            state.NetworkOf(partition).ResolverOf(server, incarnation),
            () => server.StateMachine = factory(),
            RaftSerialization.CodecOf(state.World.System),
            SeededRandom.Stream(state.World.Seed, incarnation.Name).Next(int.MaxValue))
        {
            HeartbeatCoalescer = _coalescedHeartbeat,
            MeasureDisk = () => (IsDiskFull ? reserve / 2 : 10 * reserve, 20 * reserve),
        });
    }
}
