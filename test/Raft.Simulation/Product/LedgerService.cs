using System.Text.Json;
using Raft.Actors.Node;
using Raft.Simulation.Storage;

namespace Raft.Simulation.Product;

internal enum LedgerKind
{
    InMemory,
    OnDisk,

    /// <summary>The same state machine with a snapshot encoding that the others cannot read.</summary>
    Incompatible,

    /// <summary>A <see cref="Notebook"/>.</summary>
    Unrelated,
}

/// <summary>A group with the application's own state machine, which has timers and can diverge.</summary>
internal sealed class LedgerService(SimulatedCluster cluster, string name, LedgerKind kind) : Service(cluster, name)
{
    private readonly List<RaftClient> _clients = [];

    public override bool IsDurable => kind == LedgerKind.OnDisk;

    public byte Encoding => kind == LedgerKind.Incompatible ? (byte)2 : (byte)1;

    /// <summary>Selects the replicas whose snapshot code throws.</summary>
    public Func<Replica, bool> IsUnstorable { get; set; } = static _ => false;

    /// <summary>Whether the operator has stopped choosing a source after a check without a majority.</summary>
    public bool KeepsDisputes { get; set; }

    public SenderOrder Order { get; } = new(cluster);

    public QueryBursts Bursts => field ??= new(this);

    public CommandSpikes Spikes => field ??= new(this);

    public bool HasTimer => Keys.Exists(key => Group.Leader is not { } leader || PageOn(leader, key)?.HasTimer != false);

    /// <summary>Returns whether a replica's state has a divergence that does not count as right.</summary>
    public bool HasDiverged(Replica replica) =>
        Keys.Exists(key => Find(PageOn(replica, key)?.Divergence) is { IsAccepted: false });

    private SimulatedUploads Uploads => field ??= new(Cluster.World.Seed);

    /// <summary>Creates a state machine that the model does not follow.</summary>
    public IStateMachine NewDetachedMachine() => new Ledger(this, null, Random);

    public void OnHeld(Replica? replica, long divergence)
    {
        if (Find(divergence) is { } found && found.Origin == replica?.Group)
        {
            found.Holders.Add(replica.Id);
        }
    }

    public override long[] Read(KeyHistory key, List<byte[]> blocks, BackupFile backup)
    {
        var page = PageOf(Load(blocks).Query(key.Name));
        if (Find(page.Divergence) is { IsAccepted: false } divergence)
        {
            backup.Divergences.Add(divergence);
        }

        return page.List;
    }

    public override string? FindUnfinished()
    {
        if (Group.Voters.Find(static one => one.Server.StateMachine is Ledger { OpenViews.Count: > 0 }) is { } leaking)
        {
            return $"a view of the state is never closed; {Name} {leaking}";
        }

        var diverged = Group.Voters.Find(HasDiverged);
        return diverged is null ? null : $"a diverged state is not repaired; {diverged.Group}";
    }

    public static Task AppendAsync(RaftClient client, KeyHistory key) => key.AppendAsync(async write =>
    {
        var applied = await client.ApplyAsync(FormattableString.Invariant($"{key.Name} {write}"));
        return PageOf(applied.Result).List;
    });

    /// <summary>Reads a key by the given query, and checks the result if there is one.</summary>
    public async Task ReadAsync(KeyHistory key, string query, ReadConsistency consistency, TimeSpan timeout)
    {
        var start = Cluster.Now;
        var read = Admin.ReadAsync(query, consistency, timeout: timeout);
        if (await CountAsync(read))
        {
            key.Observe(Decode((await read).Result!), start, "a read");
        }
    }

    protected override IStateMachine NewMachine(Replica? replica, ChangeFeed feed) => kind switch
    {
        LedgerKind.OnDisk => replica is null ? new DetachedLedger(this, Random) : new DurableLedger(this, replica, Random),
        LedgerKind.Unrelated => new Notebook(this, replica, Random),
        _ => new Ledger(this, replica, Random),
    };

    protected override RaftEnvironment Customize(Replica replica, RaftEnvironment environment)
    {
        if (!IsDurable)
        {
            return environment;
        }

        var resources = Uploads.Restart(replica.Disk, () => new DetachedLedger(this, Random), Cluster.Report);
        return environment with { RestoreResources = resources };
    }

    protected override void StartClients()
    {
        AddKeys();
        for (var caller = 0; caller < Callers; caller++)
        {
            // Most clients never make a call that lasts as long as the attempt timeout.
            var timeout = TimeSpan.FromSeconds(Random.Pick(0.5, 1, 1.5, 10));
            _clients.Add(Connect(ClientSettings with { Timeout = timeout }));
        }
    }

    protected override async Task<bool> CallAsync(int caller)
    {
        var key = Random.Pick<KeyHistory>([.. Keys]);
        var client = _clients[caller];
        if (Random.Chance(0.1))
        {
            await PipelineAsync(caller, key, TimeSpan.FromMilliseconds(Random.Pick(0, 5, 200)));
            return true;
        }

        if (Random.Chance(0.6))
        {
            await AppendAsync(caller, key);
            return true;
        }

        var fromLeader = Cluster.Plan.HasLeaderLeases ? ReadConsistency.Lease : ReadConsistency.Linearizable;
        var consistency = Random.Pick(fromLeader, ReadConsistency.Follower, ReadConsistency.Stale);
        var start = consistency == ReadConsistency.Stale ? TimeSpan.Zero : Cluster.Now;
        key.Observe(Decode((await client.ReadAsync(key.Name, consistency)).Result!), start, "a read");
        return false;
    }

    protected override object QueryOf(KeyHistory key) => key.Name;

    protected override long[] Decode(object result) => PageOf(result).List;

    private static LedgerPage PageOf(object? result) => JsonSerializer.Deserialize<LedgerPage>((string)result!)!;

    private Task AppendAsync(int caller, KeyHistory key, TimeSpan? timeout = null) => key.AppendAsync(async write =>
    {
        Order.OnSent(write, caller);
        var applied = await _clients[caller].ApplyAsync(FormattableString.Invariant($"{key.Name} {write}"), timeout);
        return PageOf(applied.Result).List;
    });

    /// <summary>Sends several commands without awaiting them. The client gives up on some while they are in flight.</summary>
    private async Task PipelineAsync(int caller, KeyHistory key, TimeSpan maxPause)
    {
        Cluster.Coverage.Count("pipeline");
        var calls = new List<Task>();
        for (var remaining = 2 + Random.Next(5); remaining > 0; remaining--)
        {
            var timeout = Random.Chance(0.15) ? TimeSpan.FromMilliseconds(1 + Random.Next(20)) : default(TimeSpan?);
            var call = AppendAsync(caller, key, timeout);
            calls.Add(timeout is null ? call : Cluster.TryAsync(call));
            if (maxPause > TimeSpan.Zero)
            {
                await Cluster.DelayAsync(Random.Between(TimeSpan.Zero, maxPause));
            }
        }

        await Task.WhenAll(calls);
    }

    private LedgerPage? PageOn(Replica replica, KeyHistory key) =>
        replica is { DamagedAt: null, Node: { HasState: true, Integrity.IsIsolated: false }, Server.StateMachine: not null }
        && QueryOn(replica, key) is { } result ? PageOf(result) : null;

    private Divergence? Find(long? id) => id == 0 ? null : Divergences.Find(one => one.Id == id);
}
