using Raft.Actors.Common.Dispatch;
using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>
/// The claim of an owner that is registered for one request, as an HTTP client's is. That takes one command, or three in a group
/// below <see cref="GroupLevel.EnteringAcquire"/>.
/// </summary>
/// <param name="group">The lock group.</param>
/// <param name="acquire">The claim.</param>
/// <param name="timeToLive">The milliseconds for which the owner lives unless its claim is granted.</param>
/// <param name="send">Applies a command. It must not give up when the client does, or nobody would know the result.</param>
internal sealed class RequestClaim(
    ICoordinationGroup group, Acquire acquire, long timeToLive, Func<CoordinationCommand, Task<CoordinationResult>> send)
{
    /// <summary>The pause after a request that has failed.</summary>
    public static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    // 0 unless the group's level has made a command of its own necessary.
    private long _incarnation;
    private bool _hasDeparted;

    /// <summary>Whether the group has responded, and so may have registered the owner.</summary>
    public bool HasEntered { get; private set; }

    /// <summary>The last result, if it has left the claim in the queue.</summary>
    public Waiting? Queued { get; private set; }

    /// <summary>The command that ends an owner whose name nobody uses again.</summary>
    public Leave Leave => new(acquire.Owner, _incarnation);

    /// <summary>The command for a claim that an interrupted request has left present in the queue; otherwise null.</summary>
    public Release? Departure =>
        Queued is { PassesOver: true } && !_hasDeparted ? new(acquire.Name, acquire.Owner, 0) { KeepsPlace = true } : null;

    /// <summary>Sends the claim, and waits in the queue. After <see cref="Waiting"/>, it has departed.</summary>
    public async Task<CoordinationResult> AcquireAsync(TimeSpan maxWait, TimeProvider time, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        while (true)
        {
            // After a grant, the next command starts the holder's time to live, and issues the token that it gets.
            var departs = time.GetElapsedTime(startedAt) >= maxWait;
            var result = await SendAsync(acquire with { Departs = departs ? true : null }).ConfigureAwait(false);
            (Queued, _hasDeparted) = (result as Waiting, departs);
            if (result is not Waiting || departs)
            {
                return result;
            }

            await WaitForGrantAsync(maxWait - time.GetElapsedTime(startedAt), time, cancellationToken).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Also ends if another request of the owner has made the claim absent.</summary>
    private async Task WaitForGrantAsync(TimeSpan maxWait, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(maxWait > TimeSpan.Zero ? maxWait : TimeSpan.Zero, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var query = new Inspect(acquire.Name) { HeldBy = acquire.Owner };
        try
        {
            while (await group.InspectAsync(query, ended.Token).ConfigureAwait(false) is var resource
                && (resource.Waiting is [] || Queued is not { PassesOver: true })
                && !resource.Holders.Any(holder => holder.Claim.Owner == acquire.Owner))
            {
                try
                {
                    var key = LockChanges.KeyOfGrants(acquire.Owner);
                    if (await group.PollAsync(key, resource.Revision, ended.Token).ConfigureAwait(false) is { Changes: [_, ..] })
                    {
                        return;
                    }
                }
                catch (RaftRequestException)
                {
                    // The next read finds the grant.
                    await time.DelayAsync(RetryInterval, ended.Token).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // The caller departs.
        }
    }

    private async Task<CoordinationResult> SendAsync(Acquire command)
    {
        if (_incarnation == 0)
        {
            var entering = command with { Incarnation = Acquire.NoIncarnation, EnterFor = timeToLive };
            var result = await send(entering).ConfigureAwait(false);
            HasEntered = true;
            if (result is not Expired)
            {
                return result;
            }

            result = await send(new Enter(acquire.Owner, timeToLive)).ConfigureAwait(false);
            if (result is not Entered entered)
            {
                return result;
            }

            _incarnation = entered.Incarnation;
        }

        return await send(command with { Incarnation = _incarnation }).ConfigureAwait(false);
    }
}
