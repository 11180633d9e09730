namespace Raft.Actors.Protocol;

/// <summary>
/// A leader's last heartbeat to a follower of a quiet group. From now on the pulses of their two processes say that both live.
/// Not answered: without the follower's pulses the leader wakes again.
/// </summary>
/// <param name="Header">The term is the leader's.</param>
/// <param name="Token">Names this rest of these two servers. It is random, so no other process can vouch for it.</param>
internal sealed record Rest(PeerHeader Header, ulong Token) : IPeerMessage
{
    /// <inheritdoc />
    public IPeerMessage With(PeerHeader header) => this with { Header = header };
}

/// <summary>One process vouches to another for all groups that rest between the two. Not answered.</summary>
/// <param name="Header">The header of any one of these groups, which is held against the sender's certificate.</param>
/// <param name="Digest">The sum of the tokens of these rests.</param>
/// <param name="Tokens">The tokens themselves; empty while both processes are known to have the same.</param>
internal sealed record Pulse(PeerHeader Header, ulong Digest, ImmutableArray<ulong> Tokens) : IPeerMessage
{
    /// <summary>So many tokens take half of Akka.Remote's default frame. Further groups of two processes stay awake.</summary>
    public const int MaxTokens = 8000;

    /// <inheritdoc />
    public IPeerMessage With(PeerHeader header) => this with { Header = header };
}
