namespace Raft.Actors.Protocol;

/// <summary>
/// Asks the leader for a read index: the index that the sender must apply before it can serve reads (dissertation 6.4).
/// </summary>
/// <param name="Header">The header, with the sender's term. In the leader's term, it confirms the leader.</param>
/// <param name="Sequence">
/// The sequence number, echoed in the response. Each incarnation of a node starts at a random value.
/// </param>
internal sealed record RequestReadIndex(PeerHeader Header, long Sequence) : IPeerMessage;

/// <summary>
/// The response to <see cref="RequestReadIndex"/>, sent once a quorum has confirmed leadership since the request was sent. A
/// server that is not the leader, or that steps down, does not respond, and the sender retries.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Sequence">The sequence number of the request.</param>
/// <param name="Index">
/// The leader's commit index, which covers every entry that was committed before the request was sent.
/// </param>
internal sealed record ReadIndexResponse(PeerHeader Header, long Sequence, long Index) : IPeerResponse;
