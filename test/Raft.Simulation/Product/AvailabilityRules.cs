using Raft.Actors.Common.Dispatch;
using Raft.Backups;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Checks, in a cluster that has recovered from all other faults, that requests complete promptly while a majority is healthy and
/// connected, and that a server which cannot serve says so.
/// </summary>
internal sealed class AvailabilityRules(Service service)
{
    // raft.health.max-lag, some heartbeats, and a leadership transfer.
    private static readonly TimeSpan DetectionTime = TimeSpan.FromSeconds(4.5);

    // Less than ReplicationSettings.ResponseTimeout, after which lost entries are sent again anyway.
    private static readonly TimeSpan PromptTime = TimeSpan.FromMilliseconds(700);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "availability");

    private SimulatedCluster Cluster => service.Cluster;

    private ReplicaGroup Group => service.Group;

    public async Task CheckResetAsync()
    {
        if (!await Cluster.TryAsync(WriteAsync()) || Group.Leader is not { Node.Term: var term } leader)
        {
            return;
        }

        // The transport reconnects at once, so it reports no server as unreachable.
        var network = service.Hosts.Network;
        var followers = Group.Voters.FindAll(one => one != leader);
        var hints = Cluster.World.Hints ?? new ConnectionHints(Cluster.World);
        Cluster.World.Hints = null;
        followers.ForEach(follower => network.Cut(leader.Id, follower.Id));
        Cluster.World.Hints = hints;
        var write = WriteOnceAsync(leader);
        await Cluster.DelayAsync(TimeSpan.FromMilliseconds(30));
        followers.ForEach(follower => network.Heal(leader.Id, follower.Id));
        await RequirePromptAsync(write, $"the connections of leader {leader.Id} were reset");
        if (Group.Leader?.Node?.Term != term)
        {
            Cluster.Report($"a connection reset has deposed the leader; {leader.Id} in term {term} of {Group}");
        }
    }

    /// <summary>Cuts one site, with a follower and the clients, off from the leader. The others reach both.</summary>
    public async Task CheckCutLinkAsync()
    {
        if (Group.Leader is not { Node.Term: var term } leader || Cluster.Library.LevelOf(leader.Id) < LibraryUpgrade.Next
            || Group.Voters.FindAll(one => one != leader) is not [var remote, _, ..])
        {
            return;
        }

        var hosts = service.Hosts;
        var links = new[] { remote.Id, SimulatedHosts.Clients }.SelectMany(end => new[] { (leader.Id, end), (end, leader.Id) })
            .ToList();
        var hints = Cluster.World.Hints;
        Cluster.World.Hints = null;
        links.ForEach(link => hosts.Cut(link.Item1, link.Item2));
        var client = service.StartFrontEnd();
        var isServed = await Cluster.TryAsync(client.RequestAsync<IRaftReply>(new ApplyBarrier()));
        await Cluster.DelayAsync(TimeSpan.FromSeconds(2));
        await RequirePromptAsync(Cluster.TryAsync(client.RequestAsync<IRaftReply>(new ApplyBarrier())), "one link is cut");
        var verdict = await service.Deployment.SurveyAsync(remote.Id);
        var namesLink = verdict.Problem?.Contains($"the link between {remote.Id} and {leader.Id}", StringComparison.Ordinal);
        if (Group.Leader?.Node?.Term == term && (!isServed || !verdict.HasQuorum || namesLink != true))
        {
            Cluster.Report($"one cut link stops a site; served: {isServed}; {remote.Id} says: {verdict.Problem}; {Group}");
        }

        var backup = new BackupClient([service.Backup]).WriteAsync(Stream.Null, new() { RetryTimeout = TimeSpan.Zero });
        var failure = await Cluster.TryAsync(backup) ? "none" : backup.Exception!.InnerException!.Message;
        if (Group.Leader?.Node?.Term == term && !failure.Contains($"Check the link to {leader.Id}", StringComparison.Ordinal))
        {
            Cluster.Report($"a backup does not name the cut link; its failure: {failure}");
        }

        Cluster.World.System.Stop(client.Actor);
        links.ForEach(link => hosts.HealLink(link.Item1, link.Item2));
        await Cluster.DelayAsync(DetectionTime);
        Cluster.World.Hints = hints;
    }

    public async Task CheckBlockedServerAsync()
    {
        var blocked = _random.Chance(0.5) ? Group.Leader : _random.Pick<Replica>([.. Group.Voters]);
        if (blocked?.Server.Incarnation is not { } incarnation)
        {
            return;
        }

        var until = Cluster.Now + DetectionTime + (3 * PromptTime);
        incarnation.BlockedUntil = until.Ticks;
        var first = Cluster.TryAsync(WriteAsync());
        await Cluster.DelayAsync(DetectionTime);
        if (await service.Deployment.AskLocallyAsync(blocked.Id) is { Lagging: null })
        {
            Cluster.Report($"a blocked server does not say so; {blocked.Id} of {Group}");
        }

        await RequirePromptAsync(Cluster.TryAsync(WriteAsync()), $"the state machine of {blocked.Id} is blocked");
        await Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(default)));
        if (Group.Leader == blocked && Cluster.Now < until)
        {
            Cluster.Report($"a blocked server has become the leader; {blocked.Id} of {Group}");
        }

        await Cluster.UntilAsync(() => Cluster.Now > until + PromptTime);
        await first;
    }

    private Task<IRaftReply> WriteAsync() => service.Admin.RequestAsync<IRaftReply>(new ApplyBarrier());

    // A client would resend the write, and the leader's second entry would reveal that the first was lost.
    private async Task<bool> WriteOnceAsync(Replica leader)
    {
        var server = service.Hosts.Connect(leader.Id, service.ProcessOf(leader.Id).Address);
        try
        {
            return await server.AskRemoteAsync(new ApplyBarrier(), DetectionTime, CancellationToken.None) is not RaftFailure;
        }
        catch (AskTimeoutException)
        {
            return false;
        }
    }

    private async Task RequirePromptAsync(Task<bool> write, string situation)
    {
        var deadline = Cluster.Now + PromptTime;
        while (!write.IsCompleted && Cluster.Now < deadline)
        {
            await Cluster.DelayAsync(TimeSpan.FromMilliseconds(20));
        }

        if (!write.IsCompleted || !await write)
        {
            Cluster.Report($"a healthy majority does not serve promptly; {situation}; {Group}");
        }
    }
}
