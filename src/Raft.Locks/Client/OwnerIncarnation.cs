using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>
/// One incarnation of this process as a lock owner. It renews itself periodically, and expires when the group reports it as
/// expired or when no renewal is acknowledged in time. Expiry is final: all its locks are lost.
/// </summary>
internal sealed class OwnerIncarnation : IAsyncDisposable
{
    private readonly ICoordinationGroup _group;
    private readonly CoordinationSettings _settings;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _expired;
    private readonly CancellationTokenSource _stopped = new();
    private readonly Task _renewing;
    private long _lastRenewalSentAt;

    private OwnerIncarnation(
        ICoordinationGroup group, CoordinationSettings settings, TimeProvider time, string name, long number, long sent)
    {
        _group = group;
        _settings = settings;
        _time = time;
        Name = name;
        Number = number;
        Grants = new GrantWatcher(group, name, time, settings.PollInterval);
        _lastRenewalSentAt = sent;

        // The timer only notifies waiters. IsExpired reads the clock, so it is correct even if the timer fires late.
        _expired = new CancellationTokenSource(Remaining, time);
        ExpiredToken = _expired.Token;
        _renewing = RenewAsync();
    }

    /// <summary>The owner's name, which is unique to this incarnation.</summary>
    public string Name { get; }

    /// <summary>The incarnation number that the group assigned; see <see cref="Acquire.Incarnation"/>.</summary>
    public long Number { get; }

    public GrantWatcher Grants { get; }

    /// <summary>A token that is canceled when this incarnation ends.</summary>
    public CancellationToken ExpiredToken { get; }

    /// <summary>
    /// Whether the group may have granted this owner's locks to others. It is computed from the clock, so a process that
    /// resumes after a pause sees the expiry before any timer has fired.
    /// </summary>
    public bool IsExpired => ExpiredToken.IsCancellationRequested || Remaining <= TimeSpan.Zero;

    // The remaining hold time is measured from when the last renewal was sent, which is safe because the group applied it
    // later.
    private TimeSpan Remaining => RemainingOf(_settings.SafeHoldTime);

    // After a slow response, the next renewal is due soon or immediately.
    private TimeSpan UntilRenewal => RemainingOf(_settings.EffectiveRenewalInterval);

    /// <summary>Registers a new owner with the group and starts renewing it.</summary>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    /// <exception cref="CoordinationException">The group rejected the command.</exception>
    public static async Task<OwnerIncarnation> StartAsync(
        ICoordinationGroup group,
        CoordinationSettings settings,
        TimeProvider time,
        string name,
        CancellationToken cancellationToken)
    {
        var enter = new Enter(name, (long)settings.TimeToLive.TotalMilliseconds, settings.Address);
        var sent = time.GetTimestamp();
        var result = await group.ApplyAsync(enter, settings.RequestTimeout, cancellationToken).ConfigureAwait(false);
        if (time.GetElapsedTime(sent) > settings.EffectiveRenewalInterval)
        {
            // The request was slow, for example because of an election, so the owner may have expired already. Entering again
            // renews it.
            sent = time.GetTimestamp();
            result = await group.ApplyAsync(enter, settings.RequestTimeout, cancellationToken).ConfigureAwait(false);
        }

        return result is Entered entered
            ? new OwnerIncarnation(group, settings, time, name, entered.Incarnation, sent)
            : throw CoordinationException.From(result);
    }

    /// <summary>
    /// Marks this incarnation as expired. Does not wait for the cancellation callbacks, because a holder's callback may use
    /// this client to reacquire the lock immediately.
    /// </summary>
    public void Expire() => _ = _expired.CancelAsync();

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
        if (isLeaving && !IsExpired)
        {
            try
            {
                await _group.ApplyAsync(new Leave(Name, Number), Remaining, CancellationToken.None).ConfigureAwait(false);
            }
            catch (RaftRequestException)
            {
                // The group is unreachable. It will expire the owner when the time to live has elapsed.
            }
        }

        // Cancel the token source without disposing it: a concurrent acquire may still receive Expired and call Expire.
        Expire();
        _stopped.Dispose();
    }

    private TimeSpan RemainingOf(TimeSpan time)
    {
        var remaining = time - _time.GetElapsedTime(Interlocked.Read(ref _lastRenewalSentAt));
        return remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero;
    }

    private async Task RenewAsync()
    {
        var delay = UntilRenewal;
        while (await DelayAsync(delay).ConfigureAwait(false))
        {
            var sent = _time.GetTimestamp();
            try
            {
                var result = await _group.ApplyAsync(new KeepAlive(Name, Number), Remaining, _stopped.Token)
                    .ConfigureAwait(false);
                if (result is not KeptAlive || IsExpired)
                {
                    Expire();
                    return;
                }

                Interlocked.Exchange(ref _lastRenewalSentAt, sent);
                _expired.CancelAfter(Remaining);
                delay = UntilRenewal;
            }
            catch (RaftRequestException)
            {
                // Retry soon. The incarnation stays valid until its time runs out.
                delay = _settings.EffectiveRenewalInterval / 5;
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <returns>Whether the incarnation is still active and should be renewed.</returns>
    private async Task<bool> DelayAsync(TimeSpan delay) =>
        await _time.PauseAsync(delay, _stopped.Token).ConfigureAwait(false) && !IsExpired;

    // Canceling synchronously is safe, because no application callback is registered on this token.
    private void StopRenewing() => _stopped.Cancel();
}
