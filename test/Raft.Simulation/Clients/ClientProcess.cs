using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// The process of a client that is written for real time: its clock, which may go wrong, and its timers. It may stand still or
/// die at any moment. All that happens in it happens in the world's thread, so the client's tasks must not leave it.
/// </summary>
internal sealed class ClientProcess(SimulatedWorld world, double clockRate) : TimeProvider
{
    private TimeSpan _standsStillUntil;

    public bool IsRunning { get; private set; } = true;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => (long)(world.Now * clockRate);

    public override DateTimeOffset GetUtcNow() => throw new NotSupportedException("nothing may rest on a client's wall clock");

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>From now on nothing happens in it for a while; then it goes on and knows nothing of it.</summary>
    public void StandStill(TimeSpan time) => _standsStillUntil = world.Elapsed + time;

    public void Kill() => IsRunning = false;

    /// <summary>Something comes to the process: it happens now, when it no longer stands still, or never.</summary>
    public void Run(Action action)
    {
        if (!IsRunning)
        {
            return;
        }

        if (_standsStillUntil > world.Elapsed)
        {
            world.Schedule(_standsStillUntil - world.Elapsed, null, () => Run(action));
            return;
        }

        action();
    }

    /// <summary>Something happens in the process when this time has passed by its clock.</summary>
    public void After(TimeSpan time, Action action) =>
        world.Schedule((time / clockRate) + TimeSpan.FromTicks(1), null, () => Run(action));

    private sealed class Timer(ClientProcess process, Action fire) : ITimer
    {
        private int _changes;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (period != Timeout.InfiniteTimeSpan && period > TimeSpan.Zero)
            {
                throw new NotSupportedException("a timer fires once");
            }

            var change = ++_changes;
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                process.After(dueTime, () =>
                {
                    if (change == _changes)
                    {
                        fire();
                    }
                });
            }

            return true;
        }

        public void Dispose() => _changes++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
