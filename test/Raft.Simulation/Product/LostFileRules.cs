using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Services.Archive;
using Raft.Actors.Storage.Files;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Checks, in a cluster without faults, a server that finds its files gone: it stores nothing more, and keeps the state in its
/// memory available for a backup and for the log archive.
/// </summary>
internal sealed class LostFileRules(Service service)
{
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(1);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "lost files");

    private SimulatedCluster Cluster => service.Cluster;

    public async Task CheckAsync()
    {
        var group = service.Group;
        var replica = _random.Chance(0.5) ? group.Leader : _random.Pick<Replica>([.. group.Voters]);
        if (replica?.Server.Incarnation is not { Node: { } node } incarnation)
        {
            return;
        }

        Cluster.Coverage.Count("lost files checked");
        var supervisor = service.Hosts.Network.SupervisorOf(incarnation);
        supervisor.Tell(new FileProbeResult(Loss: "a simulated file was deleted"), ActorRefs.NoSender);
        await Cluster.DelayAsync(SettleTime);
        var before = node.Observe();

        await Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new ApplyBarrier()));
        await Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(default)));
        await Cluster.DelayAsync(SettleTime);

        var after = node.Observe();
        if (after.Role == RaftRole.Leader || after.Log.LastIndex != before.Log.LastIndex || after.Term != before.Term)
        {
            Cluster.Report($"a server without its files still takes part in its group; {replica.Id} of {group}");
        }

        var status = await service.Deployment.AskLocallyAsync(replica.Id);
        if (incarnation.Node != node || status?.NotServing?.Contains("--stale", StringComparison.Ordinal) != true)
        {
            Cluster.Report($"a server without its files does not ask for a backup; {replica.Id} of {group}");
        }

        var entries = new ResponseTask(supervisor, static _ => true, service.Admin.Environment);
        supervisor.Tell(new ReadAppliedEntries(RetainAfter: null), entries);
        await Cluster.DelayAsync(SettleTime);
        if (!entries.Response.IsCompleted || await entries.Response is not AppliedEntries)
        {
            Cluster.Report($"a server without its files does not serve the archiver; {replica.Id} of {group}");
        }
    }
}
