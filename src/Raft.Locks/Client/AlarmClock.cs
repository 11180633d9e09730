namespace Raft.Locks.Client;

/// <summary>
/// The system's clock, with one-shot timers that fire on a thread of their own, so that a blocked thread pool delays neither a
/// renewal nor the news of a loss. Their callbacks must not block.
/// </summary>
internal sealed class AlarmClock : TimeProvider
{
    private static readonly TimeSpan MaxSleep = TimeSpan.FromDays(1);

    private readonly SortedDictionary<(TimeSpan DueAt, long Number), Action> _alarms = [];
    private long _lastNumber;
    private TimeSpan _wakesAt;

    private AlarmClock() => new Thread(Run) { IsBackground = true, Name = "raft-lock-timers" }.UnsafeStart();

    public static AlarmClock Instance { get; } = new();

    private TimeSpan Now => GetElapsedTime(0);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        lock (_alarms)
        {
            var key = (DueAt: Now + dueTime, ++_lastNumber);
            _alarms.Add(key, () => callback(state));
            if (key.DueAt < _wakesAt)
            {
                Monitor.Pulse(_alarms);
            }

            return new Alarm(this, key);
        }
    }

    private void Run()
    {
        while (true)
        {
            TakeDue()();
        }
    }

    private Action TakeDue()
    {
        lock (_alarms)
        {
            while (true)
            {
                var now = Now;
                var (key, fire) = _alarms.FirstOrDefault();
                if (fire is not null && key.DueAt <= now)
                {
                    _alarms.Remove(key);
                    return fire;
                }

                _wakesAt = fire is not null && key.DueAt < now + MaxSleep ? key.DueAt : now + MaxSleep;
                Monitor.Wait(_alarms, (int)Math.Ceiling((_wakesAt - now).TotalMilliseconds));
            }
        }
    }

    private sealed class Alarm(AlarmClock clock, (TimeSpan, long) key) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException("create another timer");

        public void Dispose()
        {
            lock (clock._alarms)
            {
                clock._alarms.Remove(key);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
