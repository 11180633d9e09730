using Raft.Actors.Node.Consensus.Elections;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

public sealed class ElectionTimerTests
{
    [Fact]
    public void Election_timeout_is_randomized_between_one_and_two_times_the_base_timeout()
    {
        var timer = new ElectionTimer(new Random(1));
        var waits = Enumerable.Range(0, 1000).Select(_ => timer.Start(default, Milliseconds(100))).ToArray();
        Assert.All(waits, static wait => Assert.InRange(wait, Milliseconds(100), Milliseconds(200)));
        Assert.True(waits.Distinct().Count() > 900);
        Assert.True(waits.Min() < Milliseconds(110) && waits.Max() > Milliseconds(190));
    }

    [Fact]
    public void Leader_contact_resets_the_election_deadline_with_the_same_randomized_timeout()
    {
        var timer = new ElectionTimer(new Random(1));
        var wait = timer.Start(Milliseconds(1000), Milliseconds(100));
        Assert.Equal(wait, timer.Remaining(Milliseconds(1000)));
        Assert.Equal(wait - Milliseconds(70), timer.Remaining(Milliseconds(1070)));
        timer.Extend(Milliseconds(1070));
        Assert.Equal(wait, timer.Remaining(Milliseconds(1070)));
        Assert.True(timer.Remaining(Milliseconds(1070) + wait) <= TimeSpan.Zero);
        Assert.True(timer.Remaining(Milliseconds(1069) + wait) > TimeSpan.Zero);
    }

    [Fact]
    public void Same_seed_gives_the_same_timeout()
    {
        var (one, other) = (new ElectionTimer(new Random(7)), new ElectionTimer(new Random(7)));
        Assert.Equal(one.Start(default, Milliseconds(100)), other.Start(default, Milliseconds(100)));
    }
}
