namespace Raft.Actors.Protocol;

/// <summary>
/// The leader's last heartbeat to a follower before an idle group quiesces. From then on, coalesced heartbeats between their
/// two processes prove that both are alive. There is no response: the leader wakes if the follower's coalesced heartbeats do
/// not arrive.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Token">
/// Identifies this quiescent period of the two servers. It is random, so no other process can renew it.
/// </param>
internal sealed record Quiesce(PeerHeader Header, ulong Token) : IPeerMessage;

/// <summary>
/// A single heartbeat from one process to another, on behalf of all quiescent groups that they share. There is no response.
/// </summary>
/// <param name="Header">The header of any one of these groups, which is checked against the sender's certificate.</param>
/// <param name="Digest">The sum of the groups' quiescence tokens.</param>
/// <param name="Tokens">The tokens themselves; empty while both processes are known to have the same set.</param>
internal sealed record CoalescedHeartbeat(PeerHeader Header, ulong Digest, ImmutableArray<ulong> Tokens) : IPeerMessage
{
    /// <summary>
    /// The maximum number of quiescence tokens in one message, which fill half of Akka.Remote's default frame. If two
    /// processes share more groups, the additional groups stay awake.
    /// </summary>
    public const int MaxTokens = 8000;
}
