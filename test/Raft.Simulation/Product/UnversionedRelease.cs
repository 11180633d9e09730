using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Deploys a build of a ledger that treats old commands differently, and rolls it back. The build differs only on the commands
/// that the library promises to check, so no client, backup or other replica may ever see its state.
/// </summary>
internal static class UnversionedRelease
{
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(2);

    public static async Task RunAsync(StepRun run)
    {
        if (RecoveryActions.PickService(run, static one => one is LedgerService { IsDurable: false }) is not { } service)
        {
            return;
        }

        var servers = run.Random.Chance(0.4) ? run.Cluster.Servers : [run.PickServer()];
        var isGraceful = run.Random.Chance(0.6);
        await RecoveryActions.ExclusivelyAsync(
            run, service, () => Task.WhenAll(servers.Select(server => DeployAsync(run, service, server, isGraceful))));
    }

    private static async Task DeployAsync(StepRun run, Service service, ServerId server, bool isGraceful)
    {
        var cluster = run.Cluster;
        var process = service.ProcessOf(server);
        var replica = service.Group[server];
        var isChanged = replica is { IsIntact: true, AcceptsReplay: false };
        var journal = replica.Disk.Durable.Journal;
        var covered = isChanged ? LastCheckedEntry(replica) : null;
        if (isGraceful)
        {
            if (isChanged)
            {
                ShutDown(replica, last => covered = last);
            }

            await cluster.DelayAsync(StopTime);
        }

        process.Kill();
        replica.Rewrite = isChanged ? (covered, journal) : null;

        // The first view of a new process is the one that its replay check hashes.
        var random = SeededRandom.Stream(cluster.World.Seed, $"first hash of {server} at {cluster.Now.Ticks}");
        replica.FailsNextView = covered is not null && random.Chance(0.2);
        replica.RewritesFormat = random.Chance(0.5);
        process.StartProcess();
        await cluster.DelayAsync(StopTime + run.PickDuration());
        if (isChanged)
        {
            Inspect(replica);
        }

        process.Kill();
        replica.Rewrite = null;
        replica.FailsNextView = false;
        process.StartProcess();
    }

    private static LogEntry? LastCheckedEntry(Replica replica) =>
        replica.Node is { Integrity.LastCheck: { } check } node
        && node.DurableIndex >= node.CommitIndex
        && check.Find(replica.Id, replica.Disk.Durable.Journal) is { Outcome: ReplicaOutcome.Agrees }
        && check.Index > node.Log.BaseIndex
        && !TermLimits.IsRecoveryBetween(node.Log[check.Index].Term, node.Term)
            ? node.Log[check.Index]
            : null;

    private static void ShutDown(Replica replica, Action<LogEntry?> onStopped)
    {
        var node = replica.Node!.Value;
        var startedAt = replica.Cluster.World.Now;
        var earlierViews = replica.FailedViews;
        var earlierReads = replica.FailedReads;
        var isCaughtUp = node.LastApplied == node.Log.LastIndex && node.LastApplied > node.Log.BaseIndex;
        var last = isCaughtUp ? node.Log[node.LastApplied] : null;
        var network = replica.Group.Service.Hosts.Network;
        var client = new CallbackActorRef(replica.Cluster.World, replica.Group.Service.Admin.Actor.Path, (response, _) =>
        {
            // A node whose journal fails does not stop gracefully. A state that can be neither hashed nor stored in a snapshot
            // leaves nothing to compare the replay with. The hash fails only if taking its view does.
            var failedViews = replica.FailedViews - earlierViews;
            var hasFailedTwice = failedViews >= 2 || (failedViews == 1 && replica.FailedReads > earlierReads);
            var isRecorded = replica.Disk.FailingUntil < startedAt && !hasFailedTwice;
            if (response is ShutdownComplete && isCaughtUp && isRecorded)
            {
                onStopped(last);
            }
        });
        network.Tell(replica.Server.Incarnation!, new Shutdown(), client);
    }

    private static void Inspect(Replica replica)
    {
        var service = replica.Group.Service;
        if (replica.HasReplayMismatch)
        {
            replica.Cluster.Coverage.Count("changed replay refused", $"{replica.Group.Name} {replica.Id}");
        }
        else if (replica is { IsIntact: true, Node: { } node } && node.LastApplied == node.Log.LastIndex
            && service.Keys.Exists(key => service.Peek(replica, key).Any(static write => write < 0)))
        {
            replica.Cluster.Report($"a changed build has rewritten acknowledged writes; {replica.Group.Name} {replica}");
        }
    }
}
