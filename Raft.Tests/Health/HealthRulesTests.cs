using Raft.Actors.Health;
using Raft.Tests.Host;

namespace Raft.Tests.Health;

/// <summary>Tests the rules that decide when a server is reported as unhealthy.</summary>
public sealed class HealthRulesTests
{
    private static RaftStatus Status => HttpFrontFixture.Status with { LastLogIndex = 100, CommitIndex = 100, LastApplied = 100 };

    [Fact]
    public void Whoever_is_too_far_behind_is_named()
    {
        var status = Status with
        {
            LastApplied = 50,
            Followers =
            [
                new FollowerStatus(new ServerId("n2"), ProgressState.Replicate, 90, 101, null),
                new FollowerStatus(new ServerId("n3"), ProgressState.Probe, 20, 21, null),
            ],
        };

        Assert.Equal(
            "n3 is 80 entries behind; 50 committed entries are waiting to be applied", HealthRules.WhyBehind(status, 10));
        Assert.Null(HealthRules.WhyBehind(status, 80));
    }

    [Theory]
    [InlineData(0, null, 49, false)]
    [InlineData(0, null, 50, true)]
    [InlineData(0, 11, 49, false)]
    [InlineData(0, 9, 49, true)]
    [InlineData(50, 11, 49, true)]
    public void A_missing_snapshot_is_told_once_it_is_due_and_the_newest_is_old(long index, int? age, int threshold, bool isWell)
    {
        var status = Status with { Snapshot = new SnapshotStatus(index, 1, 1) };

        var reason = HealthRules.WhyWithoutSnapshot(
            status, age is { } minutes ? TimeSpan.FromMinutes(minutes) : null, threshold, TimeSpan.FromMinutes(10));

        Assert.Equal(isWell, reason is null);
    }
}
