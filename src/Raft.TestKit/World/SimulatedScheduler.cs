using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Raft.TestKit.World;

/// <summary>
/// An Akka scheduler that runs in virtual time. Each incarnation has its own clock, which may be offset and may drift.
/// </summary>
internal sealed class SimulatedScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log)
{
    public static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // Akka creates the scheduler inside the SimulatedWorld constructor and passes it no reference to that object, so read it
    // from the thread-static property.
    private readonly SimulatedWorld _world = SimulatedWorld.Current;

    public override TimeSpan MonotonicClock => _world.Elapsed * (_world.Running?.ClockRate ?? 1);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow =>
        Epoch + MonotonicClock + _world.Skipped + (_world.Running?.ClockOffset ?? TimeSpan.Zero);

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        _world.ScheduleTimer(delay, null, _world.IncarnationOf(receiver), cancelable, () => receiver.Tell(message, sender));

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        _world.ScheduleTimer(
            initialDelay, interval, _world.IncarnationOf(receiver), cancelable, () => receiver.Tell(message, sender));

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        _world.ScheduleTimer(delay, null, _world.IncarnationOf((ICanTell?)null), cancelable, action);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        InternalScheduleOnce(delay, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        _world.ScheduleTimer(initialDelay, interval, _world.IncarnationOf((ICanTell?)null), cancelable, action);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);
}

/// <summary>
/// Passes log events to the <see cref="SimulatedWorld"/> synchronously, without a logger actor or its startup handshake.
/// </summary>
internal sealed class SimulatedLogger : MinimalLogger
{
    protected override void Log(object message)
    {
        if (message is LogEvent entry)
        {
            SimulatedWorld.Current.Log(entry);
        }
    }
}
