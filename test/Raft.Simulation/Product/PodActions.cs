using static Raft.Simulation.Product.RecoveryActions;

namespace Raft.Simulation.Product;

/// <summary>The procedures of the Kubernetes page, on a platform that restarts pods and returns volumes by itself.</summary>
internal static class PodActions
{
    private const int FirstServers = 3;

    // Two elections, and a lookup of the names.
    private static readonly TimeSpan TimeToMeet = TimeSpan.FromSeconds(7);

    private static readonly TimeSpan TimeToSeeLeader = TimeSpan.FromSeconds(3);

    /// <summary>Cuts the first candidate of a new group off, while the other servers are still empty.</summary>
    public static async Task StallFirstElectionAsync(StepRun run)
    {
        var service = run.Pick(run.Cluster.Services)!;
        await run.AwaitAsync(() => service.Group.Replicas.Any(static one => one.Node?.Term > 1));
        if (service.Group.Elections <= 1 && !service.IsRewinding
            && service.Group.Replicas.FirstOrDefault(static one => one.Node is { Term: > 1, Log.LastIndex: 1 or 2 }) is { } first)
        {
            run.Begin($"{first.Id}");
            await ClusterFaults.IsolateAsync(run, [service], first.Id, share: 1);
        }
    }

    /// <summary>
    /// Loses the volumes of the servers that once bootstrapped the group, and recovers it from a later one. The recovery
    /// restarts all pods, and the survivor's comes late.
    /// </summary>
    public static Task LoseFirstVolumesAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var first = cluster.Servers.Take(FirstServers).ToList();
        return cluster.Members.Count <= FirstServers ? Task.CompletedTask : AloneAsync(run, static _ => true, async service =>
        {
            var group = service.Group;
            if (run.Pick(group.Voters.Where(one => !first.Contains(one.Id) && CanSurvive(one))) is not { } survivor)
            {
                return;
            }

            // The settings still list the servers with which the group began.
            var outdated = new Configuration([.. first.Select(id => new Server(id, service.ProcessOf(id).Address))]);
            var rewind = BeginRewind(service, key => service.Peek(survivor, key));
            service.Hosts.InitialConfiguration = outdated;
            Lose(group, survivor);
            await cluster.DelayAsync(TimeToMeet);

            service.Hosts.InitialConfiguration = outdated;
            service.Hosts.Processes.ForEach(static process => process.Kill());
            service.Deployment.Pending.Add(survivor.Id);
            service.Hosts.Processes.FindAll(one => one.Id != survivor.Id).ForEach(static process => process.StartProcess());
            await cluster.DelayAsync(run.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(8)));

            service.Hosts.InitialConfiguration = Configuration.Empty;
            service.Deployment.Pending.Remove(survivor.Id);
            group.Accept(survivor.Id);
            RecoverOffline(survivor);
            await cluster.UntilAsync(() => group.Leader is not null);
            rewind.End = cluster.Now;
        });
    }

    /// <summary>
    /// Damages or empties the disks of all voters but one, which may lag. The model permits no loss until the operator recovers
    /// the group, so until then it must refuse whatever it cannot serve correctly.
    /// </summary>
    public static Task StrikeMajorityAsync(StepRun run) => AloneAsync(run, static _ => true, async service =>
    {
        var cluster = run.Cluster;
        var group = service.Group;
        var survivor = run.Pick(group.Voters)!;
        await ClusterFaults.IsolateAsync(run, [service], survivor.Id, share: run.Random.Pick(0, 1, 1));
        if (!CanSurvive(survivor))
        {
            return;
        }

        service.IsRecovering = true;
        foreach (var replica in group.Voters.Except([survivor]))
        {
            var process = service.ProcessOf(replica.Id);
            process.Kill();
            if (run.Random.Chance(0.5))
            {
                service.Hosts.MountEmptyDisk(replica.Server);
            }
            else
            {
                replica.Disk.IsJournalDamaged = true;
            }

            process.StartProcess();
        }

        await cluster.DelayAsync(TimeToMeet);
        var rewind = BeginRewind(service, key => service.Peek(survivor, key));
        Lose(group, survivor);
        group.Accept(survivor.Id);
        RecoverOffline(survivor);
        await cluster.UntilAsync(() => group.Leader is not null);
        rewind.End = cluster.Now;
    });

    /// <summary>
    /// Recovers a group from one server, which may lag, and then starts the others with their volumes. They may serve while they
    /// cannot reach that server, so the model needs a service that promises nothing else across a recovery.
    /// </summary>
    public static Task ReturnVolumesAsync(StepRun run) => AloneAsync(run, static one => one is LedgerService, async service =>
    {
        var cluster = run.Cluster;
        var group = service.Group;
        var survivor = run.Pick(group.Voters)!;
        await ClusterFaults.IsolateAsync(run, [service], survivor.Id, share: run.Random.Pick(0, 1));
        if (!CanSurvive(survivor))
        {
            return;
        }

        var rewind = BeginRewind(service, key => service.Peek(survivor, key));
        service.IsRecovering = true;
        service.Hosts.Processes.ForEach(static process => process.Kill());
        group.Accept(survivor.Id);
        RecoverOffline(survivor);
        await run.WaitAsync();

        var isolation = ClusterFaults.IsolateAsync(run, [service], survivor.Id, share: run.Random.Pick(0, 1));
        service.Hosts.Processes.ForEach(static process => process.StartProcess());
        await isolation;
        if (FindAbandonedLeader() is not null)
        {
            cluster.Coverage.Count("abandoned history leads", group.Name);
        }

        await cluster.DelayAsync(TimeToMeet);
        if (FindAbandonedLeader() is not null)
        {
            cluster.Report($"two histories serve, although their servers reach each other; {group}");
        }

        rewind.End = cluster.Now;

        Replica? FindAbandonedLeader() => group.Replicas.FirstOrDefault(one =>
            one.Node is { Role: RaftRole.Leader } node && TermLimits.IsRecoveryBetween(node.Term, survivor.Disk.Durable.Term));
    });

    /// <summary>Demotes a member for a while, during which it must stay a nonvoter.</summary>
    public static async Task DemoteAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (PickService(run, Runbook.HasWantedMembers) is not { } service)
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            var server = service.Demoted = run.Pick(cluster.Members);
            await RepeatAsync(index => new DemoteVoter(server) { PreviousIndex = index });
            await run.WaitAsync();
            if (CommittedConfigurationOf(service)?.IsVoter(server) == true
                && cluster.Members.Contains(server) && service.Demoted == server)
            {
                cluster.Report($"a server that the operator has demoted votes again; {service.Group}");
            }

            await RepeatAsync(index => new AddVoter(server, service.ProcessOf(server).Address) { PreviousIndex = index });
            service.Demoted = default;
        });

        // The index keeps a delayed request from undoing a later one.
        async Task RepeatAsync(Func<long, MembershipRequest> create)
        {
            while (!service.Demoted.IsNone
                && !(service.Group.Leader?.Node is { } leader && cluster.Members.Contains(service.Demoted)
                    && await cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(create(leader.ConfigurationIndex)))))
            {
                await cluster.PauseAsync();
            }
        }
    }

    /// <summary>Removes a member whose pod keeps running. Discovery may add it again only after it has restarted.</summary>
    public static async Task RemoveAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (cluster.Plan.Discovery is null
            || PickService(run, Runbook.HasWantedMembers) is not { } service
            || run.Pick(service.Group.Voters.Where(static one => one.HasKnownLeader)) is not { } removed)
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            // A pod counts as restarted until its discovery, which polls the node, has seen a leader.
            var incarnation = removed.Server.IncarnationCount;
            await cluster.UntilAsync(HasNoLeader, TimeToSeeLeader);
            if (HasNoLeader() || service.Group.HasUnnoticedLoss || service.Group.Leader?.Node is not { } before)
            {
                return;
            }

            var request = new RemoveServer(removed.Id) { PreviousIndex = before.ConfigurationIndex };
            service.Removed = removed.Id;
            var isRemoved = await cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(request));
            service.Removed = default;
            if (!isRemoved)
            {
                return;
            }

            await run.WaitAsync();
            if (removed.Server.IncarnationCount == incarnation && CommittedConfigurationOf(service)?.Contains(removed.Id) == true)
            {
                cluster.Report($"a server that the operator has removed was added again; {service.Group}");
            }

            service.ProcessOf(removed.Id).Kill();
            service.ProcessOf(removed.Id).StartProcess();
        });

        bool HasNoLeader() => removed.Node is not { LeaderId.IsNone: false };
    }

    /// <summary>Runs an action on a service while no other step runs, because its outcome depends on that.</summary>
    private static async Task AloneAsync(StepRun run, Func<Service, bool> isSuitable, Func<Service, Task> action)
    {
        var cluster = run.Cluster;
        if (PickService(run, isSuitable) is not { } service)
        {
            return;
        }

        cluster.IsReserved = true;
        await cluster.UntilAsync(IsReady, TimeSpan.FromSeconds(5));
        if (IsReady() && !cluster.IsHealed)
        {
            await ExclusivelyAsync(run, service, () => action(service));
        }

        cluster.IsReserved = false;

        bool IsReady() => !cluster.Coverage.Running.Any() && Runbook.HasWantedMembers(service) && CanBeLost(service.Group);
    }

    // A leader that was paused may not know yet that it was deposed.
    private static Configuration? CommittedConfigurationOf(Service service) =>
        service.Group.Leader?.Node is { } leader && leader.CommitIndex == leader.Log.LastIndex
        && service.Group.Replicas.All(one => one.Disk.Durable.Term <= leader.Term)
            ? leader.Configuration
            : null;
}
