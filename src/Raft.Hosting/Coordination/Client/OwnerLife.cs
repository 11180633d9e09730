using Raft.Actors.Client;
using Raft.Coordination.Messages;

namespace Raft.Coordination.Client;

/// <summary>
/// One life of this process as an owner. It renews itself, and ends when the group says so or when no renewal was confirmed in
/// time. It never begins again: whatever was held is lost then.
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

        // The timer tells those who wait for the end. A caller that wants to be sure asks IsOver, which needs no timer.
        _over = new CancellationTokenSource(Left, time);
        Over = _over.Token;
        _renewing = RenewAsync();
    }

    /// <summary>The owner's name, which no other life has.</summary>
    public string Name { get; }

    /// <summary>The group's name for this life: see <see cref="Acquire.Life"/>.</summary>
    public long Number { get; }

    /// <summary>Fires at the end.</summary>
    public CancellationToken Over { get; }

    /// <summary>
    /// Whether the group may have given away what was held. Computed from the clock: a process that stood still knows it at once,
    /// before any timer has fired.
    /// </summary>
    public bool IsOver => Over.IsCancellationRequested || Left <= TimeSpan.Zero;

    // Counted from when the renewal was sent: the group has applied it later than that.
    private TimeSpan Left => LeftOf(_settings.Usable);

    // After a slow answer it is soon, or even at once.
    private TimeSpan UntilRenewal => LeftOf(_settings.RenewEvery);

    /// <exception cref="RaftRequestException">The group did not answer.</exception>
    /// <exception cref="CoordinationException">The group refused.</exception>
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
            // The group has elected a leader first, and the life might be over by now. To enter again renews it.
            sent = time.GetTimestamp();
            answer = await group.ApplyAsync(enter, settings.RequestTimeout, cancellation).ConfigureAwait(false);
        }

        return answer is Entered entered
            ? new OwnerLife(group, settings, time, name, entered.Life, sent)
            : throw CoordinationException.Of(answer);
    }

    /// <summary>
    /// The group has said that it is over. A holder that is told of that may want the same lock again at once, and needs this
    /// client for it. So nobody here waits for what is done then.
    /// </summary>
    public void End() => _ = _over.CancelAsync();

    /// <summary>Leaves, so that others need not wait for the time to live.</summary>
    public ValueTask DisposeAsync() => StopAsync(isLeaving: true);

    /// <summary>Ends this life here, and in the group at once or when the time to live is over.</summary>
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
                // The group is out of reach, and ends this life itself when its time is over.
            }
        }

        // It is not disposed: somebody who acquires may still hear from the group that this life is over, and say so.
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
                // Again soon: the life goes on while there is time left.
                pause = _settings.RenewEvery / 5;
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <returns>Whether there is anything left to renew.</returns>
    private async Task<bool> DelayAsync(TimeSpan pause) =>
        await _time.PauseAsync(pause, _stopped.Token).ConfigureAwait(false) && !IsOver;

    // No code of others waits for it.
    private void StopRenewing() => _stopped.Cancel();
}
