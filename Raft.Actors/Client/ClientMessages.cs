namespace Raft.Actors.Client;

/// <summary>
/// To a client's actor: have a request answered by the group. Answered once: by the request's own answer, or by a
/// <see cref="RaftFailure"/>, at the latest when the time is over (<see cref="DeadlinePassed"/>).
/// </summary>
/// <param name="Request">The request.</param>
/// <param name="Timeout">How long it may take; null takes the client's setting.</param>
public sealed record ClientRequest(IRaftRequest Request, TimeSpan? Timeout = null)
{
    /// <summary>
    /// A second copy does no harm, although the request is a command. It needs no session then, and goes before all that
    /// waits: a renewal that stands behind thousands of commands comes too late.
    /// </summary>
    internal bool IsIdempotent { get; init; }
}
