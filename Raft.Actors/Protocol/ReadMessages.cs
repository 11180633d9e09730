namespace Raft.Actors.Protocol;

/// <summary>
/// Asks the leader for a read index: the index that the sender must apply before it can serve reads (dissertation 6.4).
/// </summary>
/// <param name="Header">The header, with the sender's term. The response does not depend on the term.</param>
/// <param name="Sequence">
/// The sequence number, echoed in the response. Each incarnation of a node starts at a random value.
/// </param>
internal sealed record RequestReadIndex(PeerHeader Header, long Sequence) : IPeerMessage;

/// <summary>
/// The response to <see cref="RequestReadIndex"/>, sent once a quorum has confirmed leadership after the request arrived. A
/// server that is not the leader, or that steps down, does not respond, and the sender retries.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Sequence">The sequence number of the request.</param>
/// <param name="Index">
/// The leader's commit index, which covers every entry that was committed before the request was sent.
/// </param>
internal sealed record ReadIndexResponse(PeerHeader Header, long Sequence, long Index) : IPeerResponse;

/// <summary>
/// The failure returned when a read was not confirmed within its timeout (dissertation 6.4). The node may be partitioned from
/// the group, or the entries that the read depends on are not yet committed or applied. It is safe to retry.
/// </summary>
/// <param name="Waited">How long the read waited.</param>
public sealed record ReadTimedOut(TimeSpan Waited) : RaftFailure(Outcome.NotDone)
{
    /// <inheritdoc />
    public override string Message =>
        $"the read was not confirmed within {Waited.TotalMilliseconds:0} ms: the node may be partitioned from the group; "
            + "retry, or use another server";
}

/// <summary>The failure returned when a node cannot serve a read within the requested staleness bound.</summary>
/// <param name="Staleness">
/// The maximum age of the node's state; <see langword="null"/> if the node has never been able to determine it.
/// </param>
/// <param name="MaxStaleness">The requested bound.</param>
public sealed record TooStale(TimeSpan? Staleness, TimeSpan MaxStaleness) : RaftFailure(Outcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => Staleness is { } staleness
        ? $"the node may be {staleness.TotalMilliseconds:0} ms behind, but the maximum staleness is "
            + $"{MaxStaleness.TotalMilliseconds:0} ms; use another server, or allow more staleness"
        : $"the node's staleness is unknown, and the maximum staleness is {MaxStaleness.TotalMilliseconds:0} ms; use another "
            + "server";
}
