using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Client;

/// <summary>A call that a <see cref="CallWatchdog"/> watches.</summary>
/// <param name="Request">The request.</param>
/// <param name="Caller">The receiver of its response.</param>
/// <param name="Deadline">When the watchdog gives up on the client's actor, as the time since the watchdog's creation.</param>
internal readonly record struct WatchedCall(IRaftRequest Request, IActorRef Caller, TimeSpan Deadline);

/// <summary>
/// Fails the calls to which a client's actor will never respond, because it has stopped, restarted or is blocked. The actor
/// enforces the calls' timeouts itself, so this is rare, and one timer serves all calls. Thread-safe.
/// </summary>
internal sealed class CallWatchdog(TimeProvider time)
{
    /// <summary>How long after a call's timeout the actor may still respond.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(5);

    // A timer cannot wait for much more than a month.
    private static readonly TimeSpan MaxTimerDelay = TimeSpan.FromDays(1);

    private readonly long _createdAt = time.GetTimestamp();
    private readonly Lock _lock = new();
    private readonly LinkedList<WatchedCall> _calls = new();
    private ITimer? _timer;
    private TimeSpan _timerDueAt = TimeSpan.MaxValue;
    private bool _hasStopped;

    private TimeSpan Now => time.GetElapsedTime(_createdAt);

    /// <summary>Creates the watchdog of a client's actor.</summary>
    public static CallWatchdog Watch(IActorRef actor, ClientEnvironment environment)
    {
        var watchdog = new CallWatchdog(environment.Time);
        _ = WatchAsync();
        return watchdog;

        async Task WatchAsync()
        {
            if (await environment.WatchAsync(actor).ConfigureAwait(false))
            {
                watchdog.OnActorStopped();
            }
        }
    }

    /// <summary>Watches a call until it is passed to <see cref="Remove"/>. Returns null if the actor has stopped.</summary>
    public LinkedListNode<WatchedCall>? TryAdd(IRaftRequest request, IActorRef caller, TimeSpan timeout)
    {
        var call = new LinkedListNode<WatchedCall>(new(request, caller, Now + timeout + GracePeriod));
        lock (_lock)
        {
            if (_hasStopped)
            {
                return null;
            }

            _calls.AddLast(call);
            FireBy(call.Value.Deadline);
            return call;
        }
    }

    public void Remove(LinkedListNode<WatchedCall> call)
    {
        lock (_lock)
        {
            _calls.Remove(call);
        }
    }

    /// <summary>Fails all calls, and refuses later ones.</summary>
    public void OnActorStopped()
    {
        WatchedCall[] calls;
        lock (_lock)
        {
            _hasStopped = true;
            _timer?.Dispose();
            calls = [.. _calls];
        }

        // Outside the lock, because a caller may continue on this thread.
        foreach (var call in calls)
        {
            var hasEffect = RequestRules.Of(call.Request).Effect != RequestEffect.None;
            call.Caller.Tell(new ClientStopped(hasEffect ? RaftOutcome.Unknown : RaftOutcome.NotDone), ActorRefs.NoSender);
        }
    }

    private void FireBy(TimeSpan deadline)
    {
        if (deadline >= _timerDueAt || _hasStopped)
        {
            return;
        }

        // The timer outlives the call that creates it, and must not keep that call's AsyncLocal values.
        using var flow = ExecutionContext.SuppressFlow();
        _timer ??= time.CreateTimer(_ => FailOverdue(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timerDueAt = deadline;
        var delay = Math.Clamp((deadline - Now).Ticks, TimeSpan.TicksPerMillisecond, MaxTimerDelay.Ticks);
        _timer.Change(TimeSpan.FromTicks(delay), Timeout.InfiniteTimeSpan);
    }

    private void FailOverdue()
    {
        var overdue = new List<IActorRef>();
        lock (_lock)
        {
            var now = Now;
            _timerDueAt = TimeSpan.MaxValue;
            foreach (var call in _calls)
            {
                if (call.Deadline <= now)
                {
                    overdue.Add(call.Caller);
                }
                else
                {
                    FireBy(call.Deadline);
                }
            }
        }

        foreach (var caller in overdue)
        {
            var reason =
                $"the client's actor has still not responded {GracePeriod.TotalSeconds} s after the timeout; check the log "
                + "for a restart of the actor, and look for code that blocks the thread pool";
            caller.Tell(new DeadlineExceeded(RaftOutcome.Unknown, 0, reason), ActorRefs.NoSender);
        }
    }
}
