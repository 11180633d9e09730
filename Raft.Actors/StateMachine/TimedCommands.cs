namespace Raft.Actors.StateMachine;

/// <summary>Timed commands, which the state machine schedules for itself instead of receiving them from a client.</summary>
internal sealed class TimedCommands(ReplicaContext replica, StateCondition condition, AppliedState state)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    public void Schedule()
    {
        if (state.Machine is not ITimedStateMachine timed || condition.Isolation is not null)
        {
            return;
        }

        if (timed.Next is not { } next)
        {
            replica.Timers.Cancel(ReplicaTick.CommandDue);
            return;
        }

        // Log time advances only when an entry is applied, so the wait is measured from the log time of the last applied
        // entry.
        var wait = IsDueWithinInterval(next)
            ? TimeSpan.FromMilliseconds(Math.Max(1, next.LogTime - state.Sessions.Time))
            : replica.Settings.LogTimeInterval;
        replica.Timers.StartSingleTimer(ReplicaTick.CommandDue, ReplicaTick.CommandDue, wait);
    }

    /// <summary>
    /// Proposes the timed command if it is due. If it is not due yet, proposes a barrier entry instead to record the elapsed
    /// log time, because a new leader continues from the last entry's log time. The proposal is repeated until an entry is
    /// applied, because the leader may be overloaded or absent.
    /// </summary>
    public void OnCommandDue()
    {
        if (condition.Fault is null && !condition.IsFetching && condition.Isolation is null
            && state.Machine is ITimedStateMachine { Next: { } next })
        {
            IRaftRequest request = IsDueWithinInterval(next)
                ? new Apply(next.Bytes) { EnqueueTimeout = TimeSpan.Zero }
                : new ApplyBarrier { EnqueueTimeout = TimeSpan.Zero };
            replica.Node.Tell(new CommandDue(request), ActorRefs.Nobody);
            replica.Timers.StartSingleTimer(ReplicaTick.CommandDue, ReplicaTick.CommandDue, RetryInterval);
        }
    }

    private bool IsDueWithinInterval(TimedCommand next) =>
        next.LogTime <= state.Sessions.Time + (long)replica.Settings.LogTimeInterval.TotalMilliseconds;
}
