using Microsoft.Extensions.Time.Testing;
using Raft.Actors.LogLines;

namespace Raft.Tests.Remoting;

public sealed class LineLimitTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly LineLimit<string> _limit;

    public LineLimitTests() => _limit = new(_clock);

    [Fact]
    public void Each_kind_is_logged_once_a_minute_with_the_suppressed_count()
    {
        Assert.Equal([true, false, true], new[] { "a", "a", "b" }.Select(IsLogged));

        _clock.Advance(LineLimit<string>.Interval);

        Assert.True(_limit.IsTold("a", out var suppressed));
        Assert.Equal(1, suppressed);
    }

    [Fact]
    public void Forgotten_kind_is_reported_once_and_logged_again_at_once()
    {
        Assert.True(IsLogged("a") && IsLogged("b"));

        Assert.True(_limit.Forget(static kind => kind == "a"));
        Assert.False(_limit.Forget(static kind => kind == "a"));

        Assert.Equal([true, false], new[] { "a", "b" }.Select(IsLogged));
    }

    /// <summary>Attackers may connect from any number of addresses.</summary>
    [Fact]
    public void Memory_is_bounded_to_a_thousand_kinds()
    {
        Assert.All(Enumerable.Range(0, 1000), number => Assert.True(IsLogged($"{number}")));

        Assert.Equal([false, true, true], new[] { "2", "another", "2" }.Select(IsLogged));
    }

    private bool IsLogged(string kind) => _limit.IsTold(kind, out _);
}
