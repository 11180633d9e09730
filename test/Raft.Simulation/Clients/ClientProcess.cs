using Raft.Locks.Client;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// A simulated process for client code written against real time. It provides a drifting clock and timers, and can be paused
/// or killed at any moment. Everything runs on the simulation's thread, so the client's tasks must not switch threads.
/// </summary>
internal sealed class ClientProcess(SimulatedWorld world, double clockRate) : TimeProvider
{
    private TimeSpan _pausedUntil;

    public bool IsRunning { get; private set; } = true;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => (long)(world.Now * clockRate);

    /// <summary>The wall clock's time at the start; null if the client must not read it.</summary>
    public DateTimeOffset? StartedAt { get; init; }

    public override DateTimeOffset GetUtcNow() =>
        StartedAt + world.Elapsed ?? throw new NotSupportedException("nothing may depend on this client's wall clock");

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Pauses the process for a time. It then resumes without being notified of the pause.</summary>
    public void Pause(TimeSpan time) => _pausedUntil = world.Elapsed + time;

    public void Kill() => IsRunning = false;

    /// <summary>
    /// Runs an action in the process: immediately, after the current pause, or never if the process has been killed.
    /// </summary>
    public void Run(Action action)
    {
        if (!IsRunning)
        {
            return;
        }

        if (_pausedUntil > world.Elapsed)
        {
            world.Schedule(_pausedUntil - world.Elapsed, null, () => Run(action));
            return;
        }

        action();
    }

    /// <summary>Runs an action in the process after a delay measured by the process's clock.</summary>
    public void After(TimeSpan time, Action action) =>
        world.Schedule((time / clockRate) + TimeSpan.FromTicks(1), null, () => Run(action));

    /// <summary>Returns the environment of a lock client whose actor, timers and callers run in this process.</summary>
    public LockEnvironment HostLocks(string actorName, Func<string> newName) =>
        new(this, newName, props => world.System.ActorOf(props, actorName))
        {
            StartThread = static run => run(),
            Continuations = TaskCreationOptions.None,
        };

    /// <summary>Like <c>Task.Delay</c>, but a cancellation ends it without an exception, and on this thread.</summary>
    public async Task PauseAsync(TimeSpan delay, CancellationToken cancellationToken)
    {
        var end = new TaskCompletionSource();
        using var timer = CreateTimer(_ => end.TrySetResult(), null, delay, Timeout.InfiniteTimeSpan);
        using var cancelled = cancellationToken.Register(() => end.TrySetResult());
        await end.Task.ConfigureAwait(false);
    }

    private sealed class Timer(ClientProcess process, Action fire) : ITimer
    {
        private int _changes;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (period != Timeout.InfiniteTimeSpan && period > TimeSpan.Zero)
            {
                throw new NotSupportedException("periodic timers are not supported");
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
