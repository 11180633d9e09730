using Raft.Actors.StateMachine;

namespace Raft.Actors.Applying;

/// <summary>Commands that no client sends: the state machine says which one is due, and when.</summary>
internal sealed partial class StateMachineActor
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private void WaitForTimedCommand()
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

        // Log time stands still until the next entry, which then accounts for all of the wait.
        var wait = IsDueWithinInterval(next)
            ? TimeSpan.FromMilliseconds(Math.Max(1, next.LogTime - _sessions.Time))
            : settings.LogTimeInterval;
        Timers.StartSingleTimer(Tick.CommandDue, Tick.CommandDue, wait);
    }

    /// <summary>
    /// Proposes the timed command, or a barrier while that is far off: the next leader continues from the log time of the last
    /// entry. The proposal is repeated until an entry is applied, because the leader may be full or there may be none.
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
