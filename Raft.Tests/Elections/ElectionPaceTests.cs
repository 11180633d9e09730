using Raft.Actors.Elections;

namespace Raft.Tests.Elections;

public sealed class ElectionPaceTests
{
    [Fact]
    public void A_seconds_elections_may_begin_at_once_and_a_long_calm_saves_no_more()
    {
        var pace = new ElectionPace();

        Assert.Equal(ElectionPace.PerSecond, Begun(100));
        Assert.Equal(ElectionPace.PerSecond / 2, Begun(100.5));
        Assert.Equal(ElectionPace.PerSecond, Begun(1000));

        int Begun(double second) => Enumerable.Range(0, 1000).Count(_ => pace.TryBegin(TimeSpan.FromSeconds(second)));
    }
}
