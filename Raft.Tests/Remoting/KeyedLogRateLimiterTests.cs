using Microsoft.Extensions.Time.Testing;
using Raft.Actors.Common.Logging;

namespace Raft.Tests.Remoting;

public sealed class KeyedLogRateLimiterTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly KeyedLogRateLimiter<string> _limit;

    public KeyedLogRateLimiterTests() => _limit = new(_clock);

    [Fact]
    public void Each_kind_is_logged_once_a_minute_with_the_suppressed_count()
    {
        Assert.Equal([true, false, true], new[] { "a", "a", "b" }.Select(IsLogged));

        _clock.Advance(KeyedLogRateLimiter<string>.Interval);

        Assert.True(_limit.ShouldLog("a", out var suppressed));
        Assert.Equal(1, suppressed);
    }

    [Fact]
    public void Reset_returns_true_only_once_and_lets_that_kind_be_logged_again_immediately()
    {
        Assert.True(IsLogged("a") && IsLogged("b"));

        Assert.True(_limit.Reset(static kind => kind == "a"));
        Assert.False(_limit.Reset(static kind => kind == "a"));

        Assert.Equal([true, false], new[] { "a", "b" }.Select(IsLogged));
    }

    /// <summary>
    /// The number of tracked keys must be bounded, because attackers may connect from any number of addresses.
    /// </summary>
    [Fact]
    public void Memory_is_bounded_to_a_thousand_kinds()
    {
        Assert.All(Enumerable.Range(0, 1000), number => Assert.True(IsLogged($"{number}")));

        Assert.Equal([false, true, true], new[] { "2", "another", "2" }.Select(IsLogged));
    }

    private bool IsLogged(string kind) => _limit.ShouldLog(kind, out _);
}
