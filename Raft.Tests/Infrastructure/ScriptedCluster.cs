using Raft.Simulation.Faults;
using Raft.Simulation.Product;
using Raft.TestKit.Groups;
using Raft.TestKit.World;

namespace Raft.Tests.Infrastructure;

/// <summary>Runs a script in the product simulation, under its workload and all its invariants, in place of a schedule.</summary>
internal static class ScriptedCluster
{
    public static readonly ServerId N1 = new("n1");
    public static readonly ServerId N2 = new("n2");
    public static readonly ServerId N3 = new("n3");

    /// <summary>Runs the script on three servers with one feature, once the first consistency check is over.</summary>
    public static void Run(
        string feature, Func<SimulatedCluster, Service, Task> script, int seconds = 40, int spare = 0, bool isArchived = false,
        int? firstLevel = null)
    {
        var snapshots = new SnapshotSettings
        {
            Plugin = GroupPlan.SnapshotPlugin,
            Interval = TimeSpan.FromSeconds(1),
            ThresholdEntries = 10,
            TrailingEntries = 5,
        };
        var group = new ServicePlan(3 + spare) { Spare = spare, Snapshots = snapshots };
        var plan = new ClusterPlan(3, group, new(), [feature]) { IsArchived = isArchived, FirstLevel = firstLevel };
        var cluster = new SimulatedCluster(plan, seed: 1, new Trace(keepsText: false));
        var kind = new StepKind("the script", IsFault: false, run =>
        {
            run.Begin();
            return script(cluster, cluster.Services[0]);
        });
        var step = new Step(kind, Seed: 1) { At = TimeSpan.FromSeconds(15) };

        new ClusterRun(cluster).Run(new Schedule([step]), TimeSpan.FromSeconds(seconds), TimeSpan.FromSeconds(60));

        Assert.True(cluster.Violations.Count == 0, string.Join('\n', cluster.Violations));
    }

    /// <summary>Makes a replica of a ledger compute another state than the others for every key.</summary>
    public static async Task DivergeAsync(Replica replica)
    {
        var service = (LedgerService)replica.Group.Service;
        replica.Divergence = new Divergence(replica.Cluster.NextNumber(), replica.Group);
        service.Divergences.Add(replica.Divergence);
        foreach (var key in service.Keys)
        {
            await LedgerService.AppendAsync(service.Admin, key);
        }

        await replica.Cluster.UntilAsync(() => service.HasDiverged(replica));
        replica.Divergence = null;
    }

    /// <summary>Stops a server until it can catch up only from a snapshot.</summary>
    public static Task FallBehindAsync(Replica replica)
    {
        var last = replica.Node!.Value.Log.LastIndex;
        replica.Cluster.Kill(replica.Id);
        return replica.Cluster.UntilAsync(
            () => replica.Group.Voters is [_, ..] voters
                && voters.TrueForAll(other => other == replica || other.Node?.Log.BaseIndex > last));
    }
}
