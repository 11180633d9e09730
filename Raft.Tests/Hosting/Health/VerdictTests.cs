using Raft.Actors.Protocol.Wire;
using Raft.Hosting.Health;
using Raft.Tests.Actors.Client;

namespace Raft.Tests.Hosting.Health;

public sealed class VerdictTests
{
    [Theory]
    [InlineData(5, "recover from n2 ")]
    [InlineData(6, "no survivor is the newest in all: a from n1, b from n2 ")]
    public void Lost_quorum_names_a_survivor_that_is_the_newest_in_every_group(long lastIndex, string advice)
    {
        var cluster = new ClusterHealth([Survivors("a", lastIndex, 5), Survivors("b", 5, 9)]);

        Assert.Contains(advice, cluster.Verdict, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Survey_by_a_silent_server_does_not_take_another_cluster_for_its_own()
    {
        Server[] members = [.. Enumerable.Range(1, 3).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];
        Dictionary<string, RaftStatus> statuses = new()
        {
            [members[1].Address] = Statuses.Of("n2", RaftRole.Leader, 9, [members[1]]) with { Identity = new(2) },
            [members[2].Address] = Statuses.Of("n3", RaftRole.PreCandidate, 2, members) with { Identity = new(1) },
        };

        var health = await new GroupSurvey(
                "a", members[0].Address,
                (address, _) => Task.FromResult(statuses.GetValueOrDefault(address)), static _ => Task.CompletedTask)
            .RunAsync([.. members.Select(static member => member.Address)]);

        Assert.Equal(-1, health.Tolerance);
        Assert.Contains($"another cluster responds at {members[1].Address}", health.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Election_advises_to_wait_and_needs_every_running_voter()
    {
        var health = Survivors("a", 5, 5, 5);

        Assert.Contains("Wait for the election", health.Problem, StringComparison.Ordinal);
        Assert.True(health.Needs(new ServerId("n1")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Voter_of_two_is_needed_only_while_the_missing_nonvoter_would_be_promoted(bool awaitsPromotion)
    {
        Server[] members =
        [
            new(new("n1"), "akka.tcp://raft@n1:1"), new(new("n2"), "akka.tcp://raft@n2:1"),
            new(new("n3"), "akka.tcp://raft@n3:1", Suffrage.Nonvoter) { AwaitsPromotion = awaitsPromotion },
        ];
        var health = new GroupHealth("a", Statuses.Of("n1", RaftRole.Leader, 2, members),
        [
            new(members[0], MemberState.Leader, null), new(members[1], MemberState.Follower, null),
            new(members[2], MemberState.Unreachable, null),
        ]);

        Assert.Equal(awaitsPromotion, health.Needs(members[1].Id));
    }

    [Theory]
    [InlineData(RaftRole.Leader)]
    [InlineData(RaftRole.PreCandidate)]
    public void Voter_that_waits_for_the_first_entry_causes_no_advice_to_recover(RaftRole roleOfOther)
    {
        var problem = GetProblemWithEmptyVoter(roleOfOther, term: 1, notServing: "recover the group");

        Assert.Contains("Wait ", problem, StringComparison.Ordinal);
        Assert.DoesNotContain("recover", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Fault_of_a_voter_without_entries_is_shown_once_a_leader_has_reached_it()
    {
        var problem = GetProblemWithEmptyVoter(RaftRole.Leader, term: 2, notServing: "its state machine has stopped");

        Assert.Contains("n2 is not serving: its state machine has stopped", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Server_is_needed_while_others_stall_but_not_if_they_have_lost_their_data()
    {
        var stalled = Survivors("a", 5, 5);
        var lost = Survivors("a", 5, 5, 0, 0, 0);

        Assert.True(stalled.Needs(new ServerId("n1")));
        Assert.False(lost.Needs(new ServerId("n1")));
    }

    [Theory]
    [InlineData(3, 0, "")]
    [InlineData(3, 1, "n2 n3")]
    [InlineData(3, 2, "n3")]
    [InlineData(3, 3, "")]
    [InlineData(5, 1, "")]
    [InlineData(5, 2, "n3 n4 n5")]
    public void Release_that_cannot_read_the_state_may_leave_but_replaces_no_quorum(int voters, int replaced, string needed)
    {
        var cluster = new ClusterHealth([WithReleaseConflicts("a", voters, number => number <= replaced)]);

        Assert.Equal(needed, ListNeeded(cluster));
    }

    [Fact]
    public void Servers_that_each_cannot_read_another_group_do_not_wait_for_one_another()
    {
        var first = WithReleaseConflicts("a", voters: 3, static number => number == 1);
        var second = WithReleaseConflicts("b", voters: 3, static number => number == 2);

        Assert.Equal("n3", ListNeeded(new ClusterHealth([first, second])));
    }

    [Fact]
    public void Dispute_in_any_group_replaces_the_advice_to_wait_or_to_replace_a_server()
    {
        var dispute = new ConsistencyCheck(7, CheckOutcome.NoMajority, []);

        var cluster = new ClusterHealth([WithoutThird("a", null), WithoutThird("b", dispute)]);

        Assert.Contains("In b, n3 is unreachable. Start n3. Do not empty or replace", cluster.Verdict, StringComparison.Ordinal);
        Assert.Contains("--source", cluster.Verdict, StringComparison.Ordinal);
    }

    [Fact]
    public void Single_server_is_healthy_without_redundancy()
    {
        var status = Survivors("a", 5).Members[0].Status! with { Role = RaftRole.Leader };
        var alone = GroupHealth.Of("a", [status with { Configuration = new([status.Configuration.Servers[0]]) }]);

        Assert.Equal("healthy: one server, without redundancy. Three survive a failure.", new ClusterHealth([alone]).Verdict);
    }

    [Fact]
    public void Numeric_server_id_is_not_mistaken_for_a_count()
    {
        var health = WithoutThird("a", null);
        var third = health.Members[2] with { Server = new Server(new("3"), "akka.tcp://raft@n3:1") };

        var problem = (health with { Members = health.Members.SetItem(2, third) }).Problem;

        Assert.Equal("server 3 is unreachable. Start server 3, or replace it", problem);
    }

    [Fact]
    public void Catch_up_shows_its_progress_rate_and_time_left()
    {
        var health = WithoutThird("a", null);
        var transfer = new SnapshotTransfer(9, 10 << 20, 40 << 20) { Elapsed = TimeSpan.FromSeconds(2) };
        var third = new FollowerStatus(new("n3"), ProgressState.Snapshot, 0, 1, null) { Transfer = transfer };

        var problem = (health with { Leader = health.Leader! with { Followers = [third] } }).Problem;

        Assert.EndsWith(". n3 has received 10 MiB, 25 %, 5.0 MiB/s, 6 s left", problem, StringComparison.Ordinal);
    }

    private static string ListNeeded(ClusterHealth cluster) => string.Join(
        ' ', cluster.Groups[0].Members.Select(static one => one.Server.Id).Where(id => cluster.FindGroupsThatNeed(id).Any()));

    private static GroupHealth WithReleaseConflicts(string group, int voters, Func<int, bool> hasConflict)
    {
        Server[] all = [.. Enumerable.Range(1, voters).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];
        var members = all.Select((server, position) => new MemberHealth(
            server,
            server == all[^1] ? MemberState.Leader : MemberState.Follower,
            Statuses.Of(server.Id.Value, server == all[^1] ? RaftRole.Leader : RaftRole.Follower, 2, all) with
            {
                ReleaseConflict = hasConflict(position + 1) ? "it cannot read a row" : null,
                IsReleaseRefused = hasConflict(position + 1),
            })).ToImmutableArray();
        return new GroupHealth(group, members[^1].Status, members);
    }

    private static GroupHealth WithoutThird(string group, ConsistencyCheck? lastCheck)
    {
        Server[] members = [.. Enumerable.Range(1, 3).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];
        var leader = Statuses.Of("n1", RaftRole.Leader, 2, members) with { Integrity = new() { LastCheck = lastCheck } };
        var follower = Statuses.Of("n2", RaftRole.Follower, 2, members);
        return new GroupHealth(group, leader,
        [
            new(members[0], MemberState.Leader, leader), new(members[1], MemberState.Follower, follower),
            new(members[2], MemberState.Unreachable, null),
        ]);
    }

    [Fact]
    public void Member_that_cannot_give_a_status_because_of_its_release_is_incompatible_and_not_unreachable()
    {
        object[] responses = [new MalformedMessage(), new InvalidRequest("format 7")];

        Assert.All(responses, static response =>
        {
            var byAddress = new Dictionary<string, object> { ["akka.tcp://raft@n3:1"] = response };
            var problem = Survivors("a", 5, 5).WithResponses(byAddress).Problem;

            Assert.Contains("n3 is incompatible, n4 is unreachable", problem, StringComparison.Ordinal);
            Assert.Contains("n3 runs a release of RaftAkka", problem, StringComparison.Ordinal);
        });
    }

    private static string? GetProblemWithEmptyVoter(RaftRole roleOfOther, long term, string notServing)
    {
        var journal = new JournalIdentity(7);
        Server[] members =
            [new(new("n1"), "akka.tcp://raft@n1:1"), new(new("n2"), "akka.tcp://raft@n2:1") { Journal = journal }];
        var other = Statuses.Of("n1", roleOfOther, 2, members) with { LastLogIndex = 5 };
        var empty = Statuses.Of("n2", RaftRole.Follower, term) with { Journal = journal, NotServing = notServing };
        return GroupHealth.Of("a", [other, empty]).Problem;
    }

    private static GroupHealth Survivors(string group, params long[] lastIndexes)
    {
        Server[] members = [.. Enumerable.Range(1, 5).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];
        var statuses = lastIndexes.Select(
            (last, position) => Statuses.Of($"n{position + 1}", RaftRole.PreCandidate, 2, members) with { LastLogIndex = last });
        return GroupHealth.Of(group, [.. statuses]);
    }
}
