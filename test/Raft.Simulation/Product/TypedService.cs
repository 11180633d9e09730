using Raft.Actors.Node;
using Raft.Actors.Protocol.Payloads;
using Raft.Tables;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.TestKit.Transactions;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>A typed state machine with tables, timers, a watch and an outbox, in several releases.</summary>
/// <remarks>Its command handlers are random. Some throw, but none hangs.</remarks>
internal sealed class TypedService(SimulatedCluster cluster, string name) : Service(cluster, name)
{
    public const string FolderTable = nameof(Drawer<>.Folders);

    /// <summary>The third release once more, but without the setting that holds its migration back.</summary>
    public const int MigratingRelease = 3;

    private static readonly Type[] FirstTypes =
    [
        typeof(AppendWrite), typeof(ReplyToMemo), typeof(SetPermit), typeof(GetWrites), typeof(Receipt), typeof(long[]),
        typeof(Audit), typeof(MakePayment), typeof(TakeReadings), typeof(GetSequence),
    ];

    private static readonly Type[] SecondTypes = [.. FirstTypes, typeof(AppendLabelled)];

    private readonly List<RaftClient> _clients = [];
    private readonly long _maxOutboxBytes = SeededRandom.Stream(cluster.World.Seed, "outbox").Pick(5_000, 1 << 20, 1 << 20);
    private readonly SeededRandom _pipelineRandom = SeededRandom.Stream(cluster.World.Seed, "pipeline");
    private long[] _watched = [];
    private long _lastRun;

    public SenderOrder Order { get; } = new(cluster);

    /// <summary>One stream for all servers, so no two runs of a handler do the same.</summary>
    public SeededRandom HandlerRandom { get; } = SeededRandom.Stream(cluster.World.Seed, "handlers");

    /// <summary>Decides which damage aims at an index.</summary>
    public SeededRandom DamageRandom { get; } = SeededRandom.Stream(cluster.World.Seed, "index damage");

    /// <summary>Makes the rows of some seeds so large that a backfill takes several steps.</summary>
    public string Padding { get; } = new('x', SeededRandom.Stream(cluster.World.Seed, "padding").Pick(0, 1000, 2500));

    /// <summary>The release that is deployed, or being deployed.</summary>
    public int Release { get; set; } = DrawFirstRelease(cluster);

    /// <summary>The release that each server runs after its next start.</summary>
    public Dictionary<ServerId, int> Releases { get; } =
        cluster.Servers.ToDictionary(static server => server, _ => DrawFirstRelease(cluster));

    public Couriers Couriers => field ??= new Couriers(this);

    public EffectOperator Operator => field ??= new EffectOperator(this);

    public DeliveryRules Deliveries => field ??= new DeliveryRules(this);

    public Permits Permits => field ??= new Permits(this);

    public Payments Payments => field ??= new Payments(this);

    public Readings Readings => field ??= new Readings(this);

    public TimerSchedules Schedules { get; } = new(cluster);

    public UnfitReleases Unfit => field ??= new UnfitReleases(this);

    public EffectRules Effects => field ??= new EffectRules(this);

    /// <summary>The fault that lets a handler kill its process; null while there is none.</summary>
    public Poison? Poison { get; set; }

    private LongQueries Audits => field ??= new LongQueries(this);

    private TransactionRules Transactions => field ??= new TransactionRules(this);

    /// <summary>Returns the types that the clients and the network must know.</summary>
    public static Type[] TypesFor(ClusterPlan plan) => plan.Features.Contains("typed") ? SecondTypes : [];

    public long NextRun() => ++_lastRun;

    /// <summary>Returns a replica's state machine; null until its process has created one.</summary>
    public static TypedStateMachine? FindMachine(Replica replica) => replica.Server.StateMachine as TypedStateMachine;

    public override long[] Peek(Replica replica, KeyHistory key) => [.. ReadFolder(FindMachine(replica), key).Writes];

    public override long[] Read(KeyHistory key, List<byte[]> blocks, BackupFile backup) =>
        [.. ReadFolder((TypedStateMachine)Load(blocks), key).Writes];

    /// <summary>Sends a new write, and judges its result or failure.</summary>
    public Task AppendAsync(KeyHistory key, Func<long, Task<Receipt>> send) => key.AppendAsync(async write =>
    {
        var start = Cluster.Now;
        try
        {
            var receipt = await send(write);
            Transactions.OnAcknowledged(write, receipt, start);
            return receipt.Writes;
        }
        catch (RaftRequestException exception) when (exception.Failure is CommandFailed { Outcome: RaftOutcome.NotDone } failure)
        {
            Transactions.OnAcknowledged(failure);
            key.Conflict(write);
            throw;
        }
    });

    public Task AppendAsync(int caller, KeyHistory key) => AppendAsync(key, write =>
    {
        Order.OnSent(write, caller);
        var client = _clients[caller];
        return Release == 0 || Random.Chance(0.7)
            ? client.ApplyAsync(new AppendWrite(key.Name, write))
            : client.ApplyAsync(new AppendLabelled(key.Name, write, $"label {write}"), TimeSpan.FromSeconds(2));
    });

    /// <summary>Sends a command on behalf of an outbox handler, which may use twice the outbox's limit.</summary>
    public async Task ReplyAsync(KeyHistory key, long write)
    {
        if (IsClosed)
        {
            return;
        }

        var call = _clients[0].ApplyAsync(new ReplyToMemo(key.Name, write), TimeSpan.FromSeconds(2));
        await CountAsync(call);
        if (call.Exception?.InnerException is RaftRequestException { Failure: OutboxFull full }
            && full.Bytes < 2 * _maxOutboxBytes)
        {
            Cluster.Report($"a full outbox refused its own handler's command; {full.Bytes} bytes");
        }
    }

    public Task<bool> TrySendAsync(SetPermit command) =>
        Cluster.TryAsync(_clients[0].ApplyAsync(command, TimeSpan.FromSeconds(2)));

    public override string? FindUnfinished()
    {
        var leader = Group.Leader!;
        if (FindMachine(leader) is not { Rows.Outbox.Count: 0 } machine)
        {
            return $"an outbox is not delivered; {Name}";
        }

        foreach (var key in Keys)
        {
            if (Peek(leader, key).FirstOrDefault(write => !Deliveries.IsSettled(write)) is not 0 and var missing)
            {
                return $"a message was lost; write {missing} of {key.Name}";
            }

            if (ReadFolder(machine, key).Timers.Exists(timer => Effects.IsAwaited(timer, leader, machine.Rows)))
            {
                return $"a timer has not fired; {key.Name}";
            }
        }

        if (machine.Rows.Sizes.HasTableRows && machine.Rows.Check is { Stamp.IsVerified: false } or { Bytes: > 0 })
        {
            var check = machine.Rows.Check;
            return $"a data check has not ended; {Name}: {check.Findings.Example} (verified: {check.Stamp?.IsVerified}, "
                + $"complete: {check.IsComplete}, corrections: {check.HasCorrections}, {check.Bytes} bytes, "
                + $"skipped rows: {check.Stamp?.HasSkippedRows}, own stamp: {check.Stamp?.Build == check.Build})";
        }

        if (machine.Schema.Tables.Find(table => !IsBackfilled(machine.Rows.Store, table)) is { } unfinished)
        {
            return $"a backfill has not ended; {unfinished.Name} of {Name}";
        }

        if (TableAudit.FindMismatch(machine, Name) is { } mismatch)
        {
            return $"{mismatch.Rule}; {mismatch.Differences[0]}";
        }

        return ReadFolder(machine, Keys[0]).Writes.SequenceEqual(_watched)
            ? Payments.FindUnfinished(machine) ?? Readings.FindUnfinished(machine)
            : $"a watch is stalled or has missed a change; {Keys[0].Name} after {_watched.Length} writes";
    }

    protected override IStateMachine NewMachine(Replica? replica, ChangeFeed feed)
    {
        var defect = replica is null ? Defect.None : Unfit.DefectOf(replica.Id);
        TypedStateMachine machine = (replica is null ? Release : Releases[replica.Id]) switch
        {
            0 => new FirstRelease.Desk(this, defect),
            1 => new SecondRelease.Desk(this, defect),
            _ => new ThirdRelease.Desk(this, defect),
        };
        machine.Observer = replica is null ? null : Transactions.CreateObserver(replica, feed);
        return machine;
    }

    protected override RaftEnvironment Customize(Replica replica, RaftEnvironment environment) => environment with
    {
        Codec = TypedPayloads.CodecOf(Releases[replica.Id] == 0 ? FirstTypes : SecondTypes),
        FixedBuild = $"{environment.FixedBuild}.{Releases[replica.Id]}{Unfit.BuildOf(replica.Id)}",
        Layer = TypedLayer.Of(environment) with
        {
            Outbox = Couriers.CreateTarget(replica),
            Queries = Audits.CreateWorkers(replica),
        },
        Settings = environment.Settings with
        {
            StateMachineMaxVersion = Releases[replica.Id] < MigratingRelease ? 0 : null,
            Transactions = environment.Settings.Transactions with
            {
                MaxBytes = 32 * 1024,
                IdempotencyRetention = Payments.Retention,
            },
            Timers = environment.Settings.Timers with { MaxAttempts = EffectRules.MaxTimerAttempts },
            Outbox = environment.Settings.Outbox with
            {
                MaxBytes = _maxOutboxBytes,
                MaxConcurrency = Random.Pick(1, 16),
                Timeout = TimeSpan.FromSeconds(2),
                MaxBackoff = TimeSpan.FromSeconds(2),
            },
        },
    };

    protected override void StartClients()
    {
        AddKeys();
        _clients.AddRange(Enumerable.Range(0, Callers).Select(_ => Connect(ClientSettings)));
        Cluster.Spawn(Operator.RunAsync);
        Cluster.Spawn(() => Audits.RunAsync(_clients[0]));
        Cluster.Spawn(Permits.RunAsync);
        Cluster.Spawn(Permits.WatchMigrationAsync);
        Cluster.Spawn(() => RepeatAsync(() => WatchAsync(Keys[0])));
        Cluster.Spawn(() => RepeatAsync(() => Payments.FollowAsync(_clients[1])));
        Cluster.Spawn(() => Payments.RunAsync(_clients[0], _clients[1]));
        if (Cluster.Plan.HasWideWorkload)
        {
            Cluster.Spawn(() => Readings.RunAsync(_clients[0]));
            Cluster.Spawn(() => RepeatAsync(() => Readings.WatchAsync(_clients[1])));
        }

        async Task RepeatAsync(Func<Task> watch)
        {
            while (!await Cluster.TryAsync(watch()))
            {
                await Cluster.PauseAsync();
            }
        }
    }

    // A restore's last entry and the start of a transfer are short, so the callers would rarely have commands in flight then.
    protected override void OnRequest(Incarnation receiver, IRaftRequest request)
    {
        if (Cluster.Plan.IsPipelined && !Cluster.IsHealed && request is CompleteRestore or TransferLeadership
            && Group.Leader is { } leader && leader.Server.Incarnation == receiver)
        {
            TypedSteps.Pipeline(this, leader, _pipelineRandom);
        }
    }

    protected override async Task<bool> CallAsync(int caller)
    {
        var key = Random.Pick<KeyHistory>([.. Keys]);
        if (Random.Chance(0.3))
        {
            var start = Cluster.Now;
            key.Observe(await _clients[caller].ReadAsync(new GetWrites(key.Name)), start, "a read");
            return false;
        }

        await Task.WhenAll(Enumerable.Range(0, Random.Pick(1, 1, 1, 4)).Select(_ => AppendAsync(caller, key)));
        return true;
    }

    protected override object QueryOf(KeyHistory key) => new GetWrites(key.Name);

    protected override long[] Decode(object result) => (long[])result;

    private static int DrawFirstRelease(SimulatedCluster cluster) =>
        SeededRandom.Stream(cluster.World.Seed, "first release").Pick(0, 0, 1, 2);

    // A query would wait while an epoch is due.
    private static Folder ReadFolder(TypedStateMachine? machine, KeyHistory key) =>
        machine?.Schema.Tables.Find(static table => table.Name == FolderTable) is { } folders
        && machine.Rows.Store.Seek(folders.Keys.Encode(key.Name, folders.Prefix), SeekMode.At) is { } row
            ? TransactionRules.ReadFolder(row.Value)
            : new Folder();

    private bool IsBackfilled(IRowReader rows, TableDefinition table)
    {
        var version = Release == MigratingRelease ? table.Rows.LatestVersion : 0;
        return KeyRange.All.Read(rows, table.Prefix)
            .Select(static row => RowValue.Decode(row.Value))
            .All(row => row.Version == version && (table.Name == Payments.Table || row.IndexKeys.Length == table.Indexes.Count));
    }

    /// <summary>Reads a key, and follows its changes until the watch reports that it cannot continue.</summary>
    private async Task WatchAsync(KeyHistory key)
    {
        var client = _clients[0];
        (_watched, var revision) = await client.ReadWithRevisionAsync(new GetWrites(key.Name));
        while (true)
        {
            await foreach (var change in client.WatchAsync<string, AnyFolder>(FolderTable, revision))
            {
                // Timers change a folder too.
                if (change.Key != key.Name || change.Value?.Writes.SequenceEqual(_watched) == true)
                {
                    continue;
                }

                if (change.Value?.Writes is not [.. var before, _] || !before.SequenceEqual(_watched))
                {
                    Cluster.Report($"a watch skipped a change; {key.Name} from revision {revision} to {change.Revision}");
                    return;
                }

                revision = change.ResumeAfter;
                _watched = [.. change.Value.Writes];
                if (!Cluster.IsHealed && Random.Chance(0.15))
                {
                    break;
                }
            }

            // The watcher is down for a while, and resumes from the revision that it has stored.
            await Cluster.DelayAsync(Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(20)));
        }
    }
}
