using Raft.Actors.Node;
using Raft.Actors.Protocol.Serialization;
using Raft.Backups;
using Raft.Partitions;
using Raft.Partitions.Hosting;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.TestKit.Partitioned;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>One of the application's groups, partitioned or not: its servers, its real clients and its model.</summary>
internal abstract class Service(SimulatedCluster cluster, string name, int partitions)
{
    /// <summary>The number of the application's processes that call the service.</summary>
    protected const int Callers = 2;

    private readonly Dictionary<int, ReplicaGroup> _groups = [];
    private readonly TimeSpan[] _succeededAt = new TimeSpan[Callers];
    private DecideMove? _lastDecision;

    public SimulatedCluster Cluster => cluster;

    public string Name => name;

    public bool IsPartitioned => partitions > 0;

    public virtual bool IsDurable => false;

    public PartitionedState State { get; private set; } = null!;

    public PartitionRules Rules { get; private set; } = null!;

    public Deployment Deployment { get; private set; } = null!;

    /// <summary>The member that the operator wants as a nonvoter for now; none if all are to vote.</summary>
    public ServerId Demoted { get; set; }

    /// <summary>The running member that the operator is removing for a while; none otherwise.</summary>
    public ServerId Removed { get; set; }

    /// <summary>The operator's client of the group, or of its map.</summary>
    public RaftClient Admin { get; private set; } = null!;

    public PartitionClient? Partitions { get; private set; }

    /// <summary>The way to back the service up; null if it has none.</summary>
    public virtual GroupBackup? Backup => Partitions is { } client
        ? new PartitionedBackup(System, name, () => client)
        : new UnpartitionedBackup(System, name, () => Admin);

    public BackupRules Backups => field ??= new BackupRules(this);

    /// <summary>The service's log archive; null if it has none.</summary>
    public LogArchiving? Archiving { get; private set; }

    public List<KeyHistory> Keys { get; } = [];

    public List<Rewind> Rewinds { get; } = [];

    public List<Divergence> Divergences { get; } = [];

    /// <summary>Whether the operator is restoring or recovering the service. These actions exclude each other.</summary>
    public bool IsRewinding { get; set; }

    /// <summary>Whether a majority's data is lost, and the operator has not repaired that yet.</summary>
    public bool IsRecovering
    {
        get => Rules.IsSuspended;
        set
        {
            RecoveredAt = IsRecovering ? cluster.Now : RecoveredAt;
            Rules.IsSuspended = value;
        }
    }

    /// <summary>When the last recovery ended; null if there was none.</summary>
    public TimeSpan? RecoveredAt { get; private set; }

    /// <summary>Whether the operator keeps the clients away.</summary>
    public bool IsClosed { get; set; }

    public int PendingCalls { get; private set; }

    /// <summary>The only Raft group, or the map's.</summary>
    public ReplicaGroup Root => GroupOf(Partition.MapId);

    public List<ReplicaGroup> Groups => [Root, .. State.Map.Partitions.Select(partition => GroupOf(partition.Id))];

    /// <summary>The groups that hold the application's data.</summary>
    public List<ReplicaGroup> DataGroups => IsPartitioned ? [.. State.Map.Owners.Distinct().Select(GroupOf)] : [Root];

    protected ActorSystem System => cluster.World.System;

    protected SeededRandom Random { get; } = SeededRandom.Stream(cluster.World.Seed, name);

    protected RaftClientSettings ClientSettings =>
        new() { Group = name, Contacts = [.. State.Processes.Select(static process => process.Address)] };

    public static int SlotOf(KeyHistory key) => Slots.Of(key.Name);

    public ReplicaGroup GroupOf(KeyHistory key) => IsPartitioned ? GroupOf(State.Map.Owners[SlotOf(key)]) : Root;

    public ReplicaGroup GroupOf(int partition) =>
        _groups.TryGetValue(partition, out var group) ? group : _groups[partition] = new ReplicaGroup(this, State, partition);

    public SimulatedProcess ProcessOf(ServerId server) => State.Processes.Find(process => process.Id == server)!;

    /// <summary>Forgets the terms of a group that is bootstrapped again.</summary>
    public void ForgetGroup(int partition) => _groups.Remove(partition);

    public void Start()
    {
        var isArchived = cluster.Plan.IsArchived && !IsPartitioned && cluster.Services.Contains(this);
        Archiving = isArchived ? new LogArchiving(this, feed => NewMachine(null, feed)) : null;
        Deploy();

        // The HTTP gateway gives each attempt the whole timeout.
        var settings = ClientSettings with { AttemptTimeout = TimeSpan.FromSeconds(Random.Pick(2, 2, 10)) };
        Partitions = IsPartitioned ? PartitionClient.Start(System, settings) : null;
        Admin = Partitions?.MapGroup ?? RaftClient.Start(System, settings);
        StartClients();
        Archiving?.StartChecks();
        foreach (var caller in Enumerable.Range(0, Callers))
        {
            cluster.Spawn(() => CallRepeatedlyAsync(caller));
        }
    }

    /// <summary>Starts the servers with empty disks, in place of any earlier ones.</summary>
    public void Deploy()
    {
        State?.Processes.ForEach(static process => process.Kill());
        _groups.Clear();
        Archiving?.OnDeploying();
        Deployment = new Deployment(this);
        Rules = new PartitionRules(cluster.World) { Violations = cluster.Violations, Counts = cluster.Coverage.Counts };
        Rules.OnMoveChanged = OnMoveChanged;
        Rules.OnMoveChanged += RepeatEarlierDecision;
        var mapKind = IsDurable ? GroupKind.FixedMap : GroupKind.Map;
        var plan = cluster.Plan.Group with
        {
            Name = name,
            Prefix = $"{name}{cluster.NextNumber()}-",
            Partitions = partitions,
            Kind = IsPartitioned ? mapKind : GroupKind.Ordinary,
            StartsProcesses = false,
            Configure = Configure,
            Started = OnStarted,
        };
        State = new PartitionedState(cluster.World, plan, _ => NewMachine(null, new ChangeFeed(1 << 20)))
        {
            NodeStepped = OnStepped,
        };
        State.Processes.ForEach(process => process.StepClock(cluster.Clocks.OffsetOf(process.Id)));
        State.Processes.ForEach(static process => process.StartProcess());
        if (cluster.IsHealed)
        {
            State.Heal();
        }
    }

    /// <summary>Describes a client that has not succeeded with a call that began after a time; null if all have.</summary>
    public virtual string? FindStalled(TimeSpan since) => _succeededAt.Min() < since ? $"a client of {name} is stalled" : null;

    /// <summary>Describes what the clients still wait for after the last write; null if nothing.</summary>
    public virtual string? FindUnfinished() => null;

    /// <summary>Reads a key from a replica's state machine. The list is empty if the replica does not serve the key.</summary>
    public virtual long[] Peek(Replica replica, KeyHistory key) =>
        QueryOn(replica, key) is { } result ? Decode(result) : [];

    /// <summary>Reads a key from the blocks of its part in an archive.</summary>
    public virtual long[] Read(KeyHistory key, List<byte[]> blocks, Archive archive) =>
        Decode(Load(blocks).Query(QueryOf(key))!);

    protected static ReadOnlyMemory<byte> BytesOf(object? result) => SlotEnvelope.BytesOf(result)!.Value;

    protected IStateMachine Load(List<byte[]> blocks)
    {
        var machine = NewMachine(null, new ChangeFeed(1 << 20));
        using var restore = machine.BeginRestore();

        // A slot's image has a head, and a marker before each block.
        foreach (var block in blocks.Where((_, position) => !IsPartitioned || (position > 0 && position % 2 == 0)))
        {
            restore.Add(block);
        }

        restore.Complete();
        return machine;
    }

    protected object? QueryOn(Replica replica, KeyHistory key, object? query = null)
    {
        query ??= QueryOf(key);
        var machine = replica.Server.StateMachine!;
        if (!IsPartitioned)
        {
            return machine.Query(query);
        }

        var result = machine.Query(SlotEnvelope.WrapQuery(SlotOf(key), RaftSerialization.CodecOf(System).Encode(query)));
        return SlotEnvelope.IsRefusal(result) ? null : SlotEnvelope.ResultOf(result);
    }

    /// <summary>Waits for a call of the workload, and returns whether it succeeded.</summary>
    protected async Task<bool> CountAsync(Task call)
    {
        PendingCalls++;
        var isDone = await cluster.TryAsync(call);
        PendingCalls--;
        cluster.Coverage.Calls++;
        cluster.Coverage.CallsDone += isDone ? 1 : 0;
        return isDone;
    }

    protected void AddKeys()
    {
        var count = IsPartitioned ? 5 : 2;
        Keys.AddRange(Enumerable.Range(0, count)
            .Select(key => new KeyHistory(cluster, $"k{key}-{Random.Next(1000)}", Rewinds)));
    }

    /// <summary>Starts a client, and returns its router from keys to groups.</summary>
    protected Func<string, RaftClient> Connect(RaftClientSettings settings)
    {
        var actor = $"{name}-client-{cluster.NextNumber()}";
        if (IsPartitioned)
        {
            return PartitionClient.Start(System, settings, actor).For;
        }

        var client = RaftClient.Start(System, settings, actor);
        return _ => client;
    }

    /// <summary>Creates the state machine of a replica or of one of its slots. The replica is null for an archive.</summary>
    protected abstract IStateMachine NewMachine(Replica? replica, ChangeFeed feed);

    protected abstract void StartClients();

    /// <summary>Adjusts the environment of a replica that holds data, each time that it starts.</summary>
    protected virtual RaftEnvironment Customize(Replica replica, RaftEnvironment environment) => environment;

    protected virtual void OnMoveChanged(SlotMove move)
    {
    }

    /// <summary>Runs one step of the workload, and returns whether it was a successful write.</summary>
    protected abstract Task<bool> CallAsync(int caller);

    protected abstract object QueryOf(KeyHistory key);

    protected abstract long[] Decode(object result);

    // A deposed mover's decision may arrive during the next move. Random delays produce that only once in thousands of seeds.
    private void RepeatEarlierDecision(SlotMove move)
    {
        if (move.IsCommitted is { } commits)
        {
            _lastDecision = new DecideMove(move.Id, commits);
        }
        else if (_lastDecision?.Move < move.Id && Root.Leader is { } leader && Random.Chance(0.2))
        {
            var late = new Apply(PartitionJson.Write<MapCommand>(_lastDecision));
            State.NetworkOf(Partition.MapId).Tell(leader.Server.Incarnation!, late, ActorRefs.Nobody);
        }
    }

    private async Task CallRepeatedlyAsync(int caller)
    {
        var thinkTime = TimeSpan.FromMilliseconds(Random.Pick(200, 500, 1000));
        while (true)
        {
            await cluster.DelayAsync(Random.Between(TimeSpan.Zero, 2 * thinkTime));
            await cluster.UntilAsync(() => !IsClosed);
            var start = cluster.Now;
            var call = CallAsync(caller);
            if (await CountAsync(call) && await call)
            {
                _succeededAt[caller] = start;
            }
        }
    }

    private RaftEnvironment Configure(int partition, SimulatedServer server, RaftEnvironment environment)
    {
        var replica = GroupOf(partition)[server.Id];
        server.SupportedVersion = cluster.Releases.GetValueOrDefault(server.Id);
        replica.IsolatedSince = null;
        replica.HasKnownLeader = false;
        replica.HasUnreadCopyMark = replica.Files.ReadMarks().IsCopy;
        State.NetworkOf(partition).OnRequest = (receiver, request) => Backups.OnRequest(replica.Group, receiver, request);
        State.NetworkOf(partition).OnSend = (sender, message, _) =>
        {
            if (message is InstallSnapshot or StateChunk)
            {
                replica.Group.OnServed(replica.Group[sender.Id], "its state");
            }

            if (message is HeartbeatResponse { Report.Hash: not null } && replica.Group[sender.Id].HasUnreadCopyMark)
            {
                cluster.Report($"a copied state took part in a check as an original; {replica.Group.Name} {sender.Id}");
            }
        };
        environment = environment with
        {
            Settings = environment.Settings with
            {
                Integrity = cluster.Plan.Integrity with { CheckReplay = !replica.AcceptsReplay },
                ShutdownOnRemove = false,
                ApplyOnFollower = cluster.Plan.ApplyOnFollower,
                Reads = environment.Settings.Reads with { Lease = cluster.Plan.HasLeaderLeases },
                Journal = environment.Settings.Journal with { CacheBytes = cluster.Plan.LogCacheBytes },
                Watch = environment.Settings.Watch with { MaxBytes = cluster.Plan.WatchBytes },
            },
            Files = replica.Files,
            StateDirectory = static () => "simulated",
            FixedBuild = $"release {server.SupportedVersion}{(replica.Rewrite is null ? null : " changed")}",
            ArePeersAuthenticated = true,
        };
        if (partition == Partition.MapId)
        {
            environment = Deployment.Connect(server, Archiving?.Connect(server, environment) ?? environment);
        }

        return replica.Group.IsMap ? environment : WithMachine(replica, Customize(replica, environment));
    }

    private void OnStarted(int partition, SimulatedServer server)
    {
        if (partition == Partition.MapId)
        {
            Deployment.StartDiscovery(server);
            Archiving?.StartArchiver(server);
        }
    }

    private RaftEnvironment WithMachine(Replica replica, RaftEnvironment environment)
    {
        var codec = environment.Codec;
        var feed = new ChangeFeed(environment.Settings.Watch.MaxBytes);
        if (!IsPartitioned)
        {
            return environment with { StateMachine = () => NewMachine(replica, feed), Changes = feed };
        }

        if (IsDurable)
        {
            return environment with
            {
                StateMachine = () => new FixedPartitionMachine((IDurableStateMachine)NewMachine(replica, feed), codec),
                Changes = feed,
            };
        }

        var (machine, signals) = PartitionedServer.CreateSlottedReplica(
            own => NewMachine(replica, own), isWatched: true, environment.Settings, codec, directory: null);
        return environment with { StateMachine = machine, Changes = signals };
    }

    private void OnStepped(int partition, SimulatedServer server)
    {
        GroupOf(partition).OnStepped(server);
        ObserveOwnership(partition, server);
    }

    /// <summary>Passes the map or the slots of a replica to the rules.</summary>
    public void ObserveOwnership(int partition, SimulatedServer server)
    {
        if (server.StateMachine is MapMachine map && !IsDurable)
        {
            Rules.Observe(map.Map);
        }
        else if (server.StateMachine is PartitionMachine machine)
        {
            Rules.Observe(partition, machine);
        }
    }
}
