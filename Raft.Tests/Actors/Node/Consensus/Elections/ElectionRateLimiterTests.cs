using Raft.Actors.Node.Consensus.Elections;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

public sealed class ElectionRateLimiterTests
{
    private readonly ElectionRateLimiter _limiter = new();

    [Fact]
    public void Burst_is_capped_at_one_second_of_elections_even_after_a_long_idle_period()
    {
        Assert.Equal(ElectionRateLimiter.PerSecond, AllowedAt(100));
        Assert.Equal(ElectionRateLimiter.PerSecond / 2, AllowedAt(100.5));
        Assert.Equal(ElectionRateLimiter.PerSecond, AllowedAt(1000));
    }

    [Theory]
    [InlineData(0.02, 40)]
    [InlineData(0.1, 11)]
    [InlineData(60, 4)]
    public void Rate_falls_with_the_timers_lag_down_to_a_minimum(double lagSeconds, int perSecond)
    {
        var permits = Enumerable.Range(0, 20_000)
            .Where(time => _limiter.TryAcquire(TimeSpan.FromMilliseconds(time), TimeSpan.FromSeconds(lagSeconds)));

        Assert.Equal(perSecond, Math.Round(permits.Count(static time => time >= 10_000) / 10.0));
    }

    [Fact]
    public void Rate_recovers_when_timers_are_punctual_again()
    {
        AllowedAt(100, lagSeconds: 1);
        AllowedAt(101);
        Assert.Equal(ElectionRateLimiter.PerSecond, AllowedAt(102));
    }

    [Fact]
    public void Lag_of_a_past_overload_decays_although_one_group_keeps_retrying()
    {
        AllowedAt(100, lagSeconds: 1);
        Assert.All(
            Enumerable.Range(101, 15), second => Assert.True(_limiter.TryAcquire(TimeSpan.FromSeconds(second), TimeSpan.Zero)));
        Assert.Equal(ElectionRateLimiter.PerSecond, AllowedAt(116));
    }

    [Fact]
    public void One_late_timer_does_not_lower_the_rate()
    {
        Assert.True(_limiter.TryAcquire(TimeSpan.FromSeconds(100), timerLag: TimeSpan.FromMinutes(1)));
        Assert.Equal(ElectionRateLimiter.PerSecond, AllowedAt(101));
    }

    private int AllowedAt(double second, double lagSeconds = 0) => Enumerable.Range(0, 1000)
        .Count(_ => _limiter.TryAcquire(TimeSpan.FromSeconds(second), TimeSpan.FromSeconds(lagSeconds)));
}
