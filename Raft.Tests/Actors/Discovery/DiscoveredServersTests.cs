using Raft.Actors.Discovery;
using Raft.Actors.Transport.Peers;

namespace Raft.Tests.Actors.Discovery;

public sealed class DiscoveredServersTests
{
    private const string OldAddress = "akka.tcp://raft@127.0.0.1:1";
    private const string NewAddress = "akka.tcp://raft@127.0.0.1:2";

    private static readonly ServerId Id = new("n1");

    /// <summary>
    /// If the old discovered address were kept, the leader would revert an address change that an operator just made.
    /// </summary>
    [Theory]
    [InlineData(OldAddress, NewAddress, OldAddress, false)]
    [InlineData(OldAddress, NewAddress, NewAddress, true)]
    [InlineData(OldAddress, OldAddress, NewAddress, true)]
    public void Discovered_address_is_dropped_when_the_configuration_assigns_another_one(
        string before, string after, string seenAt, bool isKept)
    {
        var discovered = new DiscoveredServers(TimeSpan.FromSeconds(9));
        var view = new ClusterView(seenAt, [new ClusterMember(seenAt, IsReachable: true)]);
        discovered.Add(new ServerDescription(Id, seenAt, 0, IsEmpty: false, ConfigurationAt(before)), view, TimeSpan.Zero);
        Assert.Single(discovered.GetVisible(TimeSpan.Zero));
        discovered.OnConfigurationChanged(ConfigurationAt(before), ConfigurationAt(after));
        Assert.Equal(isKept ? 1 : 0, discovered.GetVisible(TimeSpan.Zero).Length);
    }

    private static Configuration ConfigurationAt(string address) => new([new Server(Id, address, Suffrage.Voter)]);
}
