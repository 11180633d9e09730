using Akka.TestKit;
using Raft.Actors.Discovery;
using Raft.Actors.Transport.Peers;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Discovery;

/// <summary>Tests that the discovery actor sends its node no request twice, and trusts only that node's status.</summary>
public sealed class DiscoveryActorTests : Akka.TestKit.Xunit2.TestKit
{
    private const string First = "akka.tcp://raft@127.0.0.1:1";
    private const string Second = "akka.tcp://raft@127.0.0.1:2";

    private static readonly TimeSpan QuietPeriod = TimeSpan.FromMilliseconds(600);

    [Fact]
    public async Task Stale_configuration_does_not_cause_a_server_to_be_added_twice()
    {
        var before = new Configuration([new Server(new ServerId("n1"), First, Suffrage.Voter)]);
        var node = CreateTestProbe();
        node.SetAutoPilot(new DelegateAutoPilot((sender, message) =>
        {
            // Respond with the old configuration, as if the new one were still in flight.
            if (message is GetStatus)
            {
                sender.Tell(Status(RaftRole.Leader, before));
            }
            else if (message is GetConfiguration)
            {
                sender.Tell(new ConfigurationInfo(1, before, IsCommitted: true));
                node.SetAutoPilot(new DelegateAutoPilot((later, next) =>
                {
                    if (next is GetStatus)
                    {
                        later.Tell(Status(RaftRole.Leader, before));
                    }

                    return AutoPilot.KeepRunning;
                }));
            }

            return AutoPilot.KeepRunning;
        }));
        var discovery = Start(node.Ref, expect: 0);
        AnnounceSecondServer(discovery, expect: 0);
        var change = await node.FishForMessageAsync<MembershipRequest>(static _ => true);
        var after = new Configuration([.. before.Servers, new Server(change.Server, Second, Suffrage.Voter)]);
        discovery.Tell(new ConfigurationChanged(2, after));
        await ExpectNoRequestAsync<MembershipRequest>(node);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Duplicate_bootstrap_vote_does_not_bootstrap_the_group_twice()
    {
        var node = CreateTestProbe();
        node.SetAutoPilot(new DelegateAutoPilot((sender, message) =>
        {
            if (message is GetStatus)
            {
                sender.Tell(Status(RaftRole.Follower, Configuration.Empty));
            }

            return AutoPilot.KeepRunning;
        }));
        var discovery = Start(node.Ref, expect: 2);
        AnnounceSecondServer(discovery, expect: 2);
        await node.FishForMessageAsync<DiscoveryVoteRequest>(static _ => true);
        discovery.Tell(new DiscoveryVoteGranted(new ServerId("n1"), new ServerId("n1")));
        discovery.Tell(new DiscoveryVoteGranted(new ServerId("n2"), new ServerId("n1")));
        await node.FishForMessageAsync<Bootstrap>(static _ => true);
        discovery.Tell(new DiscoveryVoteGranted(new ServerId("n2"), new ServerId("n1")));
        await ExpectNoRequestAsync<Bootstrap>(node);
    }

    /// <summary>The fuzzer once moved a member to another address in this way.</summary>
    [Fact]
    public async Task Status_from_anyone_but_the_own_node_is_ignored()
    {
        var node = CreateTestProbe();

        // A status expires after three intervals, which must not happen during this test.
        var discovery = Start(node.Ref, expect: 0, interval: TimeSpan.FromHours(1));
        await node.ExpectMsgAsync<GetStatus>();
        var forged = Status(RaftRole.Leader, new Configuration([new Server(new ServerId("n1"), First, Suffrage.Voter)]));

        discovery.Tell(forged, node);
        discovery.Tell(new DescribeServer(), TestActor);
        node.Reply(Status(RaftRole.Follower, Configuration.Empty));
        discovery.Tell(new DescribeServer(), TestActor);

        Assert.True((await ExpectMsgAsync<ServerDescription>()).IsEmpty);
    }

    private static async Task ExpectNoRequestAsync<T>(TestProbe node)
    {
        var end = DateTime.UtcNow + QuietPeriod;
        while (end - DateTime.UtcNow is var left && left > TimeSpan.Zero)
        {
            Assert.False(await node.ReceiveOneAsync(left) is T, $"{typeof(T).Name} was sent again");
        }
    }

    /// <summary>Repeatedly announces the other server to the discovery actor, as an empty server.</summary>
    private void AnnounceSecondServer(IActorRef discovery, int expect) => Sys.Scheduler.ScheduleTellRepeatedly(
        TimeSpan.Zero, TimeSpan.FromMilliseconds(50), discovery,
        new ServerDescription(new ServerId("n2"), Second, expect, IsEmpty: true, Configuration.Empty), ActorRefs.NoSender);

    private static RaftStatus Status(RaftRole role, Configuration configuration) => new(
        "g", new ServerId("n1"), role, role == RaftRole.Leader ? 2 : 0, default, default, null, 1, 1, 1,
        configuration.IsEmpty ? 0 : 1, 1, 1, configuration, 0, null, []);

    private IActorRef Start(IActorRef node, int expect, TimeSpan? interval = null)
    {
        var settings = new RaftSettings
        {
            Group = "g",
            ServerId = new ServerId("n1"),
            Discovery = new DiscoverySettings
            {
                Enabled = true,
                BootstrapExpect = expect,
                Interval = interval ?? TimeSpan.FromMilliseconds(150),
                StableFor = TimeSpan.FromMilliseconds(1),
            },
        };
        var view = new ClusterView(First, [new ClusterMember(First, true), new ClusterMember(Second, true)]);
        var resolver = new DiscoveredPeerResolver(new NoPeers());
        return Sys.ActorOf(DiscoveryActor.Props(new DiscoveryEnvironment(
            settings, node, (_, _) => view, resolver, static _ => { })));
    }

    private sealed class NoPeers : IPeerResolver
    {
        public IActorRef Resolve(Server server) => ActorRefs.Nobody;
    }
}
