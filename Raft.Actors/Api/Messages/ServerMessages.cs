using MessagePack;

namespace Raft.Messages;

/// <summary>
/// Waits until the leader has applied all earlier log entries. The response is <see cref="Applied"/> with no result, or a
/// <see cref="RaftFailure"/>.
/// </summary>
public sealed record ApplyBarrier : GroupBoundRequest
{
    /// <summary>How long the barrier may wait to be accepted into the log; see <see cref="Apply.EnqueueTimeout"/>.</summary>
    [Key(0)] public TimeSpan? EnqueueTimeout { get; init; }
}

/// <summary>
/// Verifies that the receiving node is still the leader. The response is <see cref="LeaderVerified"/> once a quorum has
/// confirmed its leadership after the request arrived, or a <see cref="RaftFailure"/>.
/// </summary>
public sealed record VerifyLeader : GroupBoundRequest;

/// <summary>Requests the current leader. Any node responds immediately with <see cref="LeaderInfo"/>.</summary>
public sealed record GetLeader : GroupBoundRequest;

/// <summary>
/// Shuts the node down gracefully. The node responds to its pending requests, and then with <see cref="ShutdownComplete"/>. A
/// request from another process is rejected with <see cref="InvalidRequest"/> unless <c>raft.accept-remote-shutdown</c> is
/// on.
/// </summary>
public sealed record Shutdown : IRaftRequest
{
    /// <summary>
    /// Whether the request came from another process. The sender's path is no evidence, because a remote sender can name any
    /// local actor.
    /// </summary>
    internal bool IsRemote { get; init; }

    /// <summary>
    /// Whether the actor system is stopping too. Until it has stopped, requests are rejected immediately with
    /// <see cref="ShuttingDown"/>.
    /// </summary>
    internal bool IsSystemShutdown { get; init; }
}

/// <summary>
/// The successful response to <see cref="VerifyLeader"/>: the node was the leader at some point after the request arrived.
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="CommitIndex">
/// The commit index at the time of confirmation, which is at least the commit index when the request arrived.
/// </param>
public sealed record LeaderVerified(long Term, long CommitIndex) : IRaftReply;

/// <summary>The response to <see cref="GetLeader"/>: the leader as known to the responding node.</summary>
/// <param name="Term">The node's current term.</param>
/// <param name="LeaderId">The leader's id; none if no leader is known.</param>
/// <param name="LeaderAddress">
/// The address that the leader's messages come from, which may be newer than the one in the configuration; null if unknown.
/// </param>
public sealed record LeaderInfo(long Term, ServerId LeaderId, string? LeaderAddress) : IRaftReply
{
    /// <summary>The requests that the responding server handles; null if they are not known.</summary>
    [Key(3)] internal RequestContract? Contract { get; init; }
}

/// <summary>The response to <see cref="Shutdown"/>: the node has stopped, and its journal is closed.</summary>
public sealed record ShutdownComplete : IRaftReply;

/// <summary>
/// A placeholder for a received request that could not be deserialized, because of an unlisted type or malformed bytes. The
/// node logs it, refuses it and changes nothing. It is never sent.
/// </summary>
/// <param name="Reason">The deserialization error.</param>
internal sealed record UnreadableRequest(string Reason) : IRaftRequest
{
    /// <summary>Whether only the application's command is unreadable, so that another build may read it.</summary>
    public bool IsCommand { get; init; }
}
