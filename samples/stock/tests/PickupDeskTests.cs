using Raft.TestKit;
using Xunit;

namespace Samples.Stock.Tests;

/// <summary>Tests two processes' desks on one group, in virtual time.</summary>
public sealed class PickupDeskTests
{
    private readonly RaftTestGroup _group = RaftTestGroup.ForDictionaries();

    [Fact]
    public async Task A_code_works_once_and_for_five_minutes_although_the_leader_dies()
    {
        var desk = OpenDesk();
        var used = await desk.IssueAsync("A1");
        var late = await desk.IssueAsync("A2");

        _group.Advance(TimeSpan.FromMinutes(4));
        _group.Kill(_group.Leader);
        Assert.True(await OpenDesk().RedeemAsync("A1", used));
        Assert.False(await desk.RedeemAsync("A1", used));

        _group.Advance(TimeSpan.FromMinutes(1));
        Assert.False(await desk.RedeemAsync("A2", late));
    }

    [Fact]
    public async Task A_flag_closes_every_desk()
    {
        var code = await OpenDesk().IssueAsync("A1");

        await _group.GetDictionary<string, bool>("flags").SetAsync(PickupDesk.ClosedFlag, true);

        Assert.False(await OpenDesk().RedeemAsync("A1", code));
    }

    [Fact]
    public async Task All_desks_together_allow_three_attempts_a_minute()
    {
        bool[] admitted = [await TryAsync(), await TryAsync(), await TryAsync(), await TryAsync()];
        Assert.Equal([true, true, true, false], admitted);

        _group.Advance(TimeSpan.FromMinutes(1));

        Assert.True(await TryAsync());

        async Task<bool> TryAsync() => (await OpenDesk().CreateLimiter("A1").AcquireAsync()).IsAcquired;
    }

    private PickupDesk OpenDesk() => new(
        _group.GetDictionary<string, string>("codes"),
        _group.GetDictionary<string, bool>("flags"),
        _group.GetDictionary<string, long>("attempts"));
}
