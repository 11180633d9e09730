using Microsoft.Extensions.Logging.Abstractions;
using Raft.TestKit;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.TestKit;

public sealed class RaftTestClusterTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Isolated_process_commits_nothing_until_it_is_healed()
    {
        await using var cluster = RaftTestCluster.Start(
            3, static raft => raft.AddGroup<Shelf>("shelf"), NullLoggerFactory.Instance);
        for (var process = 0; process < 3; process++)
        {
            var item = $"item{process}";
            var isolated = cluster[process].GetClient("shelf");
            Assert.Equal(1, await isolated.ApplyAsync(new Shelf.Add(item, 1), Timeout));

            await cluster.IsolateAsync(process);
            await Assert.ThrowsAsync<RaftRequestException>(
                () => isolated.ApplyAsync(new Shelf.Add("doubtful", 1), TimeSpan.FromSeconds(2)));
            Assert.Equal(3, await cluster[(process + 1) % 3].GetClient("shelf").ApplyAsync(new Shelf.Add(item, 2), Timeout));

            await cluster.HealAsync();
            Assert.Equal(3, await isolated.ReadAsync(new Shelf.Count(item), timeout: Timeout));
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Killed_leader_transfers_nothing_and_catches_up_after_its_start()
    {
        await using var cluster = Start();
        var client = cluster[await cluster.StartClientAsync()];
        await client.GetClient("shelf").ApplyAsync(new Shelf.Add("tea", 1), Timeout);
        var leader = await cluster.LeaderAsync();
        var shutdown = CoordinatedShutdown.Get(cluster[leader].ActorSystem);

        await cluster.KillAsync(leader);

        Assert.True(client.IsClientOnly);
        Assert.Null(shutdown.ShutdownReason);
        Assert.Throws<InvalidOperationException>(() => cluster[leader]);
        Assert.NotEqual(leader, await cluster.LeaderAsync());
        Assert.Equal(3, await client.GetClient("shelf").ApplyAsync(new Shelf.Add("tea", 2), Timeout));
        await cluster.StartAsync(leader);
        await cluster.WaitForAgreementAsync();
        Assert.Equal(3, await ReadOwnCopyAsync(cluster, leader));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cut_link_outlasts_a_restart_until_it_is_healed(bool isOneWay)
    {
        // The timeouts are long, so that a slow machine does not move the leader away from the cut link.
        await using var cluster = Start("raft { heartbeat-timeout = 4s, election-timeout = 4s, leader-lease-timeout = 4s }");
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Servers.First(server => server != leader);
        await cluster.WaitForAgreementAsync();

        await (isOneWay ? cluster.CutOneWayAsync(leader, follower) : cluster.CutAsync(follower, leader));
        await AddAndExpectLagAsync();
        await cluster.RestartAsync(follower);
        await AddAndExpectLagAsync();

        await cluster.HealAsync();
        await cluster.WaitForAgreementAsync();
        Assert.Equal(2, await ReadOwnCopyAsync(cluster, follower));

        async Task AddAndExpectLagAsync()
        {
            var applied = await cluster[leader].GetClient("shelf").ApplyAsync((object)new Shelf.Add("tea", 1), Timeout);
            await cluster.WaitForAgreementAsync();
            var status = await cluster[follower].GetServer("shelf").Ask<RaftStatus>(new GetStatus(), Timeout);
            Assert.True(status.LastLogIndex < applied.Index);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task One_way_cut_drops_only_its_direction()
    {
        await using var cluster = RaftTestCluster.Start(
            1, static raft => raft.AddGroup<Shelf>("shelf"), NullLoggerFactory.Instance);
        var name = await cluster.StartClientAsync();
        var client = cluster[name].GetClient("shelf");
        await client.ApplyAsync(new Shelf.Add("tea", 1), Timeout);

        await cluster.CutOneWayAsync("n1", name);

        var lost = await Assert.ThrowsAsync<RaftRequestException>(
            () => client.ApplyAsync(new Shelf.Add("tea", 1), TimeSpan.FromSeconds(2)));
        Assert.Equal(RaftOutcome.Unknown, lost.Outcome);
        await Poll.UntilAsync(async () => await ReadOwnCopyAsync(cluster, "n1") == 2);
        await Assert.ThrowsAsync<ArgumentException>(() => cluster.CutAsync("n1", "n2"));
    }

    private static RaftTestCluster Start(string hocon = "") =>
        RaftTestCluster.Start(3, raft => raft.AddGroup<Shelf>("shelf").AddHocon(hocon), NullLoggerFactory.Instance);

    private static async Task<int> ReadOwnCopyAsync(RaftTestCluster cluster, string server)
    {
        var read = new Read(new Shelf.Count("tea"), ReadConsistency.Stale);
        return (int)(await cluster[server].GetServer("shelf").Ask<ReadResult>(read, Timeout)).Result!;
    }
}
