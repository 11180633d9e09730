using System.Text.RegularExpressions;
using Raft.Actors.Node;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

/// <summary>
/// Tests elections among real actors: leader stickiness, stepping down, the leader's child actors, and status reporting.
/// </summary>
public sealed partial class ElectionTests(ITestOutputHelper output) : GroupTest(output)
{
    private TimeSpan _heartbeatTimeout = TimeSpan.FromMilliseconds(700);

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        HeartbeatTimeout = _heartbeatTimeout,
        ElectionTimeout = _heartbeatTimeout,
        LeaderLeaseTimeout = _heartbeatTimeout,
    };

    [Fact]
    public async Task Servers_with_a_live_leader_deny_votes_and_pre_votes_without_adopting_the_term()
    {
        // Long enough that pauses on a busy machine do not make the leader appear dead.
        _heartbeatTimeout = TimeSpan.FromSeconds(3);
        StartGroup(3);
        var leader = await Leader();
        var follower = Servers.First(server => server != leader);
        var other = Servers.First(server => server != leader && server != follower);
        await Eventually(async () => Assert.Equal(leader.Id, (await StatusOf(follower)).LeaderId));
        var term = (await StatusOf(leader)).Term;
        foreach (var voter in new[] { follower, leader })
        {
            var probe = CreateTestProbe();
            TellNode(
                voter,
                new RequestVote(await HeaderTo(voter, other.Id, term + 10), 1000, term + 9, LeadershipTransfer: false),
                probe);
            var vote = await probe.ExpectMsgAsync<VoteResponse>();
            Assert.Equal((false, term), (vote.Granted, vote.Header.Term));
            TellNode(voter, new RequestPreVote(await HeaderTo(voter, other.Id, term + 10), 1000, term + 9), probe);
            Assert.False((await probe.ExpectMsgAsync<PreVoteResponse>()).Granted);
            Assert.Equal(term, (await StatusOf(voter)).Term);
        }

        Assert.Equal(RaftRole.Leader, (await StatusOf(leader)).Role);
    }

    [Fact]
    public async Task Leader_steps_down_and_stops_its_child_actors_on_a_higher_term_in_a_response()
    {
        StartGroup(3);
        var leader = await Leader();
        var follower = Servers.First(server => server != leader);
        var term = (await StatusOf(leader)).Term;
        var actors = ActorsOf(leader);
        Assert.Equal(4, actors.Length);

        // The follower learns of a higher term from a candidate that reaches no other server.
        Network.Isolate(follower.Id);
        await Eventually(async () => Assert.Equal(RaftRole.PreCandidate, (await StatusOf(follower)).Role));
        var third = Servers.First(server => server != leader && server != follower);
        TellNode(
            follower,
            new RequestVote(await HeaderTo(follower, third.Id, term + 5), 0, 0, LeadershipTransfer: false),
            CreateTestProbe());
        await Eventually(async () => Assert.True((await StatusOf(follower)).Term >= term + 5));
        Network.Heal();
        await Eventually(async () =>
        {
            Assert.True((await StatusOf(leader)).Term >= term + 5);
            Assert.All(actors, actor => Assert.DoesNotContain(actor, ActorsOf(leader)));
        });

        // The current leader has its own actors for each follower, whose names contain the term and a random token.
        await Eventually(async () =>
        {
            var currentLeader = await Leader();
            var (newTerm, names) = ((await StatusOf(currentLeader)).Term, ActorsOf(currentLeader));
            Assert.Equal(
                Servers.Where(server => server != currentLeader)
                    .SelectMany(server => new[] { $"heartbeat-{server.Id}-{newTerm}", $"replicator-{server.Id}-{newTerm}" })
                    .Order(StringComparer.Ordinal),
                names.Select(static name => RandomToken().Replace(name, "-")));
            Assert.All(Servers.Where(server => server != currentLeader), server => Assert.Empty(ActorsOf(server)));
        });
    }

    [Fact]
    public async Task Idle_followers_learn_of_a_commit_through_the_commit_timeout()
    {
        // With such slow heartbeats and no second command, only the commit timeout can deliver the commit index in time.
        _heartbeatTimeout = TimeSpan.FromSeconds(8);
        StartGroup(3);
        Network.Drop(static message => message is RequestPreVote { Header.From.Value: not "n1" });
        var leader = await LeaderAmong(this[1]);
        await Eventually(async () => Assert.All(
            await Task.WhenAll(Servers.Select(StatusOf)), static status => Assert.Equal(2, status.CommitIndex)));
        var started = Now;
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        Assert.InRange(Now - started, TimeSpan.Zero, leader.Settings.Replication.ResponseTimeout / 2);
        var index = (await StatusOf(leader)).CommitIndex;
        foreach (var server in Servers)
        {
            Assert.Equal(index, (await StatusOf(server)).CommitIndex);
        }
    }

    [Fact]
    public async Task Status_and_leader_are_reported_by_every_server()
    {
        StartGroup(3);
        var leader = await Leader();
        var applied = await Apply(leader, "a");
        await AwaitAllApplied("a");
        await Eventually(async () =>
        {
            var status = await StatusOf(leader);
            Assert.Equal(("test", leader.Id, RaftRole.Leader), (status.Group, status.ServerId, status.Role));
            Assert.Equal((applied.Term, leader.Id, leader.Id), (status.Term, status.LeaderId, status.VotedFor));
            Assert.Equal((applied.Index, applied.Index, 1L), (status.CommitIndex, status.LastApplied, status.FirstLogIndex));
            Assert.Equal(
                (applied.Index, applied.Term, applied.Index), (status.LastLogIndex, status.LastLogTerm, status.DurableIndex));
            Assert.Equal(ConfigurationOf(3).ToString(), status.Configuration.ToString());
            Assert.Equal(0, status.InFlight);
            Assert.Null(status.LastLeaderContact);
            Assert.Equal(
                Servers.Where(server => server != leader).Select(static server => server.Id),
                status.Followers.Select(static follower => follower.ServerId));
            Assert.All(status.Followers, follower =>
            {
                Assert.Equal((applied.Index, applied.Index + 1), (follower.MatchIndex, follower.NextIndex));
                Assert.InRange(follower.LastContact!.Value, TimeSpan.Zero, WaitTimeout);
            });
        });
        foreach (var follower in Servers.Where(server => server != leader))
        {
            var status = await StatusOf(follower);
            Assert.Equal(
                (RaftRole.Follower, leader.Id, $"akka.test://raft@{leader.Id}:1"),
                (status.Role, status.LeaderId, status.LeaderAddress));
            Assert.Equal((applied.Term, applied.Index), (status.Term, status.LastLogIndex));
            Assert.InRange(status.LastLeaderContact!.Value, TimeSpan.Zero, WaitTimeout);
            Assert.Empty(status.Followers);
            Assert.Equal(
                new LeaderInfo(applied.Term, leader.Id, $"akka.test://raft@{leader.Id}:1"),
                await Ask<LeaderInfo>(follower, new GetLeader()));
        }
    }

    /// <summary>
    /// Returns the names of a leader's per-follower actors only, because an election's response endpoint may still be
    /// stopping.
    /// </summary>
    private static string[] ActorsOf(TestServer server)
    {
        var supervisor = (ActorRefWithCell)server.Supervisor;
        var node = (ActorRefWithCell)supervisor.GetSingleChild(RaftSupervisor.NodeName);
        return
        [
            .. node.Children.Select(static child => child.Path.Name)
                .Where(static name => name.StartsWith("heartbeat-", StringComparison.Ordinal) || name.StartsWith(
                    "replicator-", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
        ];
    }

    [GeneratedRegex("-[0-9a-f]{16}-")]
    private static partial Regex RandomToken();
}
