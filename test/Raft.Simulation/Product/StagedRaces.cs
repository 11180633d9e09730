namespace Raft.Simulation.Product;

/// <summary>
/// Times a fault to a window of a few milliseconds, which random faults miss for hundreds of seeds. Each of these races has been
/// a bug. Only the seeds that draw <see cref="ClusterPlan.StagesRaces"/> run them.
/// </summary>
internal static class StagedRaces
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMicroseconds(200);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>Waits until a follower that is far behind has the leader's state, but not yet the log up to it.</summary>
    public static async Task AwaitFetchedStateAsync(Replica follower)
    {
        if (follower.Node?.Log.LastIndex is { } last && follower.Group.Leader?.Node?.Log.BaseIndex > last)
        {
            await PollAsync(follower.Cluster, () => follower.Node?.Log.BaseIndex > last);
        }
    }

    /// <summary>Backs up a diverged leader, which loses its disk between sending its state and sending its hash.</summary>
    public static async Task LoseExporterAsync(StepRun run, Replica exporter)
    {
        var cluster = run.Cluster;
        var service = (LedgerService)exporter.Group.Service;
        await run.AwaitAsync(IsDivergedLeader);
        if (!IsDivergedLeader())
        {
            return;
        }

        var startedAt = cluster.Now;
        var backup = cluster.TryAsync(BackupFile.WriteAsync(cluster, [service]));
        await PollAsync(cluster, () => exporter.DivergedViewAt > startedAt);
        await cluster.DelayAsync(run.Random.Between(TimeSpan.Zero, 3 * cluster.Plan.Group.Network.MaxDelay));
        if (cluster.Plan.FragileServers == 1 && !cluster.IsHealed && service.Group.CanLose(exporter.Id))
        {
            service.ProcessOf(exporter.Id).LoseDisk();
            cluster.Start(exporter.Id);
        }

        await backup;

        bool IsDivergedLeader() => exporter.Group.Leader == exporter && service.HasDiverged(exporter);
    }

    private static async Task PollAsync(SimulatedCluster cluster, Func<bool> condition)
    {
        var deadline = cluster.Now + MaxWait;
        while (cluster.Now < deadline && !condition())
        {
            await cluster.DelayAsync(PollInterval);
        }
    }
}
