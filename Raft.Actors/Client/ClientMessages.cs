using System.Diagnostics;
using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;

namespace Raft.Messages;

/// <summary>
/// A request with its own timeout or context, for actors that send to <see cref="RaftClient.Actor"/>. The sender receives
/// exactly one response: the request's result or a <see cref="RaftFailure"/>, which is <see cref="DeadlineExceeded"/> if the
/// timeout expires.
/// </summary>
/// <param name="Request">The request to send to the group.</param>
/// <param name="Timeout">
/// The time limit, including retries. The default, <see langword="null"/>, uses <see cref="RaftClientSettings.Timeout"/>.
/// </param>
/// <remarks>A server's actor does not accept this message.</remarks>
public sealed record ClientRequest(IRaftRequest Request, TimeSpan? Timeout = null)
{
    /// <summary>
    /// Any object by which the sender recognizes the response, which then arrives as a <see cref="ClientResponse"/>. It never
    /// leaves this process, so it need not be serializable. With the default, null, the response is not wrapped.
    /// </summary>
    public object? Context { get; init; }

    /// <summary>
    /// Whether the command is safe to apply twice. It then needs no session and bypasses the client's queue, because a lease
    /// renewal queued behind thousands of commands would arrive too late.
    /// </summary>
    internal bool IsIdempotent { get; init; }

    /// <summary>The treatment of a command while the group sheds load.</summary>
    internal OverloadPolicy OnOverload { get; init; }

    /// <summary>The poll if the request belongs to a watch; otherwise null.</summary>
    internal WatchPoll? Poll { get; init; }

    /// <summary>Ends a read, also at its server. Other requests go on, so that their outcome is settled.</summary>
    internal CancellationToken Cancellation { get; init; }

    /// <summary>The span of a call that a task awaits. The client's actor adds the retries and the failure to it.</summary>
    internal Activity? Span { get; init; }

    /// <summary>Returns the reference through which the request's sender gets its response.</summary>
    internal IActorRef ResponseRefOf(IActorRef sender) => Context is null ? sender : WithContext(sender, Context);

    private static WrappingRef WithContext(IActorRef sender, object context) =>
        new(sender, "context", response => new ClientResponse(response, context));
}

/// <summary>A client's treatment of a command while its group sheds load.</summary>
internal enum OverloadPolicy
{
    /// <summary>The command fails with <see cref="Overloaded"/> if it cannot be served in time.</summary>
    Shed,

    /// <summary>The command's timeout restarts whenever the client's session has applied another. For streams.</summary>
    Wait,

    /// <summary>The command goes ahead of those that wait in the client. For operators.</summary>
    Overtake,

    /// <summary>
    /// The command is sent in a second session, so that it waits for no other kind of command. For renewals that must not be
    /// applied twice.
    /// </summary>
    Bypass,
}

/// <summary>The response to a <see cref="ClientRequest"/> that has a <see cref="ClientRequest.Context"/>.</summary>
/// <param name="Response">The request's result, such as <see cref="Applied"/>, or a <see cref="RaftFailure"/>.</param>
/// <param name="Context">The request's context.</param>
public sealed record ClientResponse(object Response, object Context) : INoSerializationVerificationNeeded;

/// <summary>Identifies one poll of a watch.</summary>
/// <param name="Number">The poll's sequence number within the watch, which rotates the polls through the servers.</param>
/// <param name="From">The first index that the poll requests.</param>
/// <param name="Source">The history to which that index refers; the default before the first response.</param>
internal sealed record WatchPoll(long Number, long From, ChangeSource Source)
{
    /// <summary>Whether the first attempt goes to the leader, which applies an entry before its followers learn to.</summary>
    public bool PrefersLeader { get; init; }

    /// <summary>Returns the response, or <see cref="ChangesCompacted"/> if its changes belong to another history.</summary>
    public object Check(object response) =>
        response is ChangesRead read && !read.Source.Continues(Source) ? new ChangesCompacted(From) : response;
}

/// <summary>
/// Sends a request once to one of the client's current servers, which responds to the sender directly. It is dropped if there
/// is no server at that position (<see cref="KnownServers.At"/>).
/// </summary>
internal sealed record ServerRequest(int Position, object Request) : INoSerializationVerificationNeeded;

/// <summary>Lets a client join another cluster. The simulation sends it, instead of restarting the client's process.</summary>
internal sealed record ForgetCluster : INoSerializationVerificationNeeded;

/// <summary>Sends a request once to the server with an address, which responds to the sender.</summary>
internal sealed record AddressedRequest(string Address, IRaftRequest Request) : INoSerializationVerificationNeeded;
