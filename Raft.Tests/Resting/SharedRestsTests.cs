using Raft.Actors.Resting;

namespace Raft.Tests.Resting;

public sealed class SharedRestsTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly PeerHeader Header = new(ProtocolVersion.Current, "g", new ServerId("n1"), new ServerId("n2"), 2);

    [Fact]
    public void Two_processes_that_agree_name_no_token_again()
    {
        var (one, other) = (With(3, 5), With(5, 3));

        Assert.Equal<ulong>([3, 5], one.NextPulse().Tokens);
        other.Hear(one.NextPulse(), Second);
        one.Hear(other.NextPulse(), Second);

        Assert.Empty(one.NextPulse().Tokens);
        Assert.Empty(other.NextPulse().Tokens);
        other.Hear(one.NextPulse(), 5 * Second);
        Assert.Empty(other.Overdue(5.5 * Second, TimeSpan.Zero));
    }

    [Fact]
    public void A_rest_that_one_side_has_ended_ends_on_the_other_and_no_other_does()
    {
        var (one, other) = (With(3, 5), With(3, 5));
        other.Hear(one.NextPulse(), Second);
        one.Hear(other.NextPulse(), Second);

        one.Remove(3);
        other.Hear(one.NextPulse(), 2 * Second);
        one.Hear(other.NextPulse(), 2 * Second);

        Assert.Equal(new RestEnded(3, Second), Assert.Single(other.Overdue(2.5 * Second, TimeSpan.Zero)).Ended);
        Assert.Empty(one.Overdue(2.5 * Second, TimeSpan.Zero));
    }

    [Fact]
    public void A_rest_that_came_and_went_voids_the_agreement()
    {
        var rests = With(3);
        rests.Hear(With(3).NextPulse(), Second);

        // The other process may have seen token 5 in the meantime, and agreed on a set that includes it.
        rests.TryAdd(RestOf(5), ActorRefs.Nobody, Second);
        rests.Remove(5);

        Assert.Equal<ulong>([3], rests.NextPulse().Tokens);
    }

    [Fact]
    public void A_third_process_vouches_for_nothing()
    {
        var rests = With(3, 5);

        rests.Hear(With(4, 6).NextPulse(), Second);

        Assert.Equal(2, rests.Overdue(Second, TimeSpan.Zero).Count);
    }

    [Fact]
    public void A_pulse_never_outgrows_a_frame_and_a_token_counts_once()
    {
        var full = With([.. Enumerable.Range(1, Pulse.MaxTokens).Select(static token => (ulong)token)]);

        Assert.False(full.TryAdd(RestOf(ulong.MaxValue), ActorRefs.Nobody, TimeSpan.Zero));
        Assert.False(With(3).TryAdd(RestOf(3), ActorRefs.Nobody, TimeSpan.Zero));
    }

    private static BeginRest RestOf(ulong token) => new(token, Address.AllSystems, Header, Second / 10, Second);

    private static SharedRests With(params ulong[] tokens)
    {
        var rests = new SharedRests();
        Assert.All(tokens, token => Assert.True(rests.TryAdd(RestOf(token), ActorRefs.Nobody, TimeSpan.Zero)));
        return rests;
    }
}
