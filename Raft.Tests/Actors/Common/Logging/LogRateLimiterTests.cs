using Raft.Actors.Common.Logging;

namespace Raft.Tests.Actors.Common.Logging;

public sealed class LogRateLimiterTests
{
    private readonly LogRateLimiter _limiter = new(maxKinds: 2);

    [Fact]
    public void Each_kind_is_logged_once_per_interval_with_the_suppressed_count()
    {
        Assert.Equal([true, false, true], Log("a", "a", "b"));

        Assert.True(_limiter.ShouldLog("a", LogRateLimiter.Interval, out var suppressed));
        Assert.Equal(1, suppressed);
    }

    [Fact]
    public void Reset_returns_true_only_once_and_lets_that_kind_be_logged_again_immediately()
    {
        Log("a", "b");

        Assert.True(_limiter.Reset(static kind => kind is "a"));
        Assert.False(_limiter.Reset(static kind => kind is "a"));
        Assert.Equal([true, false], Log("a", "b"));
    }

    [Fact]
    public void Kinds_beyond_the_limit_count_as_one() =>
        Assert.Equal([true, true, true, false, false], Log("a", "b", "c", "d", "a"));

    private bool[] Log(params string[] kinds) => [.. kinds.Select(kind => _limiter.ShouldLog(kind, TimeSpan.Zero, out _))];
}
