using Raft.Backups;

namespace Raft.Simulation.Product;

/// <summary>The operator's actions that must lose nothing, whenever they run.</summary>
internal static class RoutineActions
{
    private const int MinMembers = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    public static async Task BackUpAsync(StepRun run)
    {
        var cluster = run.Cluster;
        run.Begin();
        await cluster.TryAsync(BackupFile.WriteAsync(cluster, cluster.Services, allowsStale: run.Random.Chance(0.3)));
    }

    public static async Task VerifyAsync(StepRun run)
    {
        var group = run.Pick(run.Cluster.Groups)!;
        run.Begin(group.Name);

        // An operator may name a source without need, or the wrong one.
        await run.Cluster.TryAsync(VerifyAsync(group, run.Random.Chance(0.1) ? run.PickServer() : default));
    }

    public static async Task<ConsistencyCheck> VerifyAsync(ReplicaGroup group, ServerId source = default)
    {
        var service = group.Service;
        var start = service.Cluster.Now;
        var check = await service.Admin.VerifyReplicasAsync(source, Timeout);
        if (check.Replicas.Any(one => one.Outcome == ReplicaOutcome.Agrees && group[one.ServerId].DamagedAt < start))
        {
            service.Cluster.Report($"verify passed a damaged replica; {group.Name}: {check.Summary}");
        }

        return check;
    }

    /// <summary>Erases deleted data, which discards logs and snapshots early.</summary>
    public static async Task EraseAsync(StepRun run)
    {
        var service = run.Pick(run.Cluster.Services)!;
        var client = new BackupClient([service.Backup]);
        run.Begin(service.Name);
        if (await run.Cluster.TryAsync(service.Archiving?.EraseAsync(RequestAsync) ?? RequestAsync()))
        {
            run.Cluster.Coverage.Count("erased");
        }

        Task RequestAsync() => client.EraseDeletedAsync(new() { RetryTimeout = 2 * Timeout });
    }

    /// <summary>Sends a command at which every replica stops, and skips it.</summary>
    public static async Task SkipAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (RecoveryActions.PickService(run, static one => one is LedgerService) is not { } service)
        {
            return;
        }

        await RecoveryActions.ExclusivelyAsync(run, service, async () =>
        {
            var sending = cluster.TryAsync(service.Admin.ApplyAsync(Ledger.PoisonCommand, TimeSpan.FromSeconds(1)));
            cluster.Spawn(() => SkipWheneverStoppedAsync(service));
            await sending;
            await cluster.UntilAsync(() => service.Group.Leader?.Node is { StoppedAt: 0 } leader
                && leader.LastApplied == leader.Log.LastIndex);
        });
    }

    public static async Task TransferAsync(StepRun run)
    {
        var service = run.Pick(run.Cluster.Services)!;
        run.Begin(service.Name);
        await run.Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(run.Pick(run.Cluster.Members))));
    }

    public static async Task ReplaceAsync(StepRun run)
    {
        var members = run.Cluster.Members;
        if (run.Cluster.Plan.Discovery is null && run.Pick(run.Cluster.Servers.Except(members)) is { IsNone: false } spare)
        {
            members[run.Random.Next(members.Count)] = spare;
            await AwaitMembersAsync(run);
        }
    }

    public static async Task ScaleAsync(StepRun run)
    {
        var members = run.Cluster.Members;
        if (run.Cluster.Plan.Discovery is not null)
        {
            await ScalePodsAsync(run);
        }
        else if (members.Count > MinMembers && run.Random.Chance(0.6))
        {
            members.Remove(run.Pick(members));
            await AwaitMembersAsync(run);
        }
        else if (run.Pick(run.Cluster.Servers.Except(members)) is { IsNone: false } spare)
        {
            members.Add(spare);
            await AwaitMembersAsync(run);
        }
    }

    /// <summary>Restarts one server after another with a release that supports the next command version.</summary>
    public static async Task DeployAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (cluster.Coverage.Running.Contains("deploy"))
        {
            return;
        }

        run.Begin();
        await RestartInTurnAsync(run, server => cluster.Releases[server] = cluster.Releases.GetValueOrDefault(server) + 1);
    }

    public static async Task RestartInTurnAsync(StepRun run, Action<ServerId> install)
    {
        var cluster = run.Cluster;
        foreach (var server in cluster.Servers.Reverse())
        {
            foreach (var replica in cluster.Groups.Select(group => group[server]).Where(static one => one.Server.IsUp))
            {
                replica.Group.Service.Hosts.Network.Tell(replica.Server.Incarnation!, new Shutdown(), ActorRefs.Nobody);
            }

            await cluster.DelayAsync(TimeSpan.FromSeconds(run.Random.Fraction()));
            cluster.Kill(server);
            install(server);
            cluster.Start(server);
            await cluster.DelayAsync(TimeSpan.FromSeconds(3 * run.Random.Fraction()));
        }
    }

    /// <summary>Deletes or creates the pod with the highest number.</summary>
    private static async Task ScalePodsAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var members = cluster.Members;
        if (cluster.Services.Exists(static service => service.IsRecovering))
        {
            return;
        }

        if (members.Count > MinMembers && run.Random.Chance(0.6))
        {
            members.RemoveAt(members.Count - 1);
            await AwaitMembersAsync(run);
        }
        else if (members.Count < cluster.Servers.Length)
        {
            members.Add(cluster.Servers[members.Count]);
            cluster.Kill(members[^1]);
            cluster.Start(members[^1]);
            await AwaitMembersAsync(run);
        }
    }

    private static Task AwaitMembersAsync(StepRun run)
    {
        run.Begin(string.Join(' ', run.Cluster.Members));
        return run.Cluster.UntilAsync(() => run.Cluster.Services.TrueForAll(Runbook.HasWantedMembers), Timeout);
    }

    // A command whose outcome is unknown may still commit much later.
    public static async Task SkipWheneverStoppedAsync(Service service)
    {
        while (true)
        {
            await service.Cluster.DelayAsync(TimeSpan.FromSeconds(1));
            if (service.Group.Leader?.Node is { StoppedAt: > 0 } leader && leader.Log.TermAt(leader.StoppedAt) is { } term
                && await service.Cluster.TryAsync(
                    service.Admin.RequestAsync<EntrySkipped>(new SkipEntry(leader.StoppedAt, term))))
            {
                service.Cluster.Coverage.Count("skipped", service.Name);
            }
        }
    }
}
