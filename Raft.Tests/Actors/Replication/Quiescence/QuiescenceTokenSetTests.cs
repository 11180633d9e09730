using Raft.Actors.Replication.Quiescence;

namespace Raft.Tests.Actors.Replication.Quiescence;

public sealed class QuiescenceTokenSetTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly PeerHeader Header = new(ProtocolVersion.Current, "g", new ServerId("n1"), new ServerId("n2"), 2);

    [Fact]
    public void Coalesced_heartbeat_omits_the_tokens_once_both_processes_agree()
    {
        var (first, second) = (With(3, 5), With(5, 3));

        Assert.Equal<ulong>([3, 5], first.CreateHeartbeat().Tokens);
        second.Renew(first.CreateHeartbeat(), Second);
        first.Renew(second.CreateHeartbeat(), Second);

        Assert.Empty(first.CreateHeartbeat().Tokens);
        Assert.Empty(second.CreateHeartbeat().Tokens);
        second.Renew(first.CreateHeartbeat(), 5 * Second);
        Assert.Empty(second.GetExpired(5.5 * Second, TimeSpan.Zero));
    }

    [Fact]
    public void Removing_a_token_on_one_side_expires_only_that_token_on_the_other()
    {
        var (first, second) = (With(3, 5), With(3, 5));
        second.Renew(first.CreateHeartbeat(), Second);
        first.Renew(second.CreateHeartbeat(), Second);

        first.Remove(3);
        second.Renew(first.CreateHeartbeat(), 2 * Second);
        first.Renew(second.CreateHeartbeat(), 2 * Second);

        Assert.Equal(new QuiescenceExpired(3, Second), Assert.Single(second.GetExpired(2.5 * Second, TimeSpan.Zero)).Ended);
        Assert.Empty(first.GetExpired(2.5 * Second, TimeSpan.Zero));
    }

    [Fact]
    public void Tokens_renewed_together_expire_by_their_own_timeouts()
    {
        var tokenSet = With(3);
        tokenSet.TryAdd(RegistrationOf(5) with { Timeout = 9 * Second }, ActorRefs.Nobody, TimeSpan.Zero);
        tokenSet.Renew(With(3, 5).CreateHeartbeat(), Second);

        Assert.Equal(new QuiescenceExpired(3, Second), Assert.Single(tokenSet.GetExpired(2 * Second, TimeSpan.Zero)).Ended);
        Assert.Single(tokenSet.GetExpired(Second, timeSinceLastSend: Second));
    }

    [Fact]
    public void Tokens_are_sent_again_after_one_is_added_and_removed()
    {
        var tokenSet = With(3);
        tokenSet.Renew(With(3).CreateHeartbeat(), Second);

        // The other process may have seen token 5 in the meantime, and agreed on a set that includes it.
        tokenSet.TryAdd(RegistrationOf(5), ActorRefs.Nobody, Second);
        tokenSet.Remove(5);

        Assert.Equal<ulong>([3], tokenSet.CreateHeartbeat().Tokens);
    }

    [Fact]
    public void Coalesced_heartbeat_with_unrelated_tokens_renews_no_token()
    {
        var tokenSet = With(3, 5);

        tokenSet.Renew(With(4, 6).CreateHeartbeat(), Second);

        Assert.Equal(2, tokenSet.GetExpired(Second, TimeSpan.Zero).Count);
    }

    [Fact]
    public void Duplicate_token_or_token_beyond_the_frame_limit_is_rejected()
    {
        var full = With([.. Enumerable.Range(1, CoalescedHeartbeat.MaxTokens).Select(static token => (ulong)token)]);

        Assert.False(full.TryAdd(RegistrationOf(ulong.MaxValue), ActorRefs.Nobody, TimeSpan.Zero));
        Assert.False(With(3).TryAdd(RegistrationOf(3), ActorRefs.Nobody, TimeSpan.Zero));
    }

    private static RegisterQuiescence RegistrationOf(ulong token) => new(token, Address.AllSystems, Header, Second / 10, Second);

    private static QuiescenceTokenSet With(params ulong[] tokens)
    {
        var tokenSet = new QuiescenceTokenSet();
        Assert.All(tokens, token => Assert.True(tokenSet.TryAdd(RegistrationOf(token), ActorRefs.Nobody, TimeSpan.Zero)));
        return tokenSet;
    }
}
