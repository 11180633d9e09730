using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Servers;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Transport;
using Raft.Partitions.Model;
using Raft.Settings;
using Raft.Tables;
using Raft.Tables.Outbox;
using Raft.Tables.Schemas;

namespace Raft.Partitions.Serving;

/// <summary>
/// Starts, stops and deletes this process's partition replicas. Called by the <see cref="ReplicaManagerActor"/> and during the
/// actor system's shutdown.
/// </summary>
internal sealed class LocalReplicas : IReplicas, IReplicaRepairs
{
    private readonly ActorSystem _system;
    private readonly RaftSettings _settings;
    private readonly ReplicaDirectories _directories;
    private readonly Func<string, (Func<IStateMachine> StateMachine, ChangeFeed? Changes)> _newReplica;
    private readonly bool _arePeersAuthenticated;
    private readonly ReleaseApproval _approval = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<int, GroupStorage> _running = [];
    private readonly HashSet<(int Partition, long Changed)> _recovered = [];

    // A supervisor actor outlives its deleted replica until the partition is retired. It redirects clients without a timeout,
    // and is reused if the replica is placed on this server again. It keeps its first metrics.
    private readonly Dictionary<int, (IActorRef Actor, ServerMetrics Metrics)> _supervisors = [];
    private volatile PartitionMap _map = new();
    private bool _isShuttingDown;

    public LocalReplicas(
        ActorSystem system, RaftSettings settings, PartitionSettings partitions, ReplicaDirectories directories,
        Func<string, (Func<IStateMachine> StateMachine, ChangeFeed? Changes)> newReplica)
    {
        _system = system;
        _directories = directories;
        _newReplica = newReplica;
        _settings = settings with
        {
            Kind = GroupKind.Ordinary,
            ShutdownOnRemove = false,

            // The planner balances the partitions' leaders, and a priority would undo each of its transfers.
            LeaderPriority = 1,

            // The group of the partition map has the metadata, and each partition would only repeat it.
            Metadata = ServerMetadata.Empty,
            AcceptRemoteShutdown = false,
            Membership = settings.Membership with { CatchUpBytesPerSecond = partitions.MaxBytesPerSecond },
            Discovery = new DiscoverySettings(),
            Journal = settings.Journal with { Plugin = SharedStorage.JournalPlugin },
            Snapshots = settings.Snapshots with { Plugin = SharedStorage.SnapshotPlugin, RestoreOnStart = true },
        };
        _arePeersAuthenticated = RaftExtension.Get(system).ArePeersAuthenticated();
        CoordinatedShutdown.Get(system).AddTask(
            CoordinatedShutdown.PhaseBeforeServiceUnbind, $"shut-down-partitions-{settings.Group}", ShutDownAsync);
        RaftStorage.ReleaseOnTermination(system, Release);
    }

    public required OutboxTarget Outbox { get; init; }

    public ImmutableArray<int> Started
    {
        get
        {
            lock (_gate)
            {
                return [.. _running.Keys];
            }
        }
    }

    public void VerifyOwnership(PartitionMap map) => _directories.VerifyOwnership(map);

    public void Start(PartitionMap map, int partition, Configuration initialConfiguration)
    {
        _map = map;
        _approval.Update(map.ApprovedVersion, PackedSchemas.Unpack(map.Schemas));
        lock (_gate)
        {
            if (_isShuttingDown || _running.ContainsKey(partition))
            {
                return;
            }

            var storage = _running[partition] = _directories.Open(map, partition);
            SharedStorage.Of(_system).Add(storage);
            var (stateMachine, changes) = _newReplica(_directories.DirectoryOf(partition));
            Type? stateMachineType = null;
            var environment = new RaftEnvironment(
                _settings with { Group = storage.Group, InitialConfiguration = initialConfiguration },
                new MapPeerResolver(this, RaftExtension.Get(_system).CreatePeerResolver(storage.Group)),
                () =>
                {
                    var created = stateMachine();
                    Volatile.Write(ref stateMachineType, created.GetType());
                    return created;
                },
                RaftSerialization.CodecOf(_system),
                RaftExtension.NewSeed())
            {
                Changes = changes,
                Layer = TypedLayer.OfProcess with { Outbox = Outbox, Approval = _approval },
                StateDirectory = () => _directories.CreateStateDirectory(partition),
                HeartbeatCoalescer = RaftExtension.Get(_system).GetHeartbeatCoalescer(_settings),
                Remoting = Remoting.Of(_system),
                Elections = RaftExtension.Get(_system).Process.Elections,
                LogCache = RaftExtension.Get(_system).Process.LogCache,
                ArePeersAuthenticated = _arePeersAuthenticated,
                HasGauges = true,
                RunHandlers = HandlerThread.TryRun,
                HasThreads = true,
                Files = _directories.FilesOf(partition),
                RestoreResources = RestoreResources.In(_directories.DirectoryOf(partition)),
                MeasureDisk = _directories.Disk.Read,
                EarlySnapshots = RaftExtension.Get(_system).Process.EarlySnapshots,
            };
            if (_supervisors.TryGetValue(partition, out var supervisor))
            {
                supervisor.Actor.Tell(new RestartNode(environment));
            }
            else
            {
                var actor = _system.ActorOf(RaftSupervisor.Props(environment), ServerPath.NameOf(storage.Group));
                supervisor = (actor, environment.Metrics);
                _supervisors[partition] = supervisor;
            }

            RaftExtension.Get(_system).DynamicServers[storage.Group] = new StartedServer(
                _system, environment.Settings, supervisor.Actor, () => Volatile.Read(ref stateMachineType))
            {
                PartitionOf = _settings.Group,
                Metrics = supervisor.Metrics,
            };
        }
    }

    public void Stop(int partition)
    {
        lock (_gate)
        {
            if (_running.TryGetValue(partition, out var storage))
            {
                RaftExtension.Get(_system).DynamicServers.TryRemove(storage.Group, out _);
                RaftExtension.ShutDownAsync(_supervisors[partition].Actor, _settings).GetAwaiter().GetResult();
                SharedStorage.Of(_system).RemoveAsync(storage).GetAwaiter().GetResult();
                storage.Dispose();
                _running.Remove(partition);
            }
        }
    }

    public FoundReplicas? FindOrphans(PartitionMap map) => _directories.FindOrphans(map);

    public void Recover(PartitionMap map, Partition partition)
    {
        lock (_gate)
        {
            if (_isShuttingDown || _recovered.Contains((partition.Id, partition.Changed)))
            {
                return;
            }

            Stop(partition.Id);
            using var replica = _directories.OpenStopped(map, partition.Id);
            var plan = IReplicaRepairs.PlanRecovery(replica.Server, replica.Read(), map, partition);
            replica.RecoverAsync(plan, TimeProvider.System).GetAwaiter().GetResult();
            _recovered.Add((partition.Id, partition.Changed));
        }
    }

    public void Discard(PartitionMap map, int partition)
    {
        lock (_gate)
        {
            Stop(partition);
            foreach (var retired in _supervisors.Keys.Where(id => map.Find(id) is null && !_running.ContainsKey(id)).ToList())
            {
                _system.Stop(_supervisors[retired].Actor);
                _supervisors.Remove(retired);
            }
        }

        _directories.Delete(map, partition);
    }

    private async Task<Akka.Done> ShutDownAsync()
    {
        // Switch to another thread: the replica manager may hold the lock while a disk hangs, and the shutdown phase has a
        // timeout.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Task[] shutdowns;
        lock (_gate)
        {
            _isShuttingDown = true;
            shutdowns = [.. _supervisors.Values.Select(supervisor => RaftExtension.ShutDownAsync(supervisor.Actor, _settings))];
        }

        await Task.WhenAll(shutdowns).ConfigureAwait(false);
        return Akka.Done.Instance;
    }

    private void Release()
    {
        lock (_gate)
        {
            foreach (var storage in _running.Values)
            {
                storage.Dispose();
            }
        }
    }

    /// <summary>
    /// Resolves peers by their addresses in the partition map, which is updated before the partitions' own configurations.
    /// Otherwise, a partition whose servers have all changed address could never commit the new addresses.
    /// </summary>
    private sealed class MapPeerResolver(LocalReplicas replicas, IPeerResolver peers) : IPeerResolver
    {
        public IActorRef Resolve(Server server) => peers.Resolve(
            replicas._map.FindServer(server.Id.Value) is { } mapped ? server with { Address = mapped.Address } : server);
    }
}
