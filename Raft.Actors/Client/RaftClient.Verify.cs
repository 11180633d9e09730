namespace Raft.Actors.Client;

/// <summary>Consistency checks on demand.</summary>
public sealed partial class RaftClient
{
    private static readonly TimeSpan DefaultVerifyTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan VerifyPollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Compares the states of all replicas now, and returns the result (docs/integrity.md).</summary>
    /// <param name="source">See <see cref="VerifyReplicas.Source"/>; none by default.</param>
    /// <param name="timeout">How long the replicas may take to hash their states; 10 minutes by default.</param>
    /// <param name="cancellation">Stops waiting. The check goes on.</param>
    /// <returns>The result of this check, or of a later one that has replaced it.</returns>
    /// <exception cref="RaftRequestException">The leader refused the check, or there was no result in time.</exception>
    public async Task<ConsistencyCheck> VerifyReplicasAsync(
        ServerId source = default, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        var request = new VerifyReplicas { Source = source };
        var started = await RequestAsync<Applied>(request, null, cancellation).ConfigureAwait(false);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout ?? DefaultVerifyTimeout);
        try
        {
            while (true)
            {
                // Requests for the status go to the servers in turn, so an isolated one does not hold this up.
                await Task.Delay(VerifyPollInterval, deadline.Token).ConfigureAwait(false);
                var status = await RequestAsync<RaftStatus>(new GetStatus(), null, deadline.Token).ConfigureAwait(false);
                if (status.Integrity.LastCheck is { } check && check.Index >= started.Index)
                {
                    return check;
                }
            }
        }
        catch (OperationCanceledException late) when (!cancellation.IsCancellationRequested)
        {
            var reason = $"the check of index {started.Index} has no result yet; it will be in the servers' status";
            throw new RaftRequestException(new DeadlinePassed(Outcome.Unknown, 1, reason), late);
        }
    }
}
