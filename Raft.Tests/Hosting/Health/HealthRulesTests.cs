using Raft.Hosting.Health;
using Raft.Tests.Host.Http;

namespace Raft.Tests.Hosting.Health;

/// <summary>Tests the rules that decide when a server is reported as unhealthy.</summary>
public sealed class HealthRulesTests
{
    private static RaftStatus Status => HttpApiFixture.Status with { LastLogIndex = 100, CommitIndex = 100, LastApplied = 100 };

    [Fact]
    public void Replication_health_reports_the_own_lag_and_unhealthy_followers()
    {
        var status = Status with
        {
            Lagging = "it is slow",
            Followers =
            [
                new FollowerStatus(new ServerId("n2"), ProgressState.Replicate, 90, 101, null),
                new FollowerStatus(new ServerId("n3"), ProgressState.Probe, 20, 21, null) { Problem = "it is gone" },
            ],
        };

        Assert.Equal("n1: it is slow; n3: it is gone", HealthRules.FindReplicationProblem(status));
        Assert.Null(HealthRules.FindReplicationProblem(status with { Lagging = null, Followers = [status.Followers[0]] }));
    }

    [Theory]
    [InlineData(0, null, 49, false)]
    [InlineData(0, null, 50, true)]
    [InlineData(0, 11, 49, false)]
    [InlineData(0, 9, 49, true)]
    [InlineData(50, 11, 49, true)]
    public void Missing_snapshot_is_reported_only_when_one_is_due_and_the_latest_is_too_old(
        long index, int? age, int threshold, bool isHealthy)
    {
        var status = Status with { Snapshot = new SnapshotStatus(index, 1, 1) };

        var reason = HealthRules.FindSnapshotProblem(
            status, age is { } minutes ? TimeSpan.FromMinutes(minutes) : null, threshold, TimeSpan.FromMinutes(10));

        Assert.Equal(isHealthy, reason is null);
    }
}
