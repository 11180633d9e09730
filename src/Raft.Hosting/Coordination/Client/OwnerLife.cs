using Raft.Actors.Client;
using Raft.Coordination.Messages;

namespace Raft.Coordination.Client;

/// <summary>
/// One incarnation of this process as a lock owner. It renews itself periodically, and expires when the group reports it as
/// expired or when no renewal is acknowledged in time. Expiry is final: all its locks are lost.
/// </summary>
internal sealed class OwnerLife : IAsyncDisposable
{
    private readonly ICoordinationGroup _group;
    private readonly CoordinationSettings _settings;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _over;
    private readonly CancellationTokenSource _stopped = new();
    private readonly Task _renewing;
    private long _confirmedFrom;

    private OwnerLife(
        ICoordinationGroup group, CoordinationSettings settings, TimeProvider time, string name, long number, long sent)
    {
        (_group, _settings, _time, Name, Number, _confirmedFrom) = (group, settings, time, name, number, sent);

        // The timer only notifies waiters. IsExpired reads the clock, so it is correct even if the timer fires late.
        _over = new CancellationTokenSource(Left, time);
        Over = _over.Token;
        _renewing = RenewAsync();
    }

    /// <summary>The owner's name, which is unique to this incarnation.</summary>
    public string Name { get; }

    /// <summary>The incarnation number that the group assigned; see <see cref="Acquire.Life"/>.</summary>
    public long Number { get; }

    /// <summary>A token that is canceled when this incarnation ends.</summary>
    public CancellationToken Over { get; }

    /// <summary>
    /// Whether the group may have granted this owner's locks to others. It is computed from the clock, so a process that
    /// resumes after a pause sees the expiry before any timer has fired.
    /// </summary>
    public bool IsOver => Over.IsCancellationRequested || Left <= TimeSpan.Zero;

    // Measured from when the renewal was sent, which is safe because the group applied it later.
    private TimeSpan Left => LeftOf(_settings.Usable);

    // After a slow response, the next renewal is due soon or immediately.
    private TimeSpan UntilRenewal => LeftOf(_settings.RenewEvery);

    /// <summary>Registers a new owner with the group and starts renewing it.</summary>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    /// <exception cref="CoordinationException">The group rejected the command.</exception>
    public static async Task<OwnerLife> BeginAsync(
        ICoordinationGroup group,
        CoordinationSettings settings,
        TimeProvider time,
        string name,
        CancellationToken cancellation)
    {
        var enter = new Enter(name, (long)settings.TimeToLive.TotalMilliseconds, settings.Address);
        var sent = time.GetTimestamp();
        var answer = await group.ApplyAsync(enter, settings.RequestTimeout, cancellation).ConfigureAwait(false);
        if (time.GetElapsedTime(sent) > settings.RenewEvery)
        {
            // The request was slow, for example because of an election, so the owner may have expired already. Entering again
            // renews it.
            sent = time.GetTimestamp();
            answer = await group.ApplyAsync(enter, settings.RequestTimeout, cancellation).ConfigureAwait(false);
        }

        return answer is Entered entered
            ? new OwnerLife(group, settings, time, name, entered.Life, sent)
            : throw CoordinationException.Of(answer);
    }

    /// <summary>
    /// Marks this incarnation as expired. Does not wait for the cancellation callbacks, because a holder's callback may use
    /// this client to reacquire the lock immediately.
    /// </summary>
    public void End() => _ = _over.CancelAsync();

    /// <summary>Deregisters the owner, so that other processes need not wait for its time to live.</summary>
    public ValueTask DisposeAsync() => StopAsync(isLeaving: true);

    /// <summary>
    /// Ends this incarnation locally. The group ends it immediately if the owner leaves, and otherwise when its time to live
    /// expires.
    /// </summary>
    public async ValueTask StopAsync(bool isLeaving)
    {
        StopRenewing();
        await _renewing.ConfigureAwait(false);
        if (isLeaving && !IsOver)
        {
            try
            {
                await _group.ApplyAsync(new Leave(Name, Number), Left, CancellationToken.None).ConfigureAwait(false);
            }
            catch (RaftRequestException)
            {
                // The group is unreachable. It will expire the owner when the time to live has elapsed.
            }
        }

        // Cancel the token source without disposing it: a concurrent acquire may still receive Expired and call Expire.
        End();
        _stopped.Dispose();
    }

    private TimeSpan LeftOf(TimeSpan time)
    {
        var left = time - _time.GetElapsedTime(Interlocked.Read(ref _confirmedFrom));
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    private async Task RenewAsync()
    {
        var pause = UntilRenewal;
        while (await DelayAsync(pause).ConfigureAwait(false))
        {
            var sent = _time.GetTimestamp();
            try
            {
                var answer = await _group.ApplyAsync(new KeepAlive(Name, Number), Left, _stopped.Token).ConfigureAwait(false);
                if (answer is not KeptAlive || IsOver)
                {
                    End();
                    return;
                }

                Interlocked.Exchange(ref _confirmedFrom, sent);
                _over.CancelAfter(Left);
                pause = UntilRenewal;
            }
            catch (RaftRequestException)
            {
                // Retry soon. The incarnation stays valid until its time runs out.
                pause = _settings.RenewEvery / 5;
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <returns>Whether the incarnation is still active and should be renewed.</returns>
    private async Task<bool> DelayAsync(TimeSpan pause) =>
        await _time.PauseAsync(pause, _stopped.Token).ConfigureAwait(false) && !IsOver;

    // Canceling synchronously is safe, because no application callback is registered on this token.
    private void StopRenewing() => _stopped.Cancel();
}
