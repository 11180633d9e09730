using Raft.Hosting.Health;
using Raft.Tables.Keys;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>A mistake in a build of the typed service.</summary>
internal enum Defect
{
    None,

    /// <summary>It declares another type for the stored permits.</summary>
    Retyped,

    /// <summary>It adds an index whose function fails for some permits.</summary>
    FailingIndex,
}

/// <summary>Deploys builds with a <see cref="Defect"/>, rolls them back, and judges which servers are ready meanwhile.</summary>
internal sealed class UnfitReleases(TypedService service)
{
    // A restart, an election, the data check, and the time for which a silent member may still be the better one.
    private static readonly TimeSpan DecisionTime = TimeSpan.FromSeconds(20);
    private static readonly byte[] HistoryKey = SchemaRows.HistoryKey(RowKeys.TablePrefix(Permits.Table));

    private readonly HashSet<ServerId> _servers = [];
    private Defect _defect;
    private int _deploys;
    private int? _rewindsWhenKnown;

    // The deployment whose state had recorded the permits' type when the deploy began; null if none had.
    private Deployment? _recordedIn;

    /// <summary>
    /// Whether all servers with the defect must know that permits exist. Otherwise they may rightly take the table for empty.
    /// </summary>
    public bool ArePermitsKnown => _rewindsWhenKnown == service.Rewinds.Count && service.Permits.IsAnyCommitted;

    private SimulatedCluster Cluster => service.Cluster;

    public Defect DefectOf(ServerId server)
    {
        // A new group takes its first leader's types. The retyped build would be the right one there, and the rollback unfit.
        var couldBeFirst = _defect == Defect.Retyped && _recordedIn != service.Deployment;
        return _servers.Contains(server) && !couldBeFirst ? _defect : Defect.None;
    }

    /// <summary>Returns the part of a server's build name that makes each such deploy a new build.</summary>
    public string BuildOf(ServerId server) => _servers.Contains(server) ? $" with defect {_deploys}" : string.Empty;

    /// <summary>Deploys a defect to some or all servers without heeding their readiness, among all other faults.</summary>
    public async Task RunAsync(StepRun run)
    {
        Begin(run.Random);
        run.Begin($"{_defect}");
        foreach (var server in Cluster.Members.ToList().Take(run.Random.Pick(1, 2, 9)))
        {
            Deploy(server);
            await run.WaitAsync();
            await service.TrySendAsync(new SetPermit(run.Pick(service.Keys)!.Name, Permit.Good));
        }

        await RollBackAsync();
    }

    /// <summary>Deploys a defect to a healthy cluster, in which each server's readiness is certain.</summary>
    public async Task CheckAsync(SeededRandom random)
    {
        service.Permits.AreRepairsPaused = true;
        await WriteAsync(Permit.Good);
        Begin(random);
        Cluster.Coverage.Count($"readiness with {_defect}");
        await (_defect == Defect.Retyped ? CheckRetypedAsync() : CheckFailingIndexAsync());
        await RollBackAsync();
        if (service.Release < TypedService.MigratingRelease - 1)
        {
            await CheckMigrationAsync(random);
        }

        service.Permits.AreRepairsPaused = false;
    }

    private static bool IsReady(RaftStatus status) => HealthRules.FindReadinessProblem(status) is null;

    private static bool HasRecordedPermits(Replica replica) =>
        !replica.HasDamagedRow && TypedService.FindMachine(replica)?.Rows.Store.Seek(HistoryKey, SeekMode.At) is not null;

    private void Begin(SeededRandom random)
    {
        // The retyped build has a migration, which only the setting of the earlier releases holds back.
        _defect = service.Release < TypedService.MigratingRelease && random.Chance(0.5) ? Defect.Retyped : Defect.FailingIndex;
        _rewindsWhenKnown = service.Permits.IsAnyCommitted ? service.Rewinds.Count : null;
        _recordedIn = service.Group.Replicas.Any(HasRecordedPermits) ? service.Deployment : null;
        _deploys++;
    }

    private async Task CheckRetypedAsync()
    {
        await Cluster.UntilAsync(() => service.Group.Leader is not null);
        var replicas = service.Group.Voters;
        Cluster.Members.ForEach(Deploy);
        foreach (var replica in replicas)
        {
            await RequireAsync("a release with other types is not refused", replica, static status => status.IsReleaseRefused);
        }

        await Task.WhenAll(service.Keys.Select(key => service.TrySendAsync(new SetPermit(key.Name, Permit.Good))));
    }

    private async Task CheckFailingIndexAsync()
    {
        var group = service.Group;
        await Cluster.UntilAsync(() => group.Voters.Count >= 3);
        var voters = group.Voters;
        Deploy(voters[0].Id);
        await RequireAsync("a release that fits the data is not ready", voters[0], IsReady);

        await WriteAsync(Permit.Unindexable);
        await RequireAsync(
            "a later bad row is not reported, or ends a server's readiness",
            voters[0],
            static status => IsReady(status) && status.ReleaseConflict is not null);

        // A starting server checks up to the index that the leader has announced at its last tick. A later row counts as new.
        await Cluster.DelayAsync(TimeSpan.FromSeconds(1));

        // The first server may have led. Its build would then count as a rollback.
        _deploys++;
        Deploy(voters[1].Id);
        await Cluster.DelayAsync(DecisionTime / 4);
        await RequireAsync(
            "a release that cannot use a row is not refused",
            voters[1],
            status => status.IsReleaseRefused
                && status.ReleaseConflict!.Contains(KeyText.FingerprintOf(service.Keys[0].Name), StringComparison.Ordinal));

        Cluster.Members.ForEach(Deploy);
        await RequireAsync("a bad row has made all servers unready", voters[1], IsReady);
        await WriteAsync(Permit.Good);
        await RequireAsync("a repair has not cleared a finding", voters[1], static status => status.ReleaseConflict is null);
    }

    /// <summary>Deploys the migration just after an old leader has written a row that it cannot convert.</summary>
    private async Task CheckMigrationAsync(SeededRandom random)
    {
        await WriteAsync(Permit.Unconvertible);
        service.Release = TypedService.MigratingRelease;
        foreach (var server in Cluster.Servers)
        {
            Cluster.Kill(server);
            service.Releases[server] = service.Release;
            Cluster.Start(server);
        }

        // The servers have announced their version, but elect a leader before they have checked that row.
        await Cluster.DelayAsync(TimeSpan.FromMilliseconds(random.Pick(50, 200)));
        foreach (var replica in service.Group.Replicas)
        {
            replica.Server.Incarnation?.BlockedUntil = (Cluster.Now + (DecisionTime / 4)).Ticks;
        }

        await Cluster.DelayAsync(DecisionTime / 2);
        await WriteAsync(Permit.Good);
    }

    private Task WriteAsync(int grade) => RequireAsync("a permit cannot be written", async () =>
    {
        var key = service.Keys[0];
        if (grade != Permit.Good && service.Group.Leader is { } leader && _servers.Contains(leader.Id))
        {
            await TypedSteps.AskAsync(leader, new TransferLeadership(default));
        }

        return await service.TrySendAsync(new SetPermit(key.Name, grade));
    });

    private Task RequireAsync(string violation, Replica replica, Func<RaftStatus, bool> holds) => RequireAsync(
        $"{violation}; {replica.Id} of {replica.Group.Name}",
        async () => await TypedSteps.AskAsync(replica, new GetStatus()) is RaftStatus status && holds(status));

    private async Task RequireAsync(string violation, Func<Task<bool>> holdsAsync)
    {
        var deadline = Cluster.Now + DecisionTime;
        while (!await holdsAsync())
        {
            if (Cluster.Now > deadline)
            {
                Cluster.Report(violation);
            }

            await Cluster.PauseAsync();
        }
    }

    private void Deploy(ServerId server)
    {
        Cluster.Kill(server);
        _servers.Add(server);
        Cluster.Start(server);
    }

    private async Task RollBackAsync()
    {
        foreach (var server in Cluster.Servers.Where(_servers.Contains))
        {
            Cluster.Kill(server);
            _servers.Remove(server);
            Cluster.Start(server);
            await Cluster.DelayAsync(TimeSpan.FromSeconds(1));
        }
    }
}
