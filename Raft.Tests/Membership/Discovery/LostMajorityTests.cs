using Raft.Actors.Servers.Discovery;

namespace Raft.Tests.Membership.Discovery;

public sealed class LostMajorityTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Empty_voters_count_as_lost_disks_only_after_the_first_election(long term, bool hasRemedy)
    {
        var three = new Configuration(
            [.. Enumerable.Range(1, 3).Select(static n => new Server(new ServerId($"n{n}"), $"akka.tcp://raft@host{n}:4053"))]);
        var status = new RaftStatus(
            "kv", three.Voters[0], RaftRole.PreCandidate, term, default, default, null, 0, 0, 1, 1, 1, 1, three, 0, null, []);
        var seen = three.Servers.Select((server, index) => new DiscoveredServer(
            server.Id, server.Address, TimeSpan.Zero, IsEmpty: index > 0, index > 0 ? Configuration.Empty : three));

        Assert.Equal(hasRemedy, LostMajority.FindRemedy(status, [.. seen]) is not null);
    }
}
