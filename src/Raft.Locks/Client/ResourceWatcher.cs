using Raft.Actors.Common.Dispatch;
using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>
/// Waits for changes of resources. Each wait is a read, and then a long poll for what follows that read. A poll lasts about a
/// second, which is therefore the most that a lost notification can cost.
/// </summary>
/// <param name="group">The lock group.</param>
/// <param name="time">The clock.</param>
/// <param name="retryInterval">The pause after a poll that has failed.</param>
internal sealed class ResourceWatcher(ICoordinationGroup group, TimeProvider time, TimeSpan retryInterval)
{
    /// <summary>Waits until a claim has left the queue, a holder may have expired, or the timeout has elapsed.</summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="claim">The queued claim.</param>
    /// <param name="waiting">The result of the claim's last acquire command.</param>
    /// <param name="timeout">The maximum time to wait.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The fencing token if the claim has just been granted; null if the caller must send its command again.</returns>
    public async Task<long?> WaitForTurnAsync(
        string name, LockClaim claim, Waiting waiting, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        var maxWait = TimeSpan.FromMilliseconds(Math.Min(waiting.NextExpiry, timeout.TotalMilliseconds));
        var key = LockChanges.KeyOf(name, claim);
        while (time.GetElapsedTime(startedAt) < maxWait)
        {
            var resource = await group.InspectAsync(name, cancellationToken).ConfigureAwait(false);
            if (!resource.Waiting.Contains(claim))
            {
                return null;
            }

            var remaining = maxWait - time.GetElapsedTime(startedAt);
            if (await PollAsync(key, resource, remaining, cancellationToken).ConfigureAwait(false) is [var grant, ..])
            {
                return LockChanges.TokenOf(grant);
            }
        }

        return null;
    }

    /// <summary>Waits until the holders may differ from those that were read.</summary>
    public Task WaitForHoldersAsync(string name, ResourceInfo read, CancellationToken cancellationToken) =>
        PollAsync(LockChanges.KeyOfHolders(name), read, TimeSpan.MaxValue, cancellationToken);

    private async Task<ImmutableArray<KeyChange>> PollAsync(
        byte[] key, ResourceInfo read, TimeSpan maxWait, CancellationToken cancellationToken)
    {
        try
        {
            var wait = maxWait > TimeSpan.Zero ? maxWait : TimeSpan.Zero;
            return await group.PollAsync(key, read.Revision, wait, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftRequestException)
        {
            // The caller's next read finds the change, or reports the outage.
            await time.DelayAsync(retryInterval, cancellationToken).ConfigureAwait(false);
            return [];
        }
    }
}
