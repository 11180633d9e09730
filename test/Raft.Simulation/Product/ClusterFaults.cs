using Raft.Simulation.Faults;

namespace Raft.Simulation.Product;

/// <summary>The faults that a cluster must survive without losing anything. Most strike all groups of a server.</summary>
internal static class ClusterFaults
{
    private static readonly TimeSpan RepairTime = TimeSpan.FromSeconds(10);

    public static Task CrashAsync(StepRun run) => StopAsync(run, [run.PickServer()]);

    public static Task LosePowerAsync(StepRun run) => StopAsync(run, [.. run.Cluster.Servers]);

    public static async Task PauseAsync(StepRun run)
    {
        var server = run.PickServer();
        var duration = run.PickDuration();
        var isEffective = RetiredDraws.DrawIsPauseEffective(run.Random);
        run.Begin($"{server}");
        if (isEffective)
        {
            run.Cluster.ProcessesOf(server).ForEach(process => process.Pause(duration));
        }

        await run.Cluster.DelayAsync(duration);
    }

    public static async Task CutAsync(StepRun run)
    {
        var server = run.PickServer();
        run.Begin($"{server}");
        await IsolateAsync(run, run.Cluster.Services, server, share: run.Random.Pick(1, 0.5));
    }

    /// <summary>Cuts the clients off from one server, which also loses some of its links to the others.</summary>
    public static async Task CutLinksAsync(StepRun run)
    {
        var server = run.PickServer();
        var groups = run.Cluster.Services.ConvertAll(static service => service.Hosts);
        var others = run.Cluster.Servers.Remove(server).Where(_ => run.Random.Chance(0.3)).Append(SimulatedHosts.Clients);
        var links = others.SelectMany(other => new[] { (From: server, To: other), (From: other, To: server) }).ToList();
        run.Begin($"{server}");
        groups.ForEach(hosts => links.ForEach(link => hosts.Cut(link.From, link.To)));
        await run.WaitAsync();
        groups.ForEach(hosts => links.ForEach(link => hosts.HealLink(link.From, link.To)));
    }

    public static async Task NarrowLinksAsync(StepRun run)
    {
        var server = run.PickServer();
        var networks = run.Cluster.Services.ConvertAll(static service => service.Hosts.Network);
        var others = run.Cluster.Servers.Remove(server).ToList();
        var bytesPerSecond = run.Random.Pick(20_000, 200_000);
        run.Begin($"{server}");
        networks.ForEach(network => others.ForEach(other => network.Narrow(other, server, bytesPerSecond)));
        await run.WaitAsync();
        networks.ForEach(network => others.ForEach(other => network.Widen(other, server)));
    }

    /// <summary>Breaks a server's connections several times, for just long enough to lose what is in flight.</summary>
    public static async Task ResetConnectionsAsync(StepRun run)
    {
        var server = run.PickServer();
        run.Begin($"{server}");
        for (var remaining = 1 + run.Random.Next(5); remaining > 0 && !run.Cluster.IsHealed; remaining--)
        {
            await IsolateAsync(run, run.Cluster.Services, server, share: 1, TimeSpan.FromMilliseconds(run.Random.Pick(5, 50)));
            await run.Cluster.DelayAsync(run.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(1)));
        }
    }

    /// <summary>Blocks a server's state machines, either once for long or many times briefly. Its nodes keep running.</summary>
    public static async Task BlockStateMachinesAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var server = run.PickServer();
        var times = run.Random.Pick(1, 20);
        run.Begin($"{server} {(times == 1 ? "is blocked" : "is slow")}");
        for (var remaining = times; remaining > 0 && !cluster.IsHealed; remaining--)
        {
            var duration = 2 * run.PickDuration() / times;
            foreach (var process in cluster.ProcessesOf(server))
            {
                process.Running?.BlockedUntil = (cluster.Now + duration).Ticks;
            }

            await cluster.DelayAsync(duration);
        }
    }

    public static async Task StepClockAsync(StepRun run)
    {
        await run.Cluster.UntilAsync(() => run.Cluster.Clocks.Recoveries == 0);
        if (run.Cluster.IsHealed)
        {
            return;
        }

        var server = run.PickServer();
        var size = TimeSpan.FromSeconds(run.Random.Pick(2, 30, 7200));
        var by = run.Random.Between(TimeSpan.Zero, 2 * size) - size;
        run.Begin(FormattableString.Invariant($"{server} by {by.TotalSeconds:F1} s"));
        run.Cluster.Clocks.Step(server, by);
    }

    /// <summary>Cuts a share of a server's links for a while. Each direction is a link of its own.</summary>
    public static async Task IsolateAsync(
        StepRun run, List<Service> services, ServerId server, double share, TimeSpan? duration = null)
    {
        var groups = services.ConvertAll(static service => service.Hosts);
        var links = run.Cluster.Servers.Remove(server)
            .SelectMany(other => new[] { (From: server, To: other), (From: other, To: server) })
            .Where(_ => run.Random.Chance(share)).ToList();
        groups.ForEach(hosts => links.ForEach(link => hosts.Cut(link.From, link.To)));
        await run.Cluster.DelayAsync(duration ?? run.PickDuration());
        groups.ForEach(hosts => links.ForEach(link => hosts.HealLink(link.From, link.To)));
    }

    public static async Task CutGroupAsync(StepRun run)
    {
        var group = run.Pick(run.Cluster.Groups)!;
        var hosts = group.Service.Hosts;
        run.Begin(group.Name);
        hosts.SetOutage(isDown: true);
        await run.WaitAsync();
        hosts.SetOutage(isDown: false);
    }

    public static async Task BreakDiskAsync(StepRun run)
    {
        var server = run.PickServer();
        var duration = run.PickDuration();
        var until = (run.Cluster.Now + duration).Ticks;
        var hangs = run.Random.Chance(0.5);
        run.Begin($"{server} {(hangs ? "hangs" : "fails")}");
        foreach (var disk in run.Cluster.Groups.Select(group => group[server].Disk))
        {
            if (hangs)
            {
                disk.Stall(until);
            }
            else
            {
                disk.FailingUntil = until;
            }
        }

        await run.Cluster.DelayAsync(duration);
    }

    public static async Task SlowDownDisksAsync(StepRun run)
    {
        run.Begin();
        var times = SlowDisks.DrawSyncTimes(run.Random, run.Cluster.Servers, SlownessRules.MaxSyncTime);
        var disks = SlownessRules.SlowDown(run.Cluster.Groups, times);
        await run.WaitAsync();
        disks.ForEach(static disk => disk.SyncTime = TimeSpan.Zero);
    }

    public static async Task FillDisksAsync(StepRun run)
    {
        // Equal disks become full together.
        var servers = run.Random.Chance(0.5) ? run.Cluster.Servers : [run.PickServer()];
        var processes = servers.SelectMany(run.Cluster.ProcessesOf).ToList();
        run.Begin(string.Join(' ', servers));
        processes.ForEach(static process => process.IsDiskFull = true);
        await run.WaitAsync();
        processes.ForEach(static process => process.IsDiskFull = false);
    }

    public static async Task LoseDiskAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var server = run.PickServer();
        var services = cluster.Services.FindAll(service => service.Group.CanLose(server));
        if (cluster.Plan.FragileServers == 1 && services.Count > 0)
        {
            run.Begin($"{server}");
            services.ForEach(service => service.ProcessOf(server).LoseDisk());
            await run.WaitAsync();
            cluster.Start(server);
        }
    }

    public static async Task DamageAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var server = run.PickServer();
        var replica = run.Pick(cluster.Groups.Where(group => group.CanLose(server) && group[server].Node is not null))?[server];
        if (cluster.Plan.FragileServers > 1 || replica is null)
        {
            return;
        }

        // An outvoted replica leaves a damaged journal to the operator.
        if (run.Random.Chance(0.3) && replica.Files.ReadMarks().Outvoted is null)
        {
            run.Begin($"journal of {replica.Group.Name}");
            var process = replica.Group.Service.ProcessOf(server);
            process.Kill();
            replica.Disk.IsJournalDamaged = true;
            process.StartProcess();
            await cluster.UntilAsync(() => !replica.Disk.IsJournalDamaged, RepairTime);
        }
        else if (replica.Group.Service.IsDurable)
        {
            run.Begin($"state of {replica.Group.Name}");
            replica.DamagedAt ??= cluster.Now;
            await cluster.UntilAsync(() => replica.DamagedAt is null, RepairTime);
        }
        else if (replica.Disk.Snapshots.Chunks > 0)
        {
            run.Begin($"snapshot of {replica.Group.Name}");
            replica.Disk.Snapshots.Damage(run.Random.Fraction(), isLost: run.Random.Chance(0.5));
            await run.WaitAsync();
        }
    }

    /// <summary>Restarts a server with a state on disk that has its data, but no bookmark.</summary>
    public static async Task LoseBookmarkAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var server = run.PickServer();
        var durable = cluster.Groups.Where(static one => one.Service.IsDurable);
        var group = run.Pick(durable.Where(one => one.CanLose(server)));
        if (cluster.Plan.FragileServers > 1 || group?[server] is not { IsIntact: true } replica)
        {
            return;
        }

        run.Begin($"{server} in {group.Name}");
        var process = group.Service.ProcessOf(server);
        process.Kill();
        replica.Disk.State.LoseBookmark();
        replica.DamagedAt = cluster.Now;
        replica.LacksBookmark = true;
        process.StartProcess();
        await cluster.UntilAsync(() => replica.DamagedAt is null, RepairTime);
    }

    /// <summary>Makes the snapshot callbacks of a server throw for a while, often after it has fallen behind.</summary>
    public static async Task FailCallbacksAsync(StepRun run)
    {
        var server = run.PickServer();
        var replicas = run.Cluster.Services.OfType<LedgerService>().Select(service => service.Group[server]).ToList();
        if (replicas.Count == 0)
        {
            return;
        }

        run.Begin($"{server}");
        replicas.ForEach(static replica => replica.HasFailingCallbacks = true);
        await IsolateAsync(run, run.Cluster.Services, server, share: run.Random.Pick(0, 1));
        await run.WaitAsync();
        replicas.ForEach(static replica => replica.HasFailingCallbacks = false);
    }

    public static async Task DivergeAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var server = cluster.Servers[run.Random.Next(cluster.Plan.FragileServers)];
        var replicas = cluster.Services.OfType<LedgerService>().Select(service => service.Group[server])
            .Where(static replica => replica.Node is not null).ToList();
        if (replicas.Count == 0)
        {
            return;
        }

        run.Begin($"{server}");
        foreach (var replica in replicas)
        {
            Diverge(replica);

            // Copies are mostly taken from the leader.
            if (run.Random.Chance(0.5) && replica.Group.Leader is { } leader)
            {
                replica.Group.Service.Hosts.Network
                    .Tell(leader.Server.Incarnation!, new TransferLeadership(server), ActorRefs.Nobody);
            }
        }

        if (cluster.Plan.StagesRaces && replicas is [var only])
        {
            await StagedRaces.LoseExporterAsync(run, only);
        }

        await run.WaitAsync();
        replicas.ForEach(static replica => replica.Divergence = null);
    }

    public static void Diverge(Replica replica)
    {
        replica.Divergence = new Divergence(replica.Cluster.NextNumber(), replica.Group);
        replica.Group.Service.Divergences.Add(replica.Divergence);
    }

    private static async Task StopAsync(StepRun run, List<ServerId> servers)
    {
        run.Begin(string.Join(' ', servers));
        servers.ForEach(run.Cluster.Kill);
        await run.WaitAsync();
        servers.ForEach(run.Cluster.Start);
    }
}
