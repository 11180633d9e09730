using Raft.TestKit.Journal;

namespace Raft.Simulation.Product;

/// <summary>Checks, in a cluster that has recovered from all other faults, that slow servers are survived and named.</summary>
internal sealed class SlownessRules(Service service)
{
    /// <summary>The stall timeout, less the other delays of a simulated write.</summary>
    public static readonly TimeSpan MaxSyncTime = TimeSpan.FromSeconds(2.85);

    private static readonly TimeSpan FailoverTime = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan YieldTime = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan NamedSyncTime = TimeSpan.FromSeconds(1);

    private SimulatedCluster Cluster => service.Cluster;

    private ReplicaGroup Group => service.Group;

    public static List<SimulatedDisk> SlowDown(
        IEnumerable<ReplicaGroup> groups, ImmutableArray<(ServerId Server, TimeSpan Sync)> times)
    {
        var disks = groups.SelectMany(_ => times, static (group, time) => (group[time.Server].Disk, time.Sync)).ToList();
        disks.ForEach(static slow => slow.Disk.SyncTime = slow.Sync);
        return disks.ConvertAll(static slow => slow.Disk);
    }

    /// <summary>Checks that the group replaces a leader, that writes complete, and that the verdict names the disks.</summary>
    public async Task CheckDisksAsync(ImmutableArray<(ServerId Server, TimeSpan Sync)> times)
    {
        var disks = SlowDown([Group], times);
        var killed = Group.Leader!.Id;
        service.ProcessOf(killed).Kill();
        await Cluster.UntilAsync(() => HasCommitted(Group), FailoverTime);
        if (!HasCommitted(Group))
        {
            Cluster.Report($"liveness: slow disks elect no leader; {string.Join(' ', times)}; {Group}");
            return;
        }

        var deadline = Cluster.Now + FailoverTime;
        var writes = 0;
        while (writes < 3 && Cluster.Now < deadline)
        {
            writes += await WriteAsync() ? 1 : 0;
        }

        if (writes < 3)
        {
            Cluster.Report($"liveness: slow disks serve no writes; {string.Join(' ', times)}; {Group}");
        }

        await CheckVerdictAsync();
        disks.ForEach(static disk => disk.SyncTime = TimeSpan.Zero);
        service.ProcessOf(killed).StartProcess();
    }

    /// <summary>Checks that a leader whose disk alone is slow hands over.</summary>
    public async Task CheckLeaderAsync()
    {
        var leader = Group.Leader!;
        var deadline = Cluster.Now + YieldTime;
        leader.Disk.SyncTime = TimeSpan.FromMilliseconds(300);
        while (Group.Leader == leader && Cluster.Now < deadline)
        {
            await WriteAsync();
        }

        if (Group.Leader == leader)
        {
            Cluster.Report($"a leader that alone is slow keeps leading; {Group}");
        }

        leader.Disk.SyncTime = TimeSpan.Zero;
    }

    private static bool HasCommitted(ReplicaGroup group) =>
        group.Leader?.Node is { } leader && leader.Log.TermAt(leader.CommitIndex) == leader.Term;

    private async Task CheckVerdictAsync()
    {
        // A follower outside the quorum may still be writing.
        await Cluster.DelayAsync(2 * MaxSyncTime);
        if (Group.Voters.Find(static one => one.Server.IsUp && one.Disk.SyncTime >= NamedSyncTime) is not { } slow)
        {
            return;
        }

        var health = await service.Deployment.SurveyAsync(slow.Id);
        var isNamed = health.Problem?.Contains($"{slow.Id} is slow: its disk", StringComparison.Ordinal) == true;
        if (!isNamed && health.OtherHistory is null)
        {
            Cluster.Report($"the verdict does not name a slow disk; {slow.Id}: {health.Problem}");
        }
    }

    // The pause keeps a slow disk from storing several of these entries in one write.
    private async Task<bool> WriteAsync()
    {
        var pause = Cluster.DelayAsync(Group.Replicas.Max(static one => one.Disk.SyncTime));
        var isDone = await Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new ApplyBarrier()));
        await pause;
        return isDone;
    }
}
