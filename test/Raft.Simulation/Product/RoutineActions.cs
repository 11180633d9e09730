using Raft.Backups;
using Raft.Partitions;

namespace Raft.Simulation.Product;

/// <summary>The operator's actions that must lose nothing, whenever they run.</summary>
internal static class RoutineActions
{
    private const int MaxPartitions = 3;
    private const int MinMembers = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    public static async Task BackUpAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (cluster.Services.Exists(static service => service.IsPartitioned) && run.Random.Chance(0.3))
        {
            await run.AwaitMoveAsync();
        }

        if (cluster.Services.FindAll(static service => service.Backup is not null) is [_, ..] services)
        {
            run.Begin();
            await cluster.TryAsync(Archive.WriteAsync(cluster, services, allowsStale: run.Random.Chance(0.3)));
        }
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
        using var partition = group == service.Root ? null : service.Partitions!.Connect(service.State.Map, group.Id);
        var check = await (partition?.Client ?? service.Admin).VerifyReplicasAsync(source, Timeout);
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
        var group = service.Backup ?? new UnpartitionedBackup(run.Cluster.World.System, service.Name, () => service.Admin);
        run.Begin(service.Name);
        if (await run.Cluster.TryAsync(new BackupClient([group]).EraseDeletedAsync(new() { RetryTimeout = 2 * Timeout })))
        {
            run.Cluster.Coverage.Count("erased");
        }
    }

    public static async Task TransferAsync(StepRun run)
    {
        var service = run.Pick(run.Cluster.Services)!;
        run.Begin(service.Name);
        await run.Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(run.Pick(run.Cluster.Members))));
    }

    public static async Task SplitAsync(StepRun run)
    {
        if (run.Pick(Reshapable(run).Where(static one => one.DataGroups.Count is > 0 and < MaxPartitions)) is { } service)
        {
            await ReshapeAsync(run, service, service.Partitions!.SplitAsync(run.Pick(service.DataGroups)!.Id));
        }
    }

    public static async Task MergeAsync(StepRun run)
    {
        if (run.Pick(Reshapable(run).Where(static one => one.DataGroups.Count > 1)) is { } service)
        {
            var from = run.Pick(service.DataGroups)!;
            var into = run.Pick(service.DataGroups.Except([from]))!;
            await ReshapeAsync(run, service, service.Partitions!.MergeAsync(from.Id, into.Id));
        }
    }

    public static async Task CancelAsync(StepRun run)
    {
        await run.AwaitMoveAsync();
        if (run.Pick(Reshapable(run).Where(static one => one.State.Map.Reshaping is not null)) is { } service)
        {
            await ReshapeAsync(run, service, service.Partitions!.CancelReshapingAsync());
        }
    }

    public static async Task DrainAsync(StepRun run)
    {
        if (run.Pick(run.Cluster.Services)!.Partitions is { } partitions)
        {
            var server = run.PickServer().Value;
            run.Begin(server);
            await run.Cluster.TryAsync(partitions.SetUseAsync(server, run.Random.Pick(ServerUse.None, ServerUse.NoLeaders)));
            await run.WaitAsync();
            await run.Cluster.TryAsync(partitions.SetUseAsync(server, ServerUse.Full));
        }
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
                replica.Group.Service.State.NetworkOf(replica.Group.Id)
                    .Tell(replica.Server.Incarnation!, new Shutdown(), ActorRefs.Nobody);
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

    private static IEnumerable<Service> Reshapable(StepRun run) =>
        run.Cluster.Services.Where(static service => service is { IsPartitioned: true, IsDurable: false });

    private static async Task ReshapeAsync(StepRun run, Service service, Task request)
    {
        run.Begin(service.Name);
        if (await run.Cluster.TryAsync(request))
        {
            await run.Cluster.UntilAsync(() => service.State.Map is { Reshaping: null, Move: null }, Timeout);
        }
    }

    private static Task AwaitMembersAsync(StepRun run)
    {
        run.Begin(string.Join(' ', run.Cluster.Members));
        return run.Cluster.UntilAsync(() => run.Cluster.Services.TrueForAll(Runbook.HasWantedMembers), Timeout);
    }
}
