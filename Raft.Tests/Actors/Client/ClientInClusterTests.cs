using Akka.Configuration;
using Raft.Tests.Host.Http;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests a client that discovers its group by an Akka.Cluster role.</summary>
public sealed class ClientInClusterTests : IAsyncLifetime
{
    private readonly ActorSystem _system = ActorSystem.Create("raft", ConfigurationFactory.ParseString("""
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = cluster
          cluster.roles = [ store ]
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        }
        """));

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Cluster_member_with_the_role_becomes_a_contact_when_it_joins()
    {
        var leader = new LeaderInfo(3, new ServerId("n1"), null);
        _system.ActorOf(Props.Create(() => new FakeRaft(_ => leader)), "raft-kv");
        var client = RaftClient.Start(
            _system, new RaftClientSettings { Group = "kv", ClusterRole = "store", MaxBackoff = TimeSpan.FromMilliseconds(100) });
        var pending = client.RequestAsync<LeaderInfo>(new GetLeader(), TimeSpan.FromSeconds(20));
        var noServer = await Assert.ThrowsAsync<RaftRequestException>(
            () => client.RequestAsync<LeaderInfo>(new GetLeader(), TimeSpan.FromMilliseconds(200)));
        Assert.Equal(RaftOutcome.NotDone, noServer.Outcome);
        Assert.Contains("no server of the group is currently known", noServer.Message, StringComparison.Ordinal);

        await Akka.Cluster.Cluster.Get(_system).JoinAsync(Akka.Cluster.Cluster.Get(_system).SelfAddress);
        Assert.Equal(leader, await pending);
    }

    [Fact]
    public async Task Cluster_member_without_the_role_is_not_a_contact()
    {
        await Akka.Cluster.Cluster.Get(_system).JoinAsync(Akka.Cluster.Cluster.Get(_system).SelfAddress);
        var client = RaftClient.Start(_system, new RaftClientSettings { Group = "kv", ClusterRole = "other" });
        await Assert.ThrowsAsync<RaftRequestException>(
            () => client.RequestAsync<LeaderInfo>(new GetLeader(), TimeSpan.FromMilliseconds(200)));
    }

    [Fact]
    public void Settings_without_contacts_are_rejected() =>
        Assert.Throws<RaftConfigurationException>(() => new RaftClientSettings { Group = "kv" }.Validate());
}
