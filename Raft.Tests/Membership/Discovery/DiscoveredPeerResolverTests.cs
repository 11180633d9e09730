using Akka.TestKit;
using Raft.Actors.Membership.Discovery;
using Raft.Actors.Node;
using Raft.Actors.Settings;

namespace Raft.Tests.Membership.Discovery;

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
        _resolver = new DiscoveredPeerResolver(new Peers(_servers));
    }

    [Fact]
    public async Task A_reference_follows_what_is_seen_for_as_long_as_it_is_seen()
    {
        var peer = _resolver.Resolve(Before);
        await ArrivesAsync(peer, Before);
        _resolver.Update([Seen(After)], new Configuration([Before]));
        await ArrivesAsync(peer, After);
        _resolver.Update([], new Configuration([Before]));
        await ArrivesAsync(peer, Before);
    }

    /// <summary>The server was discovered seconds ago at its old address, and has since restarted at a new one.</summary>
    [Fact]
    public async Task A_new_address_in_the_configuration_counts_more_than_what_was_seen_before()
    {
        _resolver.Update([Seen(Before)], new Configuration([Before]));
        await ArrivesAsync(_resolver.Resolve(After), After);
    }

    [Fact]
    public async Task A_namesake_of_another_group_is_not_a_member_that_has_moved()
    {
        var own = new Configuration([Before], new GroupIdentity(1));
        var stranger = Seen(After) with { Configuration = new Configuration([After], new GroupIdentity(2)) };
        _resolver.Update([stranger], own);
        await ArrivesAsync(_resolver.Resolve(Before), Before);

        Assert.Null(Plan(stranger));
        Assert.NotNull(Plan(stranger with { Configuration = own }));

        MembershipRequest? Plan(SeenServer seen) => DiscoveryPlanner.Next(
            new DiscoveryPolicy(JoinPolicy.None, TimeSpan.Zero, null, 1),
            new ServerId("n2"),
            new ConfigurationInfo(1, own, IsCommitted: true),
            [seen],
            [],
            TimeSpan.Zero);
    }

    private static SeenServer Seen(Server server) =>
        new(server.Id, server.Address, TimeSpan.FromSeconds(3), IsEmpty: false, new Configuration([Before]));

    private async Task ArrivesAsync(IActorRef peer, Server at)
    {
        peer.Tell(at);
        await _servers[at.Address].ExpectMsgAsync(at);
    }

    private sealed class Peers(Dictionary<string, TestProbe> servers) : IPeerResolver
    {
        public IActorRef Resolve(Server server) => servers[server.Address];
    }
}
