using Raft.Actors.Transport.Peers;
using Raft.Simulation.Faults;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Runs a schedule against a cluster, and then checks that the cluster recovers and that nothing was lost.</summary>
internal sealed class ClusterRun(SimulatedCluster cluster)
{
    // This allows for an election, an attempt timeout, a lock's time to live, and some calls that lose a race.
    private static readonly TimeSpan ProgressTime = TimeSpan.FromSeconds(40);

    // An election, and one refresh of an idle client's server list.
    private static readonly TimeSpan RefreshTime = TimeSpan.FromSeconds(10);

    // The delay that a leader change may add to a timer: the default raft.log-time-interval plus a leadership transfer.
    private static readonly TimeSpan DelayPerLeaderChange = TimeSpan.FromSeconds(3);

    private readonly SeededRandom _random = SeededRandom.Stream(cluster.World.Seed, "ending");

    private List<Service> Services => cluster.Services;

    public void Run(Schedule schedule, TimeSpan until, TimeSpan recoveryTime)
    {
        var isOver = false;
        foreach (var step in schedule.Faults.Cast<Step>().Where(step => step.At < until))
        {
            cluster.Spawn(new StepRun(cluster, step).RunAsync, step.At);
        }

        cluster.Spawn(async () =>
        {
            StartServices();
            cluster.Library.Start();
            await cluster.DelayAsync(until);
            await CheckRecoveryAsync(3 * recoveryTime);
            isOver = true;
        });
        cluster.World.RunUntil(until + (15 * recoveryTime), () => isOver || cluster.Violations.Count > 0);
        if (!isOver && cluster.Violations.Count == 0)
        {
            cluster.Report("liveness: a call never returned");
        }
    }

    private static string? FindUnhealthy(Service service)
    {
        if (!Runbook.HasWantedMembers(service))
        {
            return $"the members have not settled; {service.Name}";
        }

        var group = service.Group;
        if (group.Voters.Count < group.Leader?.Node?.Configuration.Voters.Length)
        {
            return $"a journal is not repaired; {group.Name}";
        }

        if (group.Voters.Count < 3)
        {
            return $"a group has too few replicas; {group.Name}";
        }

        return group.Voters.Find(static one => one.Node is not { HasState: true, Integrity.Problem: null }) is { } faulty
            ? $"a replica is not repaired; {group.Name} {faulty.Id}"
            : null;
    }

    private static string? FindLagging(Service service) =>
        service.Group.Voters.Exists(one => one.Node!.Value.LastApplied != service.Group.Leader!.Node!.Value.Log.LastIndex)
            ? $"a replica has not caught up; {service.Name}"
            : null;

    private void StartServices()
    {
        foreach (var name in cluster.Plan.Features)
        {
            Service service = name switch
            {
                "dictionary" => new DictionaryService(cluster, name),
                "locks" => new LockService(cluster, name),
                "entities" => new EntityService(cluster, name),
                "typed" => new TypedService(cluster, name),
                "durable" => new LedgerService(cluster, name, LedgerKind.OnDisk),
                _ => new LedgerService(cluster, name, LedgerKind.InMemory),
            };
            Services.Add(service);
            service.Start();
            cluster.Spawn(() => Runbook.ChangeMembersAsync(service));
            var verdictRules = new VerdictRules(service);
            cluster.Spawn(verdictRules.RunAsync);
            cluster.Spawn(verdictRules.CheckSurvivorsAsync);
        }
    }

    private async Task CheckRecoveryAsync(TimeSpan bound)
    {
        cluster.World.RecordEvent(cluster.World.Outside, "the schedule ends");
        cluster.IsHealed = true;
        Services.ForEach(static service => service.Hosts.Heal());
        Services.ForEach(service => cluster.Spawn(() => Runbook.RespondToAlarmsAsync(service)));
        await RequireAsync(bound, _ => cluster.Coverage.Running.FirstOrDefault() is { } step ? $"{step} has not ended" : null);
        await RequireAsync(bound, FindUnhealthy);

        // Damage that no read has touched waits for the next scrub, which may be hours away.
        while (FindDamaged() is { } damaged)
        {
            await cluster.TryAsync(RoutineActions.VerifyAsync(damaged.Group));
            await RequireAsync(bound, FindUnhealthy);
        }

        await CheckProgressAsync();
        Services.ForEach(static service => service.IsClosed = true);
        await RequireAsync(bound, static service => service.PendingCalls > 0 ? "a call never returned" : null);
        foreach (var service in Services)
        {
            await CheckReplicasAsync(service, bound);
            await service.CheckRareCallsAsync();
        }

        foreach (var archiving in Services.Select(static service => service.Archiving).OfType<LogArchiving>())
        {
            await RequireAsync(bound, _ => archiving.FindUnhealthy());
            await archiving.CheckFinallyAsync();
            await archiving.CheckDeposedLeaderAsync();
            await RequireAsync(bound, service => FindUnhealthy(service) ?? archiving.FindUnhealthy());
        }

        if (Services is [TypedService typed])
        {
            await typed.Effects.Transfers.CheckAsync();
            await CheckReplicasAsync(typed, bound);
            await typed.Deliveries.CheckTransferAsync();
        }

        await CheckLeaderStaysAsync(Services[0].Group);
        await new VerdictRules(Services[0]).CheckInputsAsync();
        if (Services.OfType<LedgerService>().FirstOrDefault() is { } queried)
        {
            await queried.Bursts.CheckAsync();
        }

        var availability = new AvailabilityRules(Services[0]);
        await availability.CheckResetAsync();
        await availability.CheckBlockedServerAsync();
        if (SeededRandom.Stream(cluster.World.Seed, "cut link").Chance(0.3))
        {
            await RequireAsync(bound, FindUnhealthy);
            await availability.CheckCutLinkAsync();
            await RequireAsync(bound, FindUnhealthy);
        }

        if (Services is [LedgerService ledger])
        {
            await CheckTimerAsync(ledger, bound);
            await CheckIdleClientAsync(ledger, bound);
        }

        if (Services is [TypedService released] && _random.Chance(0.5))
        {
            await released.Unfit.CheckAsync(_random);
            await CheckReplicasAsync(released, bound);
            await released.Effects.Races.RunAsync();
        }
        else if (_random.Chance(0.3))
        {
            await CheckWithoutOneServerAsync(bound);
        }
        else if (_random.Chance(0.5))
        {
            var slowness = new SlownessRules(Services[0]);
            await RequireAsync(bound, FindUnhealthy);
            await slowness.CheckLeaderAsync();
            await RequireAsync(bound, FindUnhealthy);
            await slowness.CheckDisksAsync(SlowDisks.DrawSyncTimes(_random, cluster.Servers, SlownessRules.MaxSyncTime));
            await (Services[0].Archiving?.CheckLossAsync() ?? Task.CompletedTask);
            if (Services[0] is LedgerService staged && FindUnhealthy(staged) is null)
            {
                await new StagedMishaps(staged).RunAsync();
            }
        }
        else
        {
            await RequireAsync(bound, FindUnhealthy);
            await Services[0].Backups.ProvokeAsync();
            await CheckLastAsync(Services[0]);
        }
    }

    // These checks leave the group impaired.
    private static async Task CheckLastAsync(Service service)
    {
        if (service is LedgerService ledger && FindUnhealthy(service) is null)
        {
            await ledger.Spikes.CheckAsync();
        }

        if (service is LedgerService staged && FindUnhealthy(service) is null && await new StagedEndings(staged).TryRunAsync())
        {
            return;
        }

        if (FindUnhealthy(service) is null)
        {
            await new LostFileRules(service).CheckAsync();
        }
    }

    private Replica? FindDamaged() =>
        cluster.Groups.SelectMany(static group => group.Voters).FirstOrDefault(static voter => voter.DamagedAt is not null);

    private Task CheckProgressAsync()
    {
        var since = cluster.Now;
        Services.ForEach(static service => service.IsClosed = false);
        return RequireAsync(ProgressTime, service => service.FindStalled(since));
    }

    private async Task CheckReplicasAsync(Service service, TimeSpan bound)
    {
        await RequireAsync(bound, _ => FindUnhealthy(service) ?? FindLagging(service) ?? service.FindUnfinished());
        foreach (var key in service.Keys)
        {
            service.Group.Voters.ForEach(replica => key.Observe(service.Peek(replica, key), cluster.Now, "a replica"));
        }
    }

    /// <summary>Checks that a healthy leader stays while one follower after another loses its connection for a moment.</summary>
    private async Task CheckLeaderStaysAsync(ReplicaGroup group)
    {
        // A replica that is retired meanwhile would send false hints to all followers at once, and they may depose a leader.
        var hints = cluster.World.Hints;
        cluster.World.Hints = null;
        await cluster.DelayAsync(TimeSpan.FromSeconds(2));
        await SendHintsInTurnAsync(group);
        cluster.World.Hints = hints;
    }

    private async Task SendHintsInTurnAsync(ReplicaGroup group)
    {
        if (group.Leader is not { Node.Term: var term } leader)
        {
            return;
        }

        foreach (var follower in group.Voters.Where(one => one != leader))
        {
            var node = group.Service.Hosts.Network.NodeOf(follower.Server.Incarnation!);
            node.Tell(new PeerUnreachable(leader.Server.Address, PeerWatch.Attempts - 1));
            await cluster.DelayAsync(TimeSpan.FromSeconds(2));
        }

        if (group.Leader?.Node?.Term != term)
        {
            cluster.Report($"a healthy leader was deposed; {leader.Id} in term {term} of {group}");
        }
    }

    /// <summary>Checks that a timer in an idle group never fires early, and that a new leader delays it only briefly.</summary>
    private async Task CheckTimerAsync(LedgerService ledger, TimeSpan bound)
    {
        await RequireAsync(ProgressTime, _ => ledger.HasTimer ? "a timer has not fired" : null);
        var dueAt = cluster.Now + Ledger.TimerDelay;
        await LedgerService.AppendAsync(ledger.Admin, ledger.Keys[0]);
        var deadline = cluster.Now + Ledger.TimerDelay + (2 * DelayPerLeaderChange);
        await cluster.DelayAsync(_random.Between(Ledger.TimerDelay / 4, Ledger.TimerDelay));
        if (SeededRandom.Stream(cluster.World.Seed, "timer restart").Chance(0.3))
        {
            // No server then knows how long ago the last entry was written.
            var killedAt = cluster.Now;
            var processes = ledger.Group.Voters.ConvertAll(voter => ledger.ProcessOf(voter.Id));
            processes.ForEach(static process => process.Kill());
            processes.ForEach(static process => process.StartProcess());
            await RequireAsync(bound, FindUnhealthy);
            deadline += cluster.Now - killedAt;
        }
        else
        {
            await cluster.TryAsync(ledger.Admin.RequestAsync<IRaftReply>(new TransferLeadership(default)));
        }

        await RequireAsync(deadline - cluster.Now, _ => ledger.HasTimer ? "a timer is late" : null);
        if (cluster.Now < dueAt)
        {
            cluster.Report("a timer fired early");
        }
    }

    /// <summary>Replaces every server that an idle client was given, if there are enough spares.</summary>
    private async Task CheckIdleClientAsync(LedgerService ledger, TimeSpan bound)
    {
        var originals = cluster.Members.ToList();
        var spares = cluster.Servers.Except(originals).ToList();
        if (spares.Count < 3 || cluster.Plan.Discovery is not null)
        {
            return;
        }

        cluster.Coverage.Count("all servers replaced");
        var contacts = originals.ConvertAll(server => ledger.ProcessOf(server).Address);
        var idle = RaftClient.Start(cluster.World.System, new() { Group = ledger.Name, Contacts = [.. contacts] }, "idle");
        cluster.Members.AddRange(spares);
        await RequireAsync(bound, FindUnhealthy);
        await cluster.DelayAsync(RefreshTime);
        cluster.Members.RemoveAll(originals.Contains);
        await RequireAsync(bound, FindUnhealthy);
        await cluster.DelayAsync(DelayPerLeaderChange);
        originals.ForEach(cluster.Kill);

        // A client that has only followed the leader now knows no running server.
        var leader = ledger.Group.Leader!.Id;
        cluster.Kill(leader);
        await LedgerService.AppendAsync(idle, ledger.Keys[0]);
        cluster.Start(leader);
    }

    /// <summary>Checks that clients, verification and backups work after a leader has died for good.</summary>
    private async Task CheckWithoutOneServerAsync(TimeSpan bound)
    {
        await RequireAsync(bound, FindUnhealthy);
        cluster.Coverage.Count("leader killed for good");
        cluster.Kill(Services[0].Group.Leader!.Id);
        await CheckProgressAsync();
        await RoutineActions.VerifyAsync(Services[0].Group);
        await BackupFile.WriteAsync(cluster, Services);
    }

    private async Task RequireAsync(TimeSpan bound, Func<Service, string?> findProblem)
    {
        await cluster.UntilAsync(() => Services.TrueForAll(service => findProblem(service) is null), bound);
        if (Services.Select(findProblem).FirstOrDefault(static problem => problem is not null) is { } remaining)
        {
            cluster.Report($"liveness: {remaining};\n    {string.Join("\n    ", cluster.Groups)}");

            // The run stops at its first violation, before this pause ends.
            await cluster.PauseAsync();
        }
    }
}
