using Raft.Simulation.Product;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Discovery;

/// <summary>Tests a list of servers that is longer than the group's configuration.</summary>
public sealed class NonmemberTests
{
    [Fact]
    public void Single_server_reports_the_listed_servers_until_they_are_added() => Run("ledger", async (cluster, service) =>
    {
        cluster.Members.RemoveAll(static member => member != N1);
        await cluster.UntilAsync(() => Runbook.HasWantedMembers(service));
        await cluster.DelayAsync(TimeSpan.FromSeconds(10));
        var alone = service.Deployment.ReportOf(N1)!.Nonmembers;

        cluster.Members.AddRange([N2, N3]);
        await cluster.UntilAsync(() => Runbook.HasWantedMembers(service));
        await cluster.DelayAsync(TimeSpan.FromSeconds(10));

        Assert.StartsWith("nothing is replicated to n2, n3", alone, StringComparison.Ordinal);
        Assert.Null(service.Deployment.ReportOf(N1)!.Nonmembers);
    });
}
