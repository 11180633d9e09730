namespace Raft.Actors.StateMachine;

/// <summary>Timed commands, which the state machine schedules for itself instead of receiving them from a client.</summary>
internal sealed partial class StateMachineActor
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private void ScheduleTimedCommand()
    {
        if (_stateMachine is not ITimedStateMachine timed || _isolation is not null)
        {
            return;
        }

        if (timed.Next is not { } next)
        {
            Timers.Cancel(Tick.CommandDue);
            return;
        }

        // Log time advances only when an entry is applied, so the wait is measured from the log time of the last applied
        // entry.
        var wait = IsDueWithinInterval(next)
            ? TimeSpan.FromMilliseconds(Math.Max(1, next.LogTime - _sessions.Time))
            : settings.LogTimeInterval;
        Timers.StartSingleTimer(Tick.CommandDue, Tick.CommandDue, wait);
    }

    /// <summary>
    /// Proposes the timed command if it is due. If it is not due yet, proposes a barrier entry instead to record the elapsed
    /// log time, because a new leader continues from the last entry's log time. The proposal is repeated until an entry is
    /// applied, because the leader may be overloaded or absent.
    /// </summary>
    private void OnCommandDue()
    {
        if (_fault is null && _fetch is null && _isolation is null && _stateMachine is ITimedStateMachine { Next: { } next })
        {
            IRaftRequest request = IsDueWithinInterval(next)
                ? new Apply(next.Bytes) { EnqueueTimeout = TimeSpan.Zero }
                : new ApplyBarrier { EnqueueTimeout = TimeSpan.Zero };
            Context.Parent.Tell(new CommandDue(request), ActorRefs.Nobody);
            Timers.StartSingleTimer(Tick.CommandDue, Tick.CommandDue, RetryInterval);
        }
    }

    private bool IsDueWithinInterval(TimedCommand next) =>
        next.LogTime <= _sessions.Time + (long)settings.LogTimeInterval.TotalMilliseconds;
}
