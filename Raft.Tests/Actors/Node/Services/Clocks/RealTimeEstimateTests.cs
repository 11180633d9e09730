using Raft.Actors.Node.Services.Clocks;

namespace Raft.Tests.Actors.Node.Services.Clocks;

/// <summary>Tests how a leader decides the difference between its timestamps and the real time.</summary>
public sealed class RealTimeEstimateTests
{
    [Theory]
    [InlineData(null, -5, 5, 2, 2L)]
    [InlineData(0L, 40, 60, 50, 0L)]
    [InlineData(0L, -30_005, -29_995, 0, -29_995L)]
    [InlineData(0L, -5, 30_000, 30_000, 0L)]
    [InlineData(0L, 10_000, 30_000, 30_000, null)]
    [InlineData(null, -5, 30_000, 0, null)]
    public void Offset_holds_until_the_clocks_refute_it_and_is_unknown_while_they_disagree(
        long? current, double lowest, double highest, double own, long? expected) =>
        Assert.Equal(expected, RealTimeEstimate.Update(current, lowest, highest, own));
}
