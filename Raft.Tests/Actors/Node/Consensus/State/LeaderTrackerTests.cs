using Raft.Actors.Node.Consensus.State;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.State;

public sealed class LeaderTrackerTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Leader_is_live_for_one_timeout_after_the_last_contact()
    {
        var tracker = new LeaderTracker(startedAt: TimeSpan.Zero);
        tracker.Set(Server1, "akka.tcp://raft@there:1");
        Assert.False(tracker.IsLive(Second, Second));

        tracker.RecordContact(Second);

        Assert.True(tracker.IsLive(1.9 * Second, Second));
        Assert.False(tracker.IsLive(2 * Second, Second));
    }

    [Fact]
    public void Cleared_leader_is_not_live_despite_recent_contact()
    {
        var tracker = new LeaderTracker(startedAt: TimeSpan.Zero);
        tracker.Set(Server1);
        tracker.RecordContact(Second);

        tracker.Set(default);

        Assert.False(tracker.IsLive(Second, Second));
    }

    [Fact]
    public void Tenure_counts_only_contact_with_the_current_leader()
    {
        var tracker = new LeaderTracker(startedAt: TimeSpan.Zero);
        tracker.Set(Server1);
        tracker.RecordContact(Second);
        tracker.RecordContact(9 * Second);
        Assert.Equal(8 * Second, tracker.Tenure);

        tracker.Set(Server2);
        Assert.Equal(TimeSpan.Zero, tracker.Tenure);

        tracker.RecordContact(10 * Second);
        tracker.RecordContact(11 * Second);
        Assert.Equal(Second, tracker.Tenure);
    }

    [Fact]
    public void Second_leader_in_a_term_is_detected_after_the_first_is_cleared()
    {
        var tracker = new LeaderTracker(startedAt: TimeSpan.Zero);
        tracker.RecordTermLeader(3, Server1);
        tracker.Set(default);

        var violation = Assert.Throws<SafetyBrokenException>(() => tracker.CheckElectionSafety(3, Server2));
        Assert.False(violation.AffectsCommitted);
        Assert.Contains($"but {Server1} is", violation.Message, StringComparison.Ordinal);
        tracker.CheckElectionSafety(3, Server1);
        tracker.CheckElectionSafety(4, Server2);
    }

    [Fact]
    public void Node_assumes_that_a_leader_may_exist_for_one_timeout_after_startup()
    {
        var tracker = new LeaderTracker(startedAt: Second);

        Assert.True(tracker.StartedWithin(1.9 * Second, Second));
        Assert.False(tracker.StartedWithin(2 * Second, Second));
    }
}
