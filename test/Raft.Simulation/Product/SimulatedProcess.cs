using Raft.Actors.Node;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Replication.Quiescence;
using Raft.Actors.Transport;
using Raft.Partitions;
using Raft.Partitions.Model;
using Raft.Partitions.Serving;
using Raft.Partitions.StateMachine;
using Raft.Settings;
using Raft.Tables;
using Raft.Tables.Schemas;
using Raft.TestKit.Journal;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit.Partitioned;

/// <summary>
/// One simulated server process of a partitioned group: its replica manager, its placement planner, and a real Raft node for
/// the partition map and for each partition replica.
/// </summary>
internal sealed class SimulatedProcess(PartitionedState state, ServerId id, string zone) : IReplicas, IReplicaRepairs
{
    private readonly HashSet<(int Partition, long Changed)> _recovered = [];
    private readonly List<Incarnation> _incarnations = [];
    private readonly ReleaseApproval _approval = new();
    private IActorRef? _coalescedHeartbeat;
    private TimeSpan _clockOffset;

    public ServerId Id => id;

    public string Address => state.ServerOf(Partition.MapId, id).Address;

    public bool IsUp => state.ServerOf(Partition.MapId, id).IsUp;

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
        if (state.Plan.Kind == GroupKind.Ordinary)
        {
            return;
        }

        var environment = new ServerEnvironment(
            id.Value, Address, state.Plan.Partitions, state.Plan.Settings with { Zone = zone }, state.GroupsFrom(id), this,
            state.Plan.ChunkBytes)
        {
            MaxLogBytes = state.Plan.Snapshots.EffectiveMaxLogBytes,
            IsFixed = state.Plan.Kind == GroupKind.FixedMap,
            Repairs = this,
        };
        _incarnations.Add(state.Spawn($"{id}-keeper", Props.Create(() => new ReplicaManagerActor(environment))).Incarnation);
        _incarnations.Add(state.Spawn($"{id}-planner", Props.Create(() => new PlannerActor(environment))).Incarnation);
    }

    public void Kill()
    {
        _incarnations.ForEach(state.World.End);
        _incarnations.Clear();
        _recovered.Clear();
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

    /// <summary>Steps the wall clock of all replicas, including those that start later.</summary>
    public void StepClock(TimeSpan by)
    {
        _clockOffset += by;
        foreach (var server in Running)
        {
            server.Incarnation!.ClockOffset = _clockOffset;
        }
    }

    public void VerifyOwnership(PartitionMap map)
    {
        if (FindOrphans(map) is { } orphans)
        {
            throw new InvalidOperationException($"the disk has replicas of the lost map {orphans.Map}");
        }
    }

    public FoundReplicas? FindOrphans(PartitionMap map)
    {
        var orphans = state.PartitionIds.Where(one => DiskOf(one).Map is { } owner && owner != map.Identity).ToList();
        return orphans.Count == 0
            ? null
            : new(DiskOf(orphans[0]).Map!, [.. orphans]) { Terms = [.. orphans.Select(one => DiskOf(one).Audit().LastTerm)] };
    }

    public void Recover(PartitionMap map, Partition partition)
    {
        if (!_recovered.Contains((partition.Id, partition.Changed)))
        {
            Stop(partition.Id);
            var disk = DiskOf(partition.Id);
            disk.Recover(IReplicaRepairs.PlanRecovery(id, disk.Audit(), map, partition), _clockOffset);
            _recovered.Add((partition.Id, partition.Changed));
        }
    }

    public void Start(PartitionMap map, int partition, Configuration initialConfiguration)
    {
        var codec = RaftSerialization.CodecOf(state.World.System);
        DiskOf(partition).Map ??= map.Identity;
        _approval.Update(map.ApprovedVersion, PackedSchemas.Unpack(map.Schemas));
        Start(partition, initialConfiguration, () => new PartitionMachine(state.NewSlot, codec));
    }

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

    private SimulatedDisk DiskOf(int partition) => state.ServerOf(partition, id).Disk;

    private void Start(int partition, Configuration initialConfiguration, Func<IStateMachine> factory)
    {
        var server = state.ServerOf(partition, id);
        if (server.IsUp)
        {
            return;
        }

        var incarnation = new Incarnation($"{state.Plan.Prefix}{id}-p{partition}-{++server.IncarnationCount}", 1, _clockOffset);
        var settings = new RaftSettings
        {
            Group = Partition.GroupOf(state.Plan.Name, partition),
            Kind = partition == Partition.MapId ? state.Plan.Kind : GroupKind.Ordinary,
            ServerId = id,
            InitialConfiguration = initialConfiguration,
            Membership = new() { CatchUpBytesPerSecond = state.Plan.Settings.MaxBytesPerSecond },
            Snapshots = state.Plan.Snapshots,
            QuiesceAfter = state.Plan.QuiesceAfter,
        };
        if (partition == Partition.MapId)
        {
            _coalescedHeartbeat = state.NetworkOf(partition).StartCoalescedHeartbeat(server, incarnation);
        }

        var reserve = settings.Admission.DiskReserve;
        state.Watch(incarnation, partition, server);
        var environment = state.Plan.Configure(partition, server, new RaftEnvironment(
            settings,
            state.NetworkOf(partition).ResolverOf(server, incarnation),
            factory,
            RaftSerialization.CodecOf(state.World.System),
            SeededRandom.Stream(state.World.Seed, incarnation.Name).Next(int.MaxValue))
        {
            Remoting = Remoting.Of(state.World.System),
            HeartbeatCoalescer = _coalescedHeartbeat,
            Layer = new TypedLayer { Approval = partition == Partition.MapId ? null : _approval },
            MeasureDisk = () => (IsDiskFull ? reserve / 2 : 10 * reserve, 20 * reserve),
        });
        server.StateMachine = null;
        server.Start(
            state.World, incarnation, environment with { StateMachine = () => server.StateMachine = environment.StateMachine() });
        state.Plan.Started(partition, server);
    }
}
