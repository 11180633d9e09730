using Raft.Actors.Node.Services.Health;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Services.Health;

public sealed class FollowerFailureDetectorTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly FollowerFailureDetector _detector = new();

    private TimeSpan? Check(double now, double? contact) =>
        _detector.Check(Server1, contact is { } at ? TimeSpan.FromSeconds(at) : null, TimeSpan.FromSeconds(now), Timeout);

    [Fact]
    public void Follower_failure_and_recovery_are_each_reported_once()
    {
        Assert.Null(Check(10, 9.9));
        Assert.Null(Check(10.9, 9.9));
        Assert.Equal(TimeSpan.FromSeconds(1.5), Check(11.4, 9.9));
        Assert.Null(Check(12, 9.9));
        Assert.Equal(TimeSpan.Zero, Check(13, 12.9));
        Assert.Null(Check(13.5, 12.9));
    }

    [Fact]
    public void Timeout_for_a_follower_that_never_responded_starts_at_the_first_check()
    {
        Assert.Null(Check(10, null));
        Assert.Null(Check(11, null));
        Assert.Equal(TimeSpan.FromSeconds(2), Check(12, null));
    }

    [Fact]
    public void Timeout_restarts_for_a_follower_that_was_removed_and_added_again()
    {
        Assert.Null(Check(10, null));
        _detector.Retain(static _ => false);
        Assert.Null(Check(20, null));
        _detector.Retain(static _ => true);
        Assert.NotNull(Check(22, null));
    }
}
