using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// Reads committed key changes, starting at a revision. Any server responds from the entries that it has applied.
/// </summary>
/// <param name="From">
/// The first index to return, or 0 to watch from now on. With 0, the response holds no changes and its
/// <see cref="ChangesRead.Next"/> follows every entry committed so far; this requires the leader, and fails with
/// <see cref="NotLeader"/> if there is none.
/// </param>
/// <param name="Prefix">The key prefix to filter by; empty for all keys.</param>
/// <remarks>
/// The response is <see cref="ChangesRead"/>, <see cref="ChangesCompacted"/>, or <see cref="InvalidRequest"/> if the state
/// machine does not publish changes. Continue from <see cref="ChangesRead.Next"/>, on this or another server, to receive
/// every change exactly once. Changes are pulled, so a slow reader costs the server no memory.
/// </remarks>
internal sealed record ReadChanges(long From, ReadOnlyMemory<byte> Prefix) : GroupBoundRequest
{
    /// <summary>The upper limit of <see cref="Wait"/>: one minute. Longer values are capped.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long to wait for a change before returning an empty response. The default, zero, returns immediately. A server
    /// without a leader responds with <see cref="Unavailable"/> instead of waiting, because the group may be committing
    /// changes that it never sees.
    /// </summary>
    [Key(2)] public TimeSpan Wait { get; init; }
}

/// <summary>The response to a successful <see cref="ReadChanges"/>.</summary>
/// <param name="Next">The index to pass in the next request. All matching changes below it have been returned.</param>
/// <param name="Changes">A batch of changes in index order; empty if none occurred within the wait time.</param>
internal sealed record ChangesRead(long Next, ImmutableArray<KeyChange> Changes) : IRaftReply
{
    /// <summary>The history to which the indexes refer.</summary>
    public ChangeSource Source { get; init; }
}
