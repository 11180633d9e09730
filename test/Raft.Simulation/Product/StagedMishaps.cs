namespace Raft.Simulation.Product;

/// <summary>Provokes mishaps that random faults hardly reach, and from which a healthy ledger recovers by itself.</summary>
internal sealed class StagedMishaps(LedgerService service)
{
    // It changes the revision, but no key.
    private const string Touch = "touch";

    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    private SimulatedCluster Cluster => service.Cluster;

    public async Task RunAsync()
    {
        if (service.Archiving is { MayBeStaged: true } archiving)
        {
            await LeadWithFastClockAsync(archiving);
            await archiving.CheckTruncatedSegmentAsync(WriteAsync);
        }

        await DeposeLongestLogAsync();
    }

    /// <summary>Lets a leader whose clock is ahead stamp two writes, and replays to the time between them.</summary>
    private async Task LeadWithFastClockAsync(LogArchiving archiving)
    {
        if (service.Group.Voters.Find(voter => voter != service.Group.Leader) is not { } next)
        {
            return;
        }

        Cluster.Coverage.Count("leader with a fast clock");
        Cluster.Clocks.Step(next.Id, TimeSpan.FromSeconds(30));
        await Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(next.Id)));
        await Cluster.DelayAsync(SettleTime);
        await WriteAsync();
        await Cluster.DelayAsync(SettleTime);
        var between = Cluster.Now - (SettleTime / 2);
        await WriteAsync();
        await Cluster.DelayAsync(SettleTime);
        await archiving.ReplayTimeAsync(Cluster.Bucket.Truth, between);
    }

    /// <summary>Lets a leader that is cut off append more than its successor. <see cref="VerdictRules"/> judges.</summary>
    private async Task DeposeLongestLogAsync()
    {
        if (service.Group.Leader is not { } leader)
        {
            return;
        }

        Cluster.Coverage.Count("deposed leader with the longest log");
        var network = service.Hosts.Network;
        var links = Cluster.Servers.Remove(leader.Id)
            .SelectMany(other => new[] { (From: leader.Id, To: other), (From: other, To: leader.Id) }).ToList();
        links.ForEach(link => network.Cut(link.From, link.To));

        // A client would send these to the successor too.
        var writes = Task.WhenAll(Enumerable.Range(0, 20).Select(_ => TypedSteps.AskAsync(leader, new Apply(Touch))));
        await Cluster.DelayAsync(SettleTime);
        links.ForEach(link => network.Heal(link.From, link.To));
        await writes;
    }

    private Task<bool> WriteAsync() => Cluster.TryAsync(service.Admin.ApplyAsync(Touch));
}
