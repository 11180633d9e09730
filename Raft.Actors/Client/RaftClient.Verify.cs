namespace Raft;

/// <summary>On-demand consistency checks of the replicas.</summary>
public sealed partial class RaftClient
{
    private static readonly TimeSpan DefaultVerifyTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan VerifyPollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Starts a consistency check that compares the state of all replicas, and waits for its result
    /// (docs/operations/state-faults.md).
    /// </summary>
    /// <param name="source">
    /// The server whose state is trusted if no state has a majority; none by default. See
    /// <see cref="VerifyReplicas.Source"/>.
    /// </param>
    /// <param name="timeout">The time that the replicas may take to hash their state. The default is 10 minutes.</param>
    /// <param name="cancellationToken">Stops waiting. The check continues.</param>
    /// <returns>The result of this check, or of a later check that superseded it.</returns>
    /// <exception cref="RaftRequestException">The leader refused the check, or no result was available in time.</exception>
    public async Task<ConsistencyCheck> VerifyReplicasAsync(
        ServerId source = default, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var request = new VerifyReplicas { Source = source };
        var started = await RequestAsync<Applied>(request, null, cancellationToken).ConfigureAwait(false);
        using var timer = new CancellationTokenSource(timeout ?? DefaultVerifyTimeout, Time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);
        try
        {
            while (true)
            {
                // Status requests rotate through the servers, so one server that never learns the result cannot stall this
                // loop.
                await Task.Delay(VerifyPollInterval, Time, cancellationToken).ConfigureAwait(false);
                var status = await RequestAsync<RaftStatus>(new GetStatus(), null, deadline.Token).ConfigureAwait(false);
                if (status.Integrity.LastCheck is { } check && check.Index >= started.Index)
                {
                    return check;
                }
            }
        }
        catch (OperationCanceledException exception) when (!cancellationToken.IsCancellationRequested)
        {
            var reason = $"the check at index {started.Index} has no result yet; it will appear in the servers' status";
            throw new RaftRequestException(new DeadlineExceeded(RaftOutcome.Unknown, 1, reason), exception);
        }
    }
}
