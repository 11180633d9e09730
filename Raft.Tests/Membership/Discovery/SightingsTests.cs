using Raft.Actors.Membership.Discovery;

namespace Raft.Tests.Membership.Discovery;

public sealed class SightingsTests
{
    private const string OldAddress = "akka.tcp://raft@127.0.0.1:1";
    private const string NewAddress = "akka.tcp://raft@127.0.0.1:2";

    private static readonly ServerId Id = new("n1");

    /// <summary>Otherwise the leader would revert an address change that an operator just made.</summary>
    [Theory]
    [InlineData(OldAddress, NewAddress, OldAddress, false)]
    [InlineData(OldAddress, NewAddress, NewAddress, true)]
    [InlineData(OldAddress, OldAddress, NewAddress, true)]
    public void Where_a_server_was_seen_is_forgotten_when_it_is_given_another_address(
        string before, string after, string seenAt, bool isKept)
    {
        var sightings = new Sightings(TimeSpan.FromSeconds(9));
        var view = new ClusterView(seenAt, [new ClusterMember(seenAt, IsReachable: true)]);
        sightings.Add(new ServerDescription(Id, seenAt, 0, IsEmpty: false, At(before)), view, TimeSpan.Zero);
        Assert.Single(sightings.Seen(TimeSpan.Zero));
        sightings.OnConfigurationChanged(At(before), At(after));
        Assert.Equal(isKept ? 1 : 0, sightings.Seen(TimeSpan.Zero).Length);
    }

    private static Configuration At(string address) => new([new Server(Id, address, Suffrage.Voter)]);
}
