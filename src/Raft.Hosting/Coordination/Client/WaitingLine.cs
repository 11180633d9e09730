using Raft.Coordination.Messages;

namespace Raft.Coordination.Client;

/// <summary>Watches the lines of those who wait.</summary>
/// <param name="group">The group.</param>
/// <param name="time">The time.</param>
/// <param name="pollInterval">How often to look.</param>
internal sealed class WaitingLine(ICoordinationGroup group, TimeProvider time, TimeSpan pollInterval)
{
    /// <summary>
    /// Waits until it may be a claim's turn. Looking costs the group a read and no entry. When a holder's time is over, only
    /// another entry makes the coordinator see it; so then the caller asks again.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="claim">The claim that stands in line.</param>
    /// <param name="waiting">The answer that it got.</param>
    /// <param name="left">How long it waits at most.</param>
    /// <param name="cancellation">Ends the wait.</param>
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
