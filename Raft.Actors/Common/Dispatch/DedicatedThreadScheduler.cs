using System.Diagnostics;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// An Akka scheduler that fires timers from a dedicated thread (<c>akka.scheduler.implementation =
/// "Raft.Actors.Common.Dispatch.DedicatedThreadScheduler, Raft.Actors"</c>).
/// </summary>
/// <remarks>
/// Akka.NET's default scheduler runs its timer wheel on the .NET thread pool. If any code in the process starves the pool,
/// timers stop firing, heartbeats stop, and a healthy leader is deposed. This scheduler isolates elections from such
/// starvation.
/// <para>It uses the same tick as Akka's wheel (<c>akka.scheduler.tick-duration</c>, 10 ms), so that the timers of many
/// groups share a wake-up. It sleeps through ticks in which nothing is due, which would otherwise be most of an idle
/// process's CPU time. The timers that are due together share a <see cref="Turn"/>, so the heartbeats of all groups reach
/// a peer in one packet.</para>
/// </remarks>
internal sealed class DedicatedThreadScheduler : SchedulerBase, IDisposable
{
    private const int MinPurgeThreshold = 1024;

    private static readonly TimeSpan MaxTickDuration = TimeSpan.FromSeconds(1);

    // A periodic timer's first due time is rounded to a multiple of its interval or of this value, whichever is smaller, so
    // it moves by at most 50 ms.
    private static readonly TimeSpan MaxAlignment = TimeSpan.FromMilliseconds(100);

    private readonly PriorityQueue<Timer, (TimeSpan Due, long Order)> _timers = new();
    private readonly object _lock = new();
    private readonly TimeSpan _tickDuration;
    private long _order;
    private int _purgeAt = MinPurgeThreshold;
    private bool _isDisposed;

    /// <summary>Creates the scheduler and starts its thread. Called by the actor system.</summary>
    public DedicatedThreadScheduler(Config config, ILoggingAdapter log)
        : base(config, log)
    {
        _tickDuration = config.GetTimeSpan("akka.scheduler.tick-duration", TimeSpan.FromMilliseconds(10));
        RaftSettings.Check(
            _tickDuration > TimeSpan.Zero && _tickDuration <= MaxTickDuration,
            "akka.scheduler.tick-duration", _tickDuration, $"must be above 0 and at most {MaxTickDuration}");
        new Thread(Run) { IsBackground = true, Name = "raft-scheduler", Priority = ThreadPriority.AboveNormal }.Start();
    }

    /// <inheritdoc />
    public override TimeSpan MonotonicClock => Stopwatch.GetElapsedTime(0);

    /// <inheritdoc />
    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    /// <inheritdoc />
    protected override DateTimeOffset TimeNow => TimeProvider.System.GetUtcNow();

    /// <summary>The number of queued timers, including cancelled ones that have not been purged yet.</summary>
    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _timers.Count;
            }
        }
    }

    /// <summary>
    /// Stops the thread. The actor system calls this when it terminates. Pending one-time actions run now, as with Akka's
    /// scheduler, because such an action stops each dispatcher's threads.
    /// </summary>
    public void Dispose()
    {
        List<Timer> actions;
        lock (_lock)
        {
            _isDisposed = true;
            actions = [.. _timers.UnorderedItems.Select(static item => item.Element)
                .Where(static timer => timer is { IsMessage: false, Interval: null })];
            _timers.Clear();
            Monitor.Pulse(_lock);
        }

        actions.ForEach(Fire);
    }

    /// <inheritdoc />
    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Schedule(delay, null, cancelable, () => receiver.Tell(message, sender), isMessage: true);

    /// <inheritdoc />
    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Schedule(initialDelay, interval, cancelable, () => receiver.Tell(message, sender), isMessage: true);

    /// <inheritdoc />
    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Schedule(delay, null, cancelable, action);

    /// <inheritdoc />
    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Schedule(delay, null, cancelable, action.Run);

    /// <inheritdoc />
    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Schedule(initialDelay, interval, cancelable, action);

    /// <inheritdoc />
    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Schedule(initialDelay, interval, cancelable, action.Run);

    private void Schedule(TimeSpan delay, TimeSpan? interval, ICancelable? cancelable, Action action, bool isMessage = false)
    {
        if (cancelable is { IsCancellationRequested: true })
        {
            return;
        }

        lock (_lock)
        {
            if (!_isDisposed)
            {
                var due = MonotonicClock + delay;
                Add(new Timer(action, interval, cancelable, isMessage), interval is { } every ? Align(due, every) : due);
            }
            else if (!isMessage)
            {
                // A dispatcher stops its threads at once when it sees this exception.
                throw new SchedulerException("cannot schedule an action, because the actor system has terminated");
            }
        }
    }

    /// <summary>
    /// Rounds the first due time of a periodic timer, so that timers with the same interval fire together. The heartbeats of
    /// many groups then share one packet and wake each process once.
    /// </summary>
    private static TimeSpan Align(TimeSpan due, TimeSpan interval)
    {
        var alignment = interval > TimeSpan.Zero && interval < MaxAlignment ? interval : MaxAlignment;
        return Math.Round(due / alignment) * alignment;
    }

    private void Add(Timer timer, TimeSpan due)
    {
        var isEarliest = !_timers.TryPeek(out _, out var earliest) || RoundUpToTick(due) < RoundUpToTick(earliest.Due);
        _timers.Enqueue(timer, (due, _order++));
        if (isEarliest)
        {
            Monitor.Pulse(_lock);
        }

        if (_timers.Count > _purgeAt)
        {
            Purge();
        }
    }

    /// <summary>Rounds a due time up to the next tick, at which the timer fires.</summary>
    private TimeSpan RoundUpToTick(TimeSpan due) =>
        new((due.Ticks + _tickDuration.Ticks - 1) / _tickDuration.Ticks * _tickDuration.Ticks);

    /// <summary>
    /// Removes cancelled timers. Most timers are deadlines that are cancelled long before they are due, and would otherwise
    /// accumulate.
    /// </summary>
    private void Purge()
    {
        var remaining = _timers.UnorderedItems
            .Where(static item => item.Element.Cancelable is not { IsCancellationRequested: true })
            .ToArray();
        _timers.Clear();
        _timers.EnqueueRange(remaining);
        _purgeAt = Math.Max(MinPurgeThreshold, 2 * remaining.Length);
    }

    private void Run()
    {
        var due = new List<Timer>();
        while (WaitForDue(due))
        {
            foreach (var timer in due)
            {
                if (timer.IsMessage)
                {
                    _ = Turn.Begin();
                }
                else
                {
                    // An application's action may wait for an actor, which an open turn would hold back.
                    Turn.Current?.Dispose();
                }

                Fire(timer);
            }

            Turn.Current?.Dispose();
            due.Clear();
        }
    }

    private void Fire(Timer timer)
    {
        try
        {
            if (timer.Cancelable is not { IsCancellationRequested: true })
            {
                timer.Action();
            }
        }
        catch (Exception exception)
        {
            // As in Akka's scheduler, one failing timer must not stop the others.
            Log.Error(exception, "a scheduled action threw an exception");
        }
    }

    /// <summary>
    /// Waits until timers are due, collects them, and reschedules the periodic ones. Returns false once the scheduler
    /// is disposed.
    /// </summary>
    private bool WaitForDue(List<Timer> due)
    {
        lock (_lock)
        {
            var now = MonotonicClock;
            while (!_isDisposed)
            {
                var remaining = _timers.TryPeek(out var timer, out var key) ? RoundUpToTick(key.Due) - now : TimeSpan.MaxValue;
                if (timer.Cancelable is { IsCancellationRequested: true })
                {
                    _timers.Dequeue();
                }
                else if (remaining <= TimeSpan.Zero)
                {
                    due.Add(_timers.Dequeue());
                    if (timer.Interval is { } interval)
                    {
                        // Runs that were missed during a long pause are skipped.
                        var next = key.Due + interval;
                        Add(timer, next > now ? next : Align(now + interval, interval));
                    }
                }
                else if (due.Count > 0)
                {
                    return true;
                }
                else
                {
                    // Round up, because a wait that ends early would spin. Cap the value, because Monitor.Wait takes an int.
                    Monitor.Wait(_lock, (int)Math.Min(Math.Ceiling(remaining.TotalMilliseconds), int.MaxValue));
                    now = MonotonicClock;
                }
            }
        }

        return false;
    }

    private readonly record struct Timer(Action Action, TimeSpan? Interval, ICancelable? Cancelable, bool IsMessage);
}
