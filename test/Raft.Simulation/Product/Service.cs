using Raft.Actors.Node;
using Raft.Backups;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>One of the application's groups: its servers, its real clients and its model.</summary>
internal abstract class Service(SimulatedCluster cluster, string name)
{
    /// <summary>The number of the application's processes that call the service.</summary>
    protected const int Callers = 2;

    private readonly TimeSpan[] _succeededAt = new TimeSpan[Callers];
    private readonly List<RaftClient> _running = [];
    private bool _isRecovering;

    public SimulatedCluster Cluster => cluster;

    public string Name => name;

    public virtual bool IsDurable => false;

    public SimulatedHosts Hosts { get; private set; } = null!;

    /// <summary>The group, which each <see cref="Deploy"/> replaces.</summary>
    public ReplicaGroup Group { get; private set; } = null!;

    public Deployment Deployment { get; private set; } = null!;

    /// <summary>Whether the servers run without <c>raft.auto-init</c>. Those of the first deployment have it.</summary>
    public bool NeedsInit { get; private set; }

    /// <summary>Another group in the servers' storage; null once they have lost their whole disks.</summary>
    public Neighbour? Neighbour { get; private set; } = new();

    /// <summary>The identity that the last <see cref="VerifyLeader"/> named. Only a check of the clients sends that.</summary>
    public GroupIdentity VerifiedGroup { get; set; }

    /// <summary>The member that the operator wants as a nonvoter for now; none if all are to vote.</summary>
    public ServerId Demoted { get; set; }

    /// <summary>The running member that the operator is removing for a while; none otherwise.</summary>
    public ServerId Removed { get; set; }

    /// <summary>The operator's client of the group.</summary>
    public RaftClient Admin { get; private set; } = null!;

    /// <summary>The way to back the service up.</summary>
    public GroupBackup Backup => new(System, name, () => Admin);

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
        get => _isRecovering;
        set
        {
            RecoveredAt = IsRecovering ? cluster.Now : RecoveredAt;
            _isRecovering = value;
        }
    }

    /// <summary>When the last recovery ended; null if there was none.</summary>
    public TimeSpan? RecoveredAt { get; private set; }

    /// <summary>Whether the operator keeps the clients away.</summary>
    public bool IsClosed { get; set; }

    public int PendingCalls { get; private set; }

    /// <summary>When the write began that was acknowledged last.</summary>
    public TimeSpan LastWriteStart => Keys.Select(static key => key.Acknowledged.LastOrDefault().Start).DefaultIfEmpty().Max();

    protected ActorSystem System => cluster.World.System;

    protected SeededRandom Random { get; } = SeededRandom.Stream(cluster.World.Seed, name);

    protected RaftClientSettings ClientSettings =>
        new() { Group = name, Contacts = [.. Hosts.Processes.Select(static process => process.Address)] };

    public SimulatedProcess ProcessOf(ServerId server) => Hosts.Processes.Find(process => process.Id == server)!;

    public void Start()
    {
        var isArchived = cluster.Plan.IsArchived && cluster.Services.Contains(this);
        Archiving = isArchived ? new LogArchiving(this, feed => NewMachine(null, feed)) : null;
        Deploy();

        // The HTTP gateway gives each attempt the whole timeout.
        var settings = ClientSettings with { AttemptTimeout = TimeSpan.FromSeconds(Random.Pick(2, 2, 10)) };
        Admin = Track(RaftClient.Start(System, settings));
        StartClients();
        Archiving?.StartChecks();
        foreach (var caller in Enumerable.Range(0, Callers))
        {
            cluster.Spawn(() => CallRepeatedlyAsync(caller));
        }
    }

    /// <summary>
    /// Replaces the servers with empty ones, and restarts the clients, which would stay with the lost cluster. The servers lose
    /// their whole disks, or only this group's folder.
    /// </summary>
    public void Redeploy()
    {
        // A server that has never seen the group commit cannot remember it.
        var isKnown = Group.Leader is { Node.CommitIndex: > 0 } leader && cluster.Servers.Take(3).Contains(leader.Id);
        Neighbour = isKnown && SeededRandom.Stream(cluster.World.Seed, "lost folder").Chance(0.6) ? Neighbour : null;
        cluster.Coverage.Add(Neighbour is null ? "all disks lost" : "all folders lost");
        Hosts.Processes.ForEach(static process => process.Kill());
        NeedsInit = SeededRandom.Stream(cluster.World.Seed, "init").Chance(0.7);
        Deploy();
        cluster.Spawn(async () =>
        {
            // A status of the lost cluster may still be on its way to a client.
            await cluster.UntilAsync(() => Group.Leader is not null);
            _running.ForEach(static client => client.Actor.Tell(new ForgetCluster()));
        });
    }

    /// <summary>Starts a client that is never restarted.</summary>
    public RaftClient StartFrontEnd() => RaftClient.Start(System, ClientSettings, $"{name}-client-{cluster.NextNumber()}");

    /// <summary>Describes a client that has not succeeded with a call that began after a time; null if all have.</summary>
    public virtual string? FindStalled(TimeSpan since) => _succeededAt.Min() < since ? $"a client of {name} is stalled" : null;

    /// <summary>Describes what the clients still wait for after the last write; null if nothing.</summary>
    public virtual string? FindUnfinished() => null;

    /// <summary>Provokes what the workload hardly reaches, once the faults have ended and the clients have stopped.</summary>
    public virtual Task CheckRareCallsAsync() => Task.CompletedTask;

    /// <summary>Makes a call unless the operator keeps the clients away, and returns whether it succeeded.</summary>
    public async Task<bool> TryCallAsync(Func<Task> call) => !IsClosed && await CountAsync(call());

    /// <summary>Reads a key from a replica's state machine.</summary>
    public virtual long[] Peek(Replica replica, KeyHistory key) =>
        QueryOn(replica, key) is { } result ? Decode(result) : [];

    /// <summary>Reads a key from the blocks of its part in a backup.</summary>
    public virtual long[] Read(KeyHistory key, List<byte[]> blocks, BackupFile backup) =>
        Decode(Load(blocks).Query(QueryOf(key))!);

    protected IStateMachine Load(List<byte[]> blocks)
    {
        var machine = NewMachine(null, new ChangeFeed(1 << 20));
        using var restore = machine.BeginRestore();
        foreach (var block in blocks)
        {
            restore.Add(block);
        }

        restore.Complete();
        return machine;
    }

    protected object? QueryOn(Replica replica, KeyHistory key) => replica.Server.StateMachine!.Query(QueryOf(key));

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

    protected void AddKeys() =>
        Keys.AddRange(Enumerable.Range(0, 2).Select(key => new KeyHistory(cluster, $"k{key}-{Random.Next(1000)}", Rewinds)));

    protected RaftClient Connect(RaftClientSettings settings) =>
        Track(RaftClient.Start(System, settings, $"{name}-client-{cluster.NextNumber()}"));

    /// <summary>Adds a client to those that <see cref="Redeploy"/> restarts.</summary>
    protected RaftClient Track(RaftClient client)
    {
        _running.Add(client);
        return client;
    }

    /// <summary>Creates the state machine of a replica. The replica is null for a backup.</summary>
    protected abstract IStateMachine NewMachine(Replica? replica, ChangeFeed feed);

    protected abstract void StartClients();

    /// <summary>Adjusts the environment of a replica, each time that it starts.</summary>
    protected virtual RaftEnvironment Customize(Replica replica, RaftEnvironment environment) => environment;

    /// <summary>Called just before a replica receives a request.</summary>
    protected virtual void OnRequest(Incarnation receiver, IRaftRequest request)
    {
    }

    /// <summary>Runs one step of the workload, and returns whether it was a successful write.</summary>
    protected abstract Task<bool> CallAsync(int caller);

    protected abstract object QueryOf(KeyHistory key);

    protected abstract long[] Decode(object result);

    private void Deploy()
    {
        Archiving?.OnDeploying();
        Deployment = new Deployment(this);
        _isRecovering = false;
        Hosts = new SimulatedHosts(cluster.World, cluster.Plan.Group, name, prefix: $"{name}{cluster.NextNumber()}-")
        {
            Configure = Configure,
            Started = OnStarted,
            NodeStepped = server => Group.OnStepped(server),
        };
        Group = new ReplicaGroup(this, Hosts);
        if (cluster.Plan.IsUpgraded)
        {
            var replicas = Group.Replicas;
            Hosts.Network.Translate = (incarnation, message) =>
                replicas.FirstOrDefault(replica => replica.Server.Incarnation == incarnation) is { } replica
                    ? cluster.Library.Translate(replica.Id, message)
                    : message;
        }

        Hosts.Processes.ForEach(process => process.StepClock(cluster.Clocks.OffsetOf(process.Id)));
        Hosts.Processes.ForEach(static process => process.StartProcess());
        if (cluster.IsHealed)
        {
            Hosts.Heal();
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

    private RaftEnvironment Configure(SimulatedServer server, RaftEnvironment environment)
    {
        var replica = Group[server.Id];
        server.SupportedVersion = cluster.Releases.GetValueOrDefault(server.Id);
        replica.IsolatedSince = null;
        replica.HasKnownLeader = false;
        replica.HasUnreadCopyMark = replica.Files.ReadMarks().IsCopy;
        Hosts.Network.OnRequest = (receiver, request) =>
        {
            OnRequest(receiver, request);
            VerifiedGroup = request is VerifyLeader verify ? verify.Group : VerifiedGroup;
            return Backups.OnRequest(replica.Group, receiver, request);
        };
        Hosts.Network.OnSend = (sender, message, _) =>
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
                AutoInit = !NeedsInit,
                ApplyOnFollower = cluster.Plan.ApplyOnFollower,
                Reads = environment.Settings.Reads with { Lease = cluster.Plan.HasLeaderLeases },
                Journal = environment.Settings.Journal with { CacheBytes = cluster.Plan.LogCacheBytes },
                Watch = environment.Settings.Watch with { MaxBytes = cluster.Plan.WatchBytes },
            },
            Files = replica.Files,
            StateDirectory = static () => "simulated",
            FixedBuild = $"release {server.SupportedVersion}{(replica.Rewrite is null ? null : " changed")}",
            ArePeersAuthenticated = true,
            SupportedLevel = cluster.Library.LevelOf(server.Id),
        };
        environment = Deployment.Connect(server, Archiving?.Connect(server, environment) ?? environment);
        environment = Customize(replica, environment);
        var feed = new ChangeFeed(environment.Settings.Watch.MaxBytes);
        return environment with { StateMachine = () => NewMachine(replica, feed), Changes = feed };
    }

    private void OnStarted(SimulatedServer server)
    {
        Deployment.StartDiscovery(server);
        Archiving?.StartArchiver(server);
    }
}
