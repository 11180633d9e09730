namespace Raft.Messages;

/// <summary>A replica's outbox, as health checks and metrics see it.</summary>
/// <param name="Count">The number of undelivered messages.</param>
/// <param name="Bytes">Their size, as <c>raft.outbox.max-bytes</c> counts it.</param>
/// <param name="OldestId">The ID of the message that has waited longest; null if there is none.</param>
/// <param name="OldestSince">When that message began to wait, on the monotonic clock.</param>
/// <param name="LastFailure">Why the last attempt to deliver it failed; null if none has, or if this is a follower.</param>
internal sealed record OutboxStatus(int Count, long Bytes, string? OldestId, TimeSpan OldestSince, string? LastFailure)
{
    public static readonly OutboxStatus Empty = new(0, 0, null, TimeSpan.Zero, null);

    public TimeSpan AgeAt(TimeSpan now) => OldestId is null ? TimeSpan.Zero : now - OldestSince;
}
