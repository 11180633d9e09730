using Raft.Actors.Common.Dispatch;

namespace Raft.Locks.Client;

/// <summary>The clock, the names and the threads of a lock client, which tests and the simulation replace.</summary>
/// <param name="Time">The clock.</param>
/// <param name="NewName">Returns a unique name for an owner.</param>
/// <param name="Spawn">Starts the client's actor.</param>
internal sealed record LockEnvironment(TimeProvider Time, Func<string> NewName, Func<Props, IActorRef> Spawn)
{
    /// <summary>The same clock, for timers whose callbacks run no code of the application.</summary>
    public TimeProvider Alarms { get; init; } = Time;

    /// <summary>Runs the application's callbacks, which may block.</summary>
    public Action<Action> StartThread { get; init; } =
        static run => new Thread(() => run()) { IsBackground = true }.UnsafeStart();

    /// <summary>Where callers continue: on the thread pool, unless there is only the simulation's thread.</summary>
    public TaskCreationOptions Continuations { get; init; } = TaskCreationOptions.RunContinuationsAsynchronously;

    public static LockEnvironment Of(RaftClient client) => new(TimeProvider.System, CoordinationClient.NewName, props =>
    {
        var system = (ExtendedActorSystem)((IInternalActorRef)client.Actor).Provider.Settings.System;
        return system.SystemActorOf(props.On(system.Settings.Config.GetString("raft.dispatcher", string.Empty)));
    })
    {
        Alarms = AlarmClock.Instance,
    };

    public IDisposable After(TimeSpan delay, Action action)
    {
        ITimer? timer = null;
        return timer = Alarms.CreateTimer(Fire, null, delay > TimeSpan.Zero ? delay : TimeSpan.Zero, Timeout.InfiniteTimeSpan);

        // A clock may drop a timer that nothing references.
        void Fire(object? state)
        {
            GC.KeepAlive(timer);
            action();
        }
    }
}
