using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>Polls a resource's wait queue on behalf of a queued claim.</summary>
internal sealed class WaitQueuePoller(ICoordinationGroup group, TimeProvider time, TimeSpan pollInterval)
{
    /// <summary>
    /// Waits until a claim has left the queue, a holder may have expired, or the timeout has elapsed. Polling costs a read
    /// but no log entry. The coordinator detects an expired holder only when it applies an entry, so the caller must then
    /// send its command again.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="claim">The queued claim.</param>
    /// <param name="waiting">The result of the claim's last acquire command.</param>
    /// <param name="timeout">The maximum time to wait.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task WaitForTurnAsync(
        string name, LockClaim claim, Waiting waiting, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        var maxWait = TimeSpan.FromMilliseconds(Math.Min(waiting.NextExpiry, timeout.TotalMilliseconds));
        while (time.GetElapsedTime(startedAt) < maxWait)
        {
            await Task.Delay(pollInterval, time, cancellationToken).ConfigureAwait(false);
            var resource = await group.InspectAsync(name, cancellationToken).ConfigureAwait(false);
            if (!resource.Waiting.Contains(claim))
            {
                return;
            }
        }
    }
}
