using Raft.Actors.Node.Consensus.Membership;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.Membership;

/// <summary>Tests the catch-up rounds of a new server (dissertation 4.2.1).</summary>
public sealed class CatchUpTests
{
    private readonly CatchUp _catchUp = new(
        1000, Milliseconds(0), electionTimeout: Milliseconds(100), timeout: Milliseconds(1000));

    [Fact]
    public void Server_missing_entries_of_the_current_round_is_not_caught_up()
    {
        Assert.False(_catchUp.IsCaughtUp(999, 1000, Milliseconds(10)));
        Assert.Equal(1, _catchUp.Rounds);
    }

    [Fact]
    public void Round_shorter_than_an_election_timeout_completes_catch_up() =>
        Assert.True(_catchUp.IsCaughtUp(1000, 1500, Milliseconds(100)));

    [Fact]
    public void Round_longer_than_an_election_timeout_starts_another_round()
    {
        Assert.False(_catchUp.IsCaughtUp(1000, 1200, Milliseconds(101)));
        Assert.Equal(2, _catchUp.Rounds);
        Assert.False(_catchUp.IsCaughtUp(1199, 1250, Milliseconds(150)));
        Assert.True(_catchUp.IsCaughtUp(1200, 1250, Milliseconds(201)));
    }

    [Fact]
    public void Slow_round_completes_catch_up_if_no_entries_remain() =>
        Assert.True(_catchUp.IsCaughtUp(1000, 1000, Milliseconds(500)));

    [Fact]
    public void Catch_up_expires_after_its_timeout()
    {
        Assert.False(_catchUp.HasTimedOut(Milliseconds(999)));
        Assert.True(_catchUp.HasTimedOut(Milliseconds(1000)));
    }

    [Fact]
    public void Only_progress_extends_the_timeout()
    {
        var minute = TimeSpan.FromMinutes(1);
        var catchUp = new CatchUp(lastIndex: 100, TimeSpan.Zero, TimeSpan.FromSeconds(1), timeout: 2 * minute);

        catchUp.RecordProgress(matchIndex: 0, snapshotBytes: 500, minute);
        Assert.False(catchUp.HasTimedOut(2 * minute));
        catchUp.RecordProgress(matchIndex: 50, snapshotBytes: 0, 2 * minute);
        catchUp.RecordProgress(matchIndex: 50, snapshotBytes: 0, 3 * minute);

        Assert.False(catchUp.HasTimedOut(3 * minute));
        Assert.True(catchUp.HasTimedOut(4 * minute));
    }
}
