using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Provokes situations that random faults hardly reach. Each needs a healthy ledger, and ends the run.</summary>
internal sealed class StagedEndings(LedgerService service)
{
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "staged ending");

    private SimulatedCluster Cluster => service.Cluster;

    private ReplicaGroup Group => service.Group;

    /// <summary>Runs one of the endings, or returns false to leave the run to another check.</summary>
    public async Task<bool> TryRunAsync()
    {
        if (Group.Leader is not { } leader || Group.Voters.FindAll(voter => voter != leader) is not [var first, var second])
        {
            return false;
        }

        switch (_random.Next(3))
        {
            case 0:
                service.KeepsDisputes = _random.Chance(0.5);
                await StopSideOfDisputeAsync(first, second);
                await SkipWithoutSideOfDisputeAsync(second);
                return true;
            case 1 when RecoveryActions.CanBeLost(Group) && RecoveryActions.CanSurvive(first):
                await RecoverWithSlowClockAsync(leader, first);
                return true;
            default:
                return false;
        }
    }

    private static long RevisionOf(Replica replica) => (replica.Server.StateMachine as Ledger)?.State.Revision ?? 0;

    /// <summary>Gives three replicas three states, and compares them again while one is down.</summary>
    private async Task StopSideOfDisputeAsync(Replica first, Replica second)
    {
        Cluster.Coverage.Count("side of a dispute stopped");
        ClusterFaults.Diverge(first);
        ClusterFaults.Diverge(second);
        await WriteAsync();
        await Cluster.TryAsync(RoutineActions.VerifyAsync(Group));
        await Cluster.DelayAsync(SettleTime);
        service.ProcessOf(second.Id).Kill();
        await Cluster.DelayAsync(SettleTime);
        await Cluster.TryAsync(RoutineActions.VerifyAsync(Group));
    }

    /// <summary>Lets the stopped side return behind the log, so that it is denied a snapshot, and skips a command.</summary>
    private async Task SkipWithoutSideOfDisputeAsync(Replica side)
    {
        for (var written = 0; written < Cluster.Plan.Group.Snapshots.TrailingEntries + 2; written++)
        {
            await WriteAsync();
        }

        await Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TakeSnapshot()));
        await Cluster.DelayAsync(SettleTime);
        service.ProcessOf(side.Id).StartProcess();
        await Cluster.DelayAsync(SettleTime);
        if (!(side.Node?.Log.LastIndex < Group.Leader?.Node?.Log.BaseIndex))
        {
            return;
        }

        Cluster.Coverage.Count("skip beside a withheld snapshot");
        await Cluster.TryAsync(service.Admin.ApplyAsync(Ledger.PoisonCommand, TimeSpan.FromSeconds(1)));
        Cluster.Spawn(() => RoutineActions.SkipWheneverStoppedAsync(service));
        await Cluster.DelayAsync(3 * SettleTime);
        if (Group.Leader?.Node is { StoppedAt: > 0 })
        {
            Cluster.Report($"a skip waits for a voter that cannot reach the entry; {side.Id} of {Group}");
        }
    }

    /// <summary>Recovers the group from a server that lacks some writes, on a machine whose clock is a day behind.</summary>
    private async Task RecoverWithSlowClockAsync(Replica leader, Replica survivor)
    {
        Cluster.Coverage.Count("recovery with a slow clock");
        service.IsRewinding = true;
        await RecoveryActions.CloseAsync(service);
        await Cluster.DelayAsync(SettleTime);
        service.ProcessOf(survivor.Id).Kill();
        for (var lost = 0; lost < 20; lost++)
        {
            await WriteAsync();
        }

        var lostRevision = RevisionOf(leader);
        RecoveryActions.Lose(Group, survivor);
        Cluster.Clocks.Step(survivor.Id, -TimeSpan.FromDays(1));
        RecoveryActions.RecoverOffline(survivor);
        await Cluster.DelayAsync(SettleTime);
        if (await WriteAsync() && RevisionOf(survivor) <= lostRevision)
        {
            Cluster.Report($"a recovery with a slow clock has issued a revision again; {RevisionOf(survivor)} in {Group}");
        }
    }

    // It changes the revision, but no key.
    private Task<bool> WriteAsync() => Cluster.TryAsync(service.Admin.ApplyAsync("touch"));
}
