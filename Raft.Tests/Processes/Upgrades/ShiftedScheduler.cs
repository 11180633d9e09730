using Akka.Configuration;
using Akka.Event;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>The servers' scheduler, with a wall clock that is set to another time. Akka.NET creates it.</summary>
public sealed class ShiftedScheduler(Config config, ILoggingAdapter log) : IScheduler, IDisposable
{
    private const string OffsetSetting = "akka.scheduler.offset-seconds";

    private readonly DedicatedThreadScheduler _scheduler = new(config, log);
    private readonly TimeSpan _offset = TimeSpan.FromSeconds(config.GetLong(OffsetSetting));

    public DateTimeOffset Now => Inner.Now + _offset;

    public TimeSpan MonotonicClock => Inner.MonotonicClock;

    public TimeSpan HighResMonotonicClock => Inner.HighResMonotonicClock;

    public IAdvancedScheduler Advanced => Inner.Advanced;

#pragma warning disable CA1859 // The base class implements the interface explicitly.
    private IScheduler Inner => _scheduler;
#pragma warning restore CA1859

    /// <summary>Returns the HOCON for a clock that shows a time now.</summary>
    public static string SettingsFor(DateTimeOffset time) => FormattableString.Invariant($"""
        akka.scheduler.implementation = "{typeof(ShiftedScheduler).FullName}, {typeof(ShiftedScheduler).Assembly.GetName().Name}"
        {OffsetSetting} = {(long)(time - TimeProvider.System.GetUtcNow()).TotalSeconds}
        """);

    public void ScheduleTellOnce(TimeSpan delay, ICanTell receiver, object message, IActorRef sender) =>
        Inner.ScheduleTellOnce(delay, receiver, message, sender);

    public void ScheduleTellOnce(TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Inner.ScheduleTellOnce(delay, receiver, message, sender, cancelable);

    public void ScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender) =>
        Inner.ScheduleTellRepeatedly(initialDelay, interval, receiver, message, sender);

    public void ScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Inner.ScheduleTellRepeatedly(initialDelay, interval, receiver, message, sender, cancelable);

    public void Dispose() => _scheduler.Dispose();
}
