using Raft.Actors.Common.Dispatch;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Common.Dispatch;

public sealed class BackoffTests
{
    [Theory]
    [InlineData(1, 100)]
    [InlineData(2, 200)]
    [InlineData(4, 800)]
    [InlineData(5, 1000)]
    [InlineData(31, 1000)]
    [InlineData(int.MaxValue, 1000)]
    public void Delay_doubles_up_to_the_maximum_minus_up_to_20_percent_jitter(int failures, int milliseconds)
    {
        var random = new Random(1);
        for (var i = 0; i < 100; i++)
        {
            var delay = Backoff.Exponential(Milliseconds(100), Milliseconds(1000), failures, random);
            Assert.InRange(delay, Milliseconds(milliseconds * 0.8), Milliseconds(milliseconds));
        }
    }

    [Fact]
    public void Large_bounds_do_not_overflow() => Assert.InRange(
        Backoff.Exponential(TimeSpan.FromDays(1), TimeSpan.FromDays(30), int.MaxValue, new Random(1)),
        TimeSpan.FromDays(24), TimeSpan.FromDays(30));
}
