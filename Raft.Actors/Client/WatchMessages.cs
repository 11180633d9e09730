using System.Runtime.CompilerServices;
using Raft.Actors.Client;

namespace Raft.Messages;

/// <summary>
/// Subscribes an actor to committed key changes, in log order and without gaps, even if servers fail. Send it to
/// <see cref="RaftClient.Actor"/>. Keys and values are the bytes that a low-level state machine has published; for the rows of a
/// table, send <c>WatchTable</c> or <c>FollowTable</c> instead.
/// </summary>
/// <param name="Subscriber">
/// The actor that receives the changes. It must be local; other processes need their own client. The watch ends when the
/// subscriber stops.
/// </param>
/// <param name="From">The first revision to report, 1 for the group's first change, or 0 for changes from now on.</param>
/// <param name="Prefix">The key prefix to watch. The default, an empty prefix, matches all keys.</param>
/// <remarks>
/// The subscriber receives <see cref="WatchStarted"/>, any number of <see cref="KeysChanged"/>, and finally
/// <see cref="WatchEnded"/>. Their sender is the watch's own actor, which the subscriber can monitor with
/// <c>Context.Watch</c>. A request with the same subscriber and prefix replaces the earlier watch.
/// </remarks>
public sealed record Watch(IActorRef Subscriber, long From, ReadOnlyMemory<byte> Prefix = default) : IWatchRequest
{
    object IWatchRequest.GetScope() => Convert.ToHexString(Prefix.Span);

    IAsyncEnumerable<WatchStep> IWatchRequest.ReadStepsAsync(RaftClient client) => ReadAsync(client);

    private async IAsyncEnumerable<WatchStep> ReadAsync(
        RaftClient client, [EnumeratorCancellation] CancellationToken stop = default)
    {
        yield return new WatchStep(Message: null, From);
        var reads = client.ReadChangesAsync(From, source: default, Prefix, client.Settings.WatchWait, stop);
        await foreach (var (next, changes) in reads.ConfigureAwait(false))
        {
            yield return new WatchStep(changes.IsEmpty ? null : new KeysChanged(changes, next), next);
        }
    }
}

/// <summary>Notifies a subscriber that its watch has started. The sender is the watch's actor.</summary>
public sealed record WatchStarted;

/// <summary>Ends a watch. The subscriber sends it to the watch's actor, and receives no response.</summary>
public sealed record StopWatching;

/// <summary>
/// Delivers a batch of committed changes to a subscriber, in log order and without gaps. The next batch is sent after the
/// subscriber responds with <see cref="ContinueWatch"/>.
/// </summary>
/// <param name="Changes">The changes in index order; never empty.</param>
/// <param name="Next">The revision from which to resume watching after these changes have been processed.</param>
public sealed record KeysChanged(ImmutableArray<KeyChange> Changes, long Next);

/// <summary>
/// Acknowledges a message with changes, such as <see cref="KeysChanged"/>, and requests the next one. The subscriber sends it to
/// that message's sender.
/// </summary>
public sealed record ContinueWatch;

/// <summary>
/// Notifies a subscriber that it gets no more changes. It is not sent if the subscriber stops, sends <see cref="StopWatching"/>,
/// or repeats its request. Only a <c>FollowTable</c> then starts over by itself, unless it was refused.
/// </summary>
/// <param name="Next">The revision from which to resume watching. All earlier changes were delivered.</param>
/// <param name="End">The reason why the watch ended.</param>
/// <param name="Reason">A human-readable description of the reason.</param>
public sealed record WatchEnded(long Next, WatchEnd End, string Reason)
{
    /// <summary>
    /// For <see cref="WatchEnd.Compacted"/>, the index up to which the changes are no longer available on any server that was
    /// tried. Read the current state, and watch again from the revision after that read.
    /// </summary>
    public long CompactedIndex { get; init; }

    internal static WatchEnded ByFailure(long next, RaftFailure failure) => failure switch
    {
        ChangesCompacted compacted =>
            new(next, WatchEnd.Compacted, compacted.Message) { CompactedIndex = compacted.CompactedIndex },
        DeadlineExceeded timeout => new(next, WatchEnd.TimedOut, timeout.Reason),
        InvalidRequest invalid => new(next, WatchEnd.Refused, invalid.Reason),
        _ => new(next, WatchEnd.Refused, failure.Message),
    };

    internal static WatchEnded BySlowSubscriber(long next, TimeSpan timeout) =>
        new(next, WatchEnd.TooSlow, $"the subscriber has not sent ContinueWatch for {timeout.TotalSeconds:0.#} s");
}

/// <summary>The reason why a watch ended.</summary>
public enum WatchEnd : byte
{
    /// <summary>The next changes are no longer available, because they were compacted or are too old.</summary>
    /// <remarks>
    /// A watch also ends this way if its group was bootstrapped again: a new group's revisions start from the clock, and so are
    /// higher than the old ones.
    /// </remarks>
    Compacted = 0,

    /// <summary>
    /// The subscriber did not send <see cref="ContinueWatch"/> within <see cref="RaftClientSettings.WatchAckTimeout"/>.
    /// </summary>
    TooSlow = 1,

    /// <summary>
    /// The request is invalid, the client has too many watches, the group's state machine has no change feed, or the subscriber
    /// would misread a table's rows.
    /// </summary>
    Refused = 2,

    /// <summary>
    /// No server with a leader has responded for <see cref="RaftClientSettings.WatchTimeout"/>. Watch again from
    /// <see cref="WatchEnded.Next"/>, or read the state anew if the group was bootstrapped again meanwhile.
    /// </summary>
    TimedOut = 3,
}
