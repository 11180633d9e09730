using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Replication;

/// <summary>Counts the round trips that requests take on a long link, in virtual time.</summary>
public sealed class RoundTripTests
{
    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(80);

    // A client sends this to the voter in its own process.
    private static readonly Read DefaultRead = new(1L) { MayBeForwarded = true };

    [Theory]
    [InlineData(3, false, 1, 1.05)]
    [InlineData(3, false, 16, 1.1)]
    [InlineData(3, false, 200, 1.15)]
    [InlineData(3, true, 1, 1.05)]
    [InlineData(3, true, 16, 1.1)]
    [InlineData(3, true, 200, 1.15)]
    [InlineData(5, false, 16, 1.1)]
    [InlineData(5, true, 16, 2.2)]
    public void Default_reads_take_the_fewest_round_trips(int servers, bool isAtFollower, int readers, double limit)
    {
        var sites = new Sites(servers, RoundTrip);
        var caller = sites.At(isAtFollower ? sites.Followers[0] : sites.Leader);
        sites.Repeat(caller, static () => DefaultRead, readers, seconds: 2);

        var times = sites.Repeat(caller, static () => DefaultRead, readers, seconds: 3);

        Assert.InRange(times.Average(static time => time / RoundTrip), Math.Floor(limit), limit);
    }

    [Fact]
    public void Follower_applies_a_write_half_a_round_trip_after_the_leader()
    {
        var sites = new Sites(3, RoundTrip);
        for (var write = 0; write < 30; write++)
        {
            var applied = Assert.IsType<Applied>(sites.Ask(sites.At(sites.Leader), new Apply(1L)).Response);

            var delay = sites.RunUntil(() => sites.Followers.All(one => one.Observe()!.Value.LastApplied >= applied.Index), 1);

            Assert.InRange(delay / RoundTrip, 0.45, 0.55);
        }
    }

    [Fact]
    public void Steady_writes_carry_the_commit_index_themselves()
    {
        var sites = new Sites(3, TimeSpan.Zero);
        var (empty, all) = (0, 0);
        sites.Network.OnSend = (_, message, _) =>
        {
            all += message is AppendEntries ? 1 : 0;
            empty += message is AppendEntries { Entries.IsEmpty: true } ? 1 : 0;
        };

        sites.Repeat(sites.At(sites.Leader), static () => new Apply(1L), callers: 1, seconds: 1);

        Assert.InRange(empty, 0, all / 10);
    }

    [Fact]
    public void Follower_that_lags_forwards_its_reads_and_serves_them_again_when_it_has_caught_up()
    {
        var sites = new Sites(3, RoundTrip);
        var (follower, isLagging) = (sites.Followers[0], true);
        sites.Network.Drop(sites.Leader.Id, follower.Id, message => isLagging && message is AppendEntries);
        sites.Ask(sites.At(sites.Leader), new Apply(1L));

        var first = sites.Ask(sites.At(follower), DefaultRead);
        var lagging = sites.Repeat(sites.At(follower), static () => DefaultRead, callers: 4, seconds: 2);
        isLagging = false;
        sites.Repeat(sites.At(follower), static () => DefaultRead, callers: 4, seconds: 10);
        var caughtUp = sites.Repeat(sites.At(follower), static () => DefaultRead, callers: 4, seconds: 2);

        Assert.Equal(1L, Assert.IsType<ReadResult>(first.Response).Result);
        Assert.InRange(first.Time / RoundTrip, 2, 4.5);
        Assert.InRange(lagging.Average(static time => time / RoundTrip), 2, 2.2);
        Assert.InRange(caughtUp.Average(static time => time / RoundTrip), 1, 1.05);
    }

    [Fact]
    public void Distant_follower_stays_in_contact_while_a_near_one_confirms_many_rounds()
    {
        var sites = new Sites(3, TimeSpan.Zero);
        var (leader, distant) = (sites.Leader, sites.Followers[0]);
        sites.Network.Delay(leader.Id, distant.Id, RoundTrip);
        sites.Network.Delay(distant.Id, leader.Id, RoundTrip);
        RaftStatus? status = null;
        sites.World.Schedule(
            TimeSpan.FromSeconds(1.9), null, () => sites.At(leader)(new GetStatus(), response => status = (RaftStatus)response));

        sites.Repeat(sites.At(leader), static () => DefaultRead, callers: 2, seconds: 2);

        Assert.InRange(status!.Followers.Single(one => one.ServerId == distant.Id).LastContact!.Value.TotalSeconds, 0, 0.4);
    }

    [Fact]
    public void Follower_relays_the_cancellation_of_a_read_that_it_has_forwarded()
    {
        var sites = new Sites(3, RoundTrip);
        var follower = sites.Followers[0];
        sites.Network.Drop(sites.Leader.Id, follower.Id, static message => message is AppendEntries);
        sites.Ask(sites.At(sites.Leader), new Apply(1L));
        List<IRaftRequest> forwarded = [];
        sites.Network.OnSend = (_, message, _) => forwarded.AddRange(message is ForwardedRequest one ? [one.Request] : []);
        sites.At(follower)(DefaultRead with { Id = 7, Timeout = TimeSpan.FromSeconds(1) }, static _ => { });
        sites.RunUntil(() => forwarded.Count == 1, seconds: 1);

        IRaftRequest? relayed = null;
        sites.Network.Lateness = message =>
        {
            relayed ??= message as CancelRead;
            return TimeSpan.Zero;
        };
        sites.At(follower)(new CancelRead(7), static _ => { });

        sites.RunUntil(() => relayed is not null, seconds: 1);
        Assert.InRange(Assert.IsType<Read>(forwarded[0]).Timeout!.Value, TimeSpan.Zero, TimeSpan.FromSeconds(1) - RoundTrip);
        Assert.Equal(new CancelRead(7), relayed);
    }
}
