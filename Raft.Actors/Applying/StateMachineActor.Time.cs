using Raft.Actors.StateMachine;

namespace Raft.Actors.Applying;

/// <summary>Commands that no client sends: the state machine says which one is due, and when.</summary>
internal sealed partial class StateMachineActor
{
    // A timer takes no longer one.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);
    private static readonly TimeSpan UntilAskedAgain = TimeSpan.FromSeconds(1);

    private void WaitForTimedCommand()
    {
        if (_stateMachine is not ITimedStateMachine timed)
        {
            return;
        }

        if (timed.Next is not { } next)
        {
            Timers.Cancel(Tick.CommandDue);
            return;
        }

        // No time passes in the log before the next entry, and what passes until then counts.
        var wait = TimeSpan.FromMilliseconds(Math.Max(1, next.LogTime - _sessions.Time));
        Timers.StartSingleTimer(Tick.CommandDue, Tick.CommandDue, wait < LongestWait ? wait : LongestWait);
    }

    /// <summary>Until the command is applied, it is asked for again: the leader may have no room, or there may be none.</summary>
    private void OnCommandDue()
    {
        if (_fault is null && _fetch is null && _stateMachine is ITimedStateMachine { Next: { } next })
        {
            var command = new Apply(next.Bytes) { EnqueueTimeout = TimeSpan.Zero };
            Context.Parent.Tell(new CommandDue(command), ActorRefs.Nobody);
            Timers.StartSingleTimer(Tick.CommandDue, Tick.CommandDue, UntilAskedAgain);
        }
    }
}
