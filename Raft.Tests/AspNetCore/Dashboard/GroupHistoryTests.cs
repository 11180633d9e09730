using Microsoft.Extensions.Time.Testing;
using Raft.AspNetCore.Dashboard;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.AspNetCore.Dashboard;

/// <summary>Tests the recent history of a group that the dashboard shows.</summary>
public sealed class GroupHistoryTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly DateTimeOffset StartTime = DateTimeOffset.UnixEpoch;

    [Fact]
    public void History_discards_samples_older_than_ten_minutes()
    {
        var history = GroupHistory.Empty;
        for (var i = 0; i <= 200; i++)
        {
            history = history.Record(StartTime + (i * GroupHistory.Interval));
        }

        Assert.Equal(TimeSpan.FromMinutes(10), history.Samples[^1].Time - history.Samples[0].Time);
    }

    [Fact]
    public void Command_latencies_are_sampled_only_while_the_commit_index_advances()
    {
        var times = new CommandTimes(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(9));
        var leading = HttpApiFixture.Status with { Role = RaftRole.Leader, CommandTimes = times };
        var history = (GroupHistory.Empty with { Leader = leading }).Record(StartTime);
        history = history with { Leader = leading with { CommitIndex = 100, LastLogIndex = 100 } };
        history = history.Record(StartTime.AddSeconds(5)).Record(StartTime.AddSeconds(10));
        Assert.Equal([null, times, null], history.Samples.Select(static moment => moment.Times));
    }

    [Fact]
    public void Traffic_counts_only_entries_that_one_leader_appended_and_committed_between_two_samples()
    {
        RaftStatus?[] leaders =
        [
            null,
            Leading(term: 2, committed: 0, last: 9000),
            Leading(term: 2, committed: 9000, last: 9000),
            Leading(term: 2, committed: 9050, last: 9060),
            null,
            Leading(term: 2, committed: 20_000, last: 20_000),
            Leading(term: 3, committed: 20_001, last: 20_001),
        ];

        var history = leaders.Index().Aggregate(GroupHistory.Empty, static (recorded, leader) =>
            (recorded with { Leader = leader.Item }).Record(StartTime + (leader.Index * GroupHistory.Interval)));

        Assert.Equal([null, null, 0, 10, null, null, null], history.Samples.Select(static sample => sample.EntriesPerSecond));

        static RaftStatus Leading(long term, long committed, long last) =>
            HttpApiFixture.Status with { Role = RaftRole.Leader, Term = term, CommitIndex = committed, LastLogIndex = last };
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void History_actor_tracks_local_status_leader_status_and_events()
    {
        var (raft, leader) = (CreateTestProbe("own"), CreateTestProbe("raft-kv"));
        var time = new FakeTimeProvider();
        var history = Sys.ActorOf(Props.Create(() => new HistoryActor("kv", new ServerId("n1"), raft, time)));
        raft.ExpectMsg<Observe>();
        raft.ExpectMsg<GetStatus>();

        history.Tell(new LeaderChanged("kv", new ServerId("n1"), 3, new ServerId("n2"), null), raft);
        history.Tell(new HeartbeatFailed("kv", new ServerId("n1"), new ServerId("n3"), TimeSpan.FromSeconds(1)), raft);
        history.Tell(HttpApiFixture.Status with { LeaderAddress = null }, raft);
        history.Tell(
            HttpApiFixture.Status with { ServerId = new ServerId("n2"), Role = RaftRole.Leader, CommitIndex = 9 }, leader);
        history.Tell(GetHistory.Instance, TestActor);
        var recorded = ExpectMsg<GroupHistory>();
        Assert.Equal(("n1", "n2"), (recorded.Own!.ServerId.Value, recorded.Leader!.ServerId.Value));
        Assert.Equal(
            ["n3 stopped responding", "n2 became leader in term 3"],
            recorded.Events.Select(static groupEvent => groupEvent.Text));

        // The leader's status is dropped once the leader stops responding.
        time.Advance(GroupHistory.Interval * 2);
        history.Tell(GetHistory.Instance, TestActor);
        Assert.Null(ExpectMsg<GroupHistory>().Leader);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void After_its_own_pause_a_leader_blames_only_a_follower_that_stays_silent()
    {
        var (n1, n2, n3) = (new ServerId("n1"), new ServerId("n2"), new ServerId("n3"));
        var raft = CreateTestProbe();
        var time = new FakeTimeProvider();
        var history = Sys.ActorOf(Props.Create(() => new HistoryActor("kv", n1, raft, time)));
        raft.ExpectMsg<Observe>();

        time.Advance(TimeSpan.FromSeconds(25.5));
        history.Tell(new HeartbeatFailed("kv", n1, n2, TimeSpan.FromSeconds(25)), raft);
        history.Tell(new HeartbeatFailed("kv", n1, n3, TimeSpan.FromSeconds(25)), raft);
        history.Tell(new HeartbeatResumed("kv", n1, n2), raft);
        const string Paused = "this server, n1, was paused or got no CPU time for 25 s";
        Assert.Equal([Paused], ReadEvents());
        time.Advance(TimeSpan.FromSeconds(2));

        AwaitAssert(() => Assert.Equal(["n3 stopped responding", Paused], ReadEvents()), TimeSpan.FromSeconds(30));

        IEnumerable<string> ReadEvents()
        {
            history.Tell(GetHistory.Instance, TestActor);
            return ExpectMsg<GroupHistory>().Events.Select(static groupEvent => groupEvent.Text);
        }
    }
}
