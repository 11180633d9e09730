namespace Raft;

/// <summary>The pending timers of a state machine.</summary>
/// <remarks>
/// All times are in milliseconds. The <c>clockOffset</c> is the group's wall time minus the last entry's log time. It
/// converts wall-clock times to log time.
/// </remarks>
internal interface ITimerQueue
{
    /// <summary>Returns the log time at which the next timer is due; null if none is pending.</summary>
    long? GetNextDue(long clockOffset);

    /// <summary>Returns the commands that fire the timers that are due at a log time, in the order to propose them.</summary>
    IEnumerable<Apply> GetDue(long logTime, long clockOffset);

    /// <summary>Returns the timers of any state machine; null if it never has any.</summary>
    static ITimerQueue? Of(IStateMachine? machine) => machine switch
    {
        ITypedSource source => source.Timers,
        ITimedStateMachine timed => new SingleTimer(timed),
        _ => null,
    };

    private sealed class SingleTimer(ITimedStateMachine machine) : ITimerQueue
    {
        public long? GetNextDue(long clockOffset) => machine.Next?.LogTime;

        public IEnumerable<Apply> GetDue(long logTime, long clockOffset) =>
            machine.Next is { } next && next.LogTime <= logTime ? Enumerable.Repeat(new Apply(next.Command), next.Repeats) : [];
    }
}
