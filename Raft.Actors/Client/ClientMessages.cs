using Raft.Actors.Client;

namespace Raft.Messages;

/// <summary>
/// A request with its own timeout, for actors that send to <see cref="RaftClient.Actor"/>. The sender receives exactly one
/// response: the request's result or a <see cref="RaftFailure"/>, which is <see cref="DeadlineExceeded"/> if the timeout
/// expires.
/// </summary>
/// <param name="Request">The request to send to the group.</param>
/// <param name="Timeout">
/// The time limit, including retries. The default, <see langword="null"/>, uses <see cref="RaftClientSettings.Timeout"/>.
/// </param>
public sealed record ClientRequest(IRaftRequest Request, TimeSpan? Timeout = null)
{
    /// <summary>
    /// Whether the command is safe to apply twice. It then needs no session and bypasses the client's queue, because a lease
    /// renewal queued behind thousands of commands would arrive too late.
    /// </summary>
    internal bool IsIdempotent { get; init; }

    /// <summary>
    /// The poll's number and group identity if the request belongs to a watch or to a query that reads page by page;
    /// otherwise null.
    /// </summary>
    internal WatchPoll? Poll { get; init; }

    /// <summary>
    /// Returns a failure if the request's watch began before the group was bootstrapped again, because its index refers to
    /// the old group's log. Returns null otherwise.
    /// </summary>
    /// <param name="identity">The group's current identity; null if it is not known.</param>
    internal ChangesCompacted? CheckGroupIdentity(string? identity) =>
        Poll?.GroupIdentity is { } watchIdentity && identity is not null && watchIdentity != identity
        && Request is ReadChanges read
            ? new ChangesCompacted(read.From)
            : null;
}

/// <summary>Identifies one poll of a watch.</summary>
/// <param name="Number">The poll's sequence number within the watch, which rotates the polls through the servers.</param>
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

/// <summary>Sends a request once to the server with an address, which responds to the sender.</summary>
internal sealed record AddressedRequest(string Address, IRaftRequest Request) : INoSerializationVerificationNeeded;
