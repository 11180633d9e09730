using Raft.Actors.Elections;

namespace Raft.Tests.Elections;

public sealed class ElectionRateLimiterTests
{
    [Fact]
    public void Burst_is_capped_at_one_second_of_elections_even_after_a_long_idle_period()
    {
        var limiter = new ElectionRateLimiter();

        Assert.Equal(ElectionRateLimiter.PerSecond, AllowedAt(100));
        Assert.Equal(ElectionRateLimiter.PerSecond / 2, AllowedAt(100.5));
        Assert.Equal(ElectionRateLimiter.PerSecond, AllowedAt(1000));

        int AllowedAt(double second) => Enumerable.Range(0, 1000).Count(_ => limiter.TryAcquire(TimeSpan.FromSeconds(second)));
    }
}
