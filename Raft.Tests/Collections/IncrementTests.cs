using Raft.Collections;
using Raft.TestKit;

namespace Raft.Tests.Collections;

/// <summary>Tests increments and watches through the test kit's dictionaries.</summary>
public sealed class IncrementTests
{
    private readonly RaftTestGroup _group = RaftTestGroup.ForDictionaries();

    [Fact]
    public async Task Increment_keeps_the_time_of_the_first_and_starts_again_after_it()
    {
        var visits = _group.GetDictionary<string, int>("visits");

        Assert.Equal(2, await visits.IncrementAsync("a", 2, TimeSpan.FromSeconds(10)));
        _group.Advance(TimeSpan.FromSeconds(6));
        Assert.Equal(-1, await visits.IncrementAsync("a", -3, TimeSpan.FromSeconds(10)));
        Assert.Equal(-1, (await visits.GetAsync("a"))!.Value);
        _group.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal(1, await visits.IncrementAsync("a", 1));
        Assert.Null((await visits.GetAsync("a"))!.TimeToLive);
    }

    [Fact]
    public async Task Increment_beyond_the_type_or_of_a_text_changes_nothing()
    {
        var numbers = _group.GetDictionary<string, int>("d");
        await numbers.SetAsync("full", int.MaxValue);
        await _group.GetDictionary<string, string>("d").SetAsync("text", "secret");

        await Assert.ThrowsAsync<OverflowException>(() => numbers.IncrementAsync("full", 1));
        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => numbers.IncrementAsync("text", 1));

        Assert.Equal(int.MaxValue, (await numbers.GetAsync("full"))!.Value);
        Assert.IsType<InvalidRequest>(refused.Failure);
        Assert.Equal("d/text", refused.Data["Key"]);
    }

    [Fact]
    public async Task Watch_runs_the_group_until_a_key_expires_and_fails_if_nothing_changes()
    {
        var codes = _group.GetDictionary<string, string>("codes");
        var version = await codes.SetAsync("a", "1", TimeSpan.FromSeconds(5));
        await using var changes = codes.WatchAfterAsync(version).GetAsyncEnumerator();

        Assert.True(await changes.MoveNextAsync());
        Assert.True(changes.Current.IsExpired);
        await Assert.ThrowsAsync<RaftRequestException>(async () => await changes.MoveNextAsync());
    }
}
