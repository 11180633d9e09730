using Raft.Coordination.Messages;

namespace Raft.Coordination.Client;

/// <summary>Polls a resource's wait queue on behalf of a queued claim.</summary>
internal sealed class WaitingLine(ICoordinationGroup group, TimeProvider time, TimeSpan pollInterval)
{
    /// <summary>
    /// Waits until a claim has left the queue, a holder may have expired, or the timeout has elapsed. Polling costs a read
    /// but no log entry. The coordinator detects an expired holder only when it applies an entry, so the caller must then
    /// send its command again.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="claim">The queued claim.</param>
    /// <param name="waiting">The result of the claim's last acquire command.</param>
    /// <param name="left">The maximum time to wait.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task TurnAsync(string name, Claim claim, Waiting waiting, TimeSpan left, CancellationToken cancellation)
    {
        var begun = time.GetTimestamp();
        var longest = TimeSpan.FromMilliseconds(Math.Min(waiting.NextExpiry, left.TotalMilliseconds));
        while (time.GetElapsedTime(begun) < longest)
        {
            await Task.Delay(pollInterval, time, cancellation).ConfigureAwait(false);
            var resource = await group.InspectAsync(name, cancellation).ConfigureAwait(false);
            if (!resource.Waiting.Contains(claim))
            {
                return;
            }
        }
    }
}
