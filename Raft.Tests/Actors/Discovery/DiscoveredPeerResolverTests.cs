using Akka.TestKit;
using Raft.Actors.Discovery;

namespace Raft.Tests.Actors.Discovery;

/// <summary>Tests where messages are sent when the log and discovery have different addresses for a server.</summary>
public sealed class DiscoveredPeerResolverTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly Server Before = new(new ServerId("n1"), "akka.tcp://raft@127.0.0.1:1", Suffrage.Voter);
    private static readonly Server After = Before with { Address = "akka.tcp://raft@127.0.0.1:2" };

    private readonly Dictionary<string, TestProbe> _servers;
    private readonly DiscoveredPeerResolver _resolver;

    public DiscoveredPeerResolverTests()
    {
        _servers = new[] { Before, After }.ToDictionary(static server => server.Address, _ => CreateTestProbe());
        _resolver = new DiscoveredPeerResolver(new ProbeResolver(_servers));
    }

    [Fact]
    public async Task Peer_reference_uses_the_discovered_address_only_while_it_is_discovered()
    {
        var peer = _resolver.Resolve(Before);
        await AssertDeliveredToAsync(peer, Before);
        _resolver.Update([Discovered(After)], new Configuration([Before]));
        await AssertDeliveredToAsync(peer, After);
        _resolver.Update([], new Configuration([Before]));
        await AssertDeliveredToAsync(peer, Before);
    }

    /// <summary>The server was discovered seconds ago at its old address, and has since restarted at a new one.</summary>
    [Fact]
    public async Task New_address_in_the_configuration_overrides_an_earlier_discovery()
    {
        _resolver.Update([Discovered(Before)], new Configuration([Before]));
        await AssertDeliveredToAsync(_resolver.Resolve(After), After);
    }

    [Fact]
    public async Task Server_with_the_same_id_in_another_group_is_not_treated_as_a_moved_member()
    {
        var ownConfiguration = new Configuration([Before], new GroupIdentity(1));
        var foreign = Discovered(After) with { Configuration = new Configuration([After], new GroupIdentity(2)) };
        _resolver.Update([foreign], ownConfiguration);
        await AssertDeliveredToAsync(_resolver.Resolve(Before), Before);

        Assert.Null(Plan(foreign));
        Assert.NotNull(Plan(foreign with { Configuration = ownConfiguration }));

        MembershipRequest? Plan(DiscoveredServer seen) => DiscoveryPlanner.PlanNextChange(
            new DiscoveryPolicy(JoinPolicy.None, TimeSpan.Zero, null, 1),
            new ServerId("n2"),
            new ConfigurationInfo(1, ownConfiguration, IsCommitted: true),
            [seen],
            [],
            TimeSpan.Zero);
    }

    private static DiscoveredServer Discovered(Server server) =>
        new(server.Id, server.Address, TimeSpan.FromSeconds(3), IsEmpty: false, new Configuration([Before]));

    private async Task AssertDeliveredToAsync(IActorRef peer, Server at)
    {
        peer.Tell(at);
        await _servers[at.Address].ExpectMsgAsync(at);
    }

    private sealed class ProbeResolver(Dictionary<string, TestProbe> servers) : IPeerResolver
    {
        public IActorRef Resolve(Server server) => servers[server.Address];
    }
}
