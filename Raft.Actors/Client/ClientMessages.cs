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

    /// <summary>Set if the request belongs to a stream: a watch, or a query that reads page by page.</summary>
    internal WatchPoll? Poll { get; init; }

    /// <summary>Refuses a watch that began in another incarnation of the group, because its index means nothing here.</summary>
    /// <param name="identity">The group's current identity; null if it is not known.</param>
    internal ChangesForgotten? RefusalBy(string? identity) =>
        Poll?.GroupIdentity is { } known && identity is not null && known != identity && Request is ReadChanges read
            ? new ChangesForgotten(read.From)
            : null;
}

/// <summary>One request of a watch.</summary>
/// <param name="Number">Counts the watch's requests, which go to the servers in turn.</param>
/// <param name="GroupIdentity">The identity of the group that the watch's index belongs to; null if it is not known.</param>
internal sealed record WatchPoll(long Number, string? GroupIdentity)
{
    /// <summary>Adds the group's identity to a successful response.</summary>
    public static object Stamp(object response, string? identity) => response switch
    {
        ChangesRead read => read with { GroupIdentity = identity },
        ReadResult read => read with { GroupIdentity = identity },
        _ => response,
    };
}

/// <summary>
/// Sends a request once to one of the client's current servers, which responds to the sender directly. It is dropped if there
/// is no server at that position (<see cref="KnownServers.At"/>).
/// </summary>
internal sealed record ServerRequest(int Position, object Request) : INoSerializationVerificationNeeded;
