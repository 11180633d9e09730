using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Proposing;

/// <summary>
/// To the state machine actor: the node's response to the last of the timed commands that were proposed together.
/// </summary>
internal sealed record TimedCommandEnded(Apply Command, object Response) : IDeadLetterSuppression;

/// <summary>Proposes the commands that the state machine has scheduled for itself, while this server leads.</summary>
internal sealed class TimedCommands(ReplicaContext replica, StateCondition condition, AppliedState state)
{
    /// <summary>Timers that are due together share journal writes, but must leave room for the clients' commands.</summary>
    public const int MaxInFlight = 128;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    // Each barrier costs a write on every server, and an object in the log archive. So a command that is far away may be late
    // by one part in this many of the time that is left, but by no more than the interval of an idle archive.
    private const int BarriersPerTimeLeft = 100;

    private static readonly TimeSpan MaxBarrierInterval = TimeSpan.FromMinutes(2);

    private readonly LogRateLimiter _logLimiter = new();
    private IStateMachine? _machine;

    // The last applied entry, and the monotonic time at which it was applied.
    private (long Index, TimeSpan At) _applied;

    // The last applied entry that began a term. The time before it reaches the log only with the next entry (LogClock).
    private (long Term, long Index) _termStart;

    // The last proposal, until it has taken effect or the retry interval has passed. Nothing else is proposed meanwhile.
    private (Apply Command, long Due, bool WasOverdue)? _proposed;

    private WallTime WallTime => replica.GroupClock.Read(replica.Clock, replica.Settings.MaxClockSkew);

    private long ClockOffset => WallTime.Reached - state.Sessions.Time;

    private TimeSpan IdleTime => replica.Clock.HighResMonotonicClock - _applied.At;

    /// <summary>Proposes the timed commands that are overdue, or else waits for the next one.</summary>
    public void Schedule()
    {
        FollowLogTime();
        if (FindTimers() is not { } timers || timers.GetNextDue(ClockOffset) is not { } due)
        {
            _proposed = null;
            replica.Metrics.TimerFailure = null;
            replica.Timers.Cancel(ReplicaTick.CommandDue);
            return;
        }

        if (_proposed is not null)
        {
            return;
        }

        // Each batch restarts the wait, so in a busy group it never ends. There the entries advance the log time instead.
        if (due <= state.Sessions.Time)
        {
            Propose(timers, due);
            return;
        }

        replica.Metrics.TimerFailure = null;
        if (_termStart.Index == state.LastApplied)
        {
            _termStart.Index = 0;
            ProposeBarrier();
        }

        // Log time advances only when an entry is applied, so the wait is measured from the last applied entry.
        Wait(IsWithinInterval(due) ? TimeSpan.FromMilliseconds(due - state.Sessions.Time) : replica.Settings.LogTimeInterval);
    }

    /// <summary>
    /// Proposes the timed commands that are due. If none is, proposes a barrier now and then to record the elapsed log time,
    /// because only a server that stays up can measure the time since the last entry.
    /// </summary>
    public void OnCommandDue()
    {
        _proposed = null;
        if (FindTimers() is not { } timers || timers.GetNextDue(ClockOffset) is not { } due)
        {
            return;
        }

        if (IsWithinInterval(due))
        {
            Propose(timers, due);
            return;
        }

        // The wait stays short, because a step of the wall clock can make a timer for a time of day due.
        var allowedDelay = Math.Min((due - state.Sessions.Time) / BarriersPerTimeLeft, MaxBarrierInterval.TotalMilliseconds);
        var untilBarrier = TimeSpan.FromMilliseconds(allowedDelay) - IdleTime;
        if (untilBarrier > TimeSpan.Zero)
        {
            Wait(TimeSpan.FromTicks(Math.Min(untilBarrier.Ticks, replica.Settings.LogTimeInterval.Ticks)));
            return;
        }

        ProposeBarrier();
        Wait(RetryInterval);
    }

    public void OnEnded(TimedCommandEnded ended)
    {
        if (_proposed is not var (command, due, wasOverdue) || !ReferenceEquals(command, ended.Command))
        {
            return;
        }

        switch (ended.Response)
        {
            case RaftFailure { IsPermanent: true } failure:
                ReportFailure(failure.Message);
                break;
            case RaftFailure when state.Machine is IClockObserver:
                // While a restore pauses the writes, a barrier's time still makes the overdue keys absent.
                ProposeBarrier();
                break;
            case Applied when state.Layer is not null && !WallTime.IsConfirmed:
                // A timer for a time of day fires only once the followers have reported their clocks.
                Wait(replica.Settings.HeartbeatInterval);
                break;
            case Applied when wasOverdue && state.Layer is null && IsNext(command, due):
                ReportFailure("it was applied, but is still the next one; handle it in Apply, and then change Next");
                break;
            case Applied:
                _proposed = null;
                replica.Metrics.TimerFailure = null;
                Schedule();
                break;
        }
    }

    private void FollowLogTime()
    {
        if (_applied.Index != state.LastApplied)
        {
            _applied = (state.LastApplied, replica.Clock.HighResMonotonicClock);
        }

        if (_termStart.Term != state.LastAppliedTerm)
        {
            _termStart = (state.LastAppliedTerm, state.LastApplied);
        }

        if (_machine != state.Machine)
        {
            _machine = state.Machine;
            (_machine as ITimedStateMachine)?.UseClock(
                () => new(state.Sessions.Time, state.Sessions.Time + (long)IdleTime.TotalMilliseconds, state.Level));
        }
    }

    private ITimerQueue? FindTimers()
    {
        var timers = state.Layer is null ? ITimerQueue.Of(state.Machine) : state.Layer.RefreshTimers();
        return state.IsLeader && condition is { Fault: null, IsFetching: false, Isolation: null } ? timers : null;
    }

    private bool IsNext(Apply command, long due)
    {
        if (FindTimers() is not { } timers || timers.GetNextDue(ClockOffset) != due)
        {
            return false;
        }

        try
        {
            return timers.GetDue(due, ClockOffset).Take(MaxInFlight).Any(next => AreEqual(next, command));
        }
        catch (PayloadException)
        {
            // The applied command was serializable, so this is another one. Its proposal reports the problem.
            return false;
        }
    }

    private bool AreEqual(Apply left, Apply right) => left.Extensions.Span.SequenceEqual(right.Extensions.Span)
        && BytesOf(left).SequenceEqual(BytesOf(right));

    private ReadOnlySpan<byte> BytesOf(Apply apply) => RequestSchema.RemoveFrom(replica.Codec.Encode(apply.Command)).Bytes.Span;

    private bool IsWithinInterval(long due) =>
        due <= state.Sessions.Time + (long)replica.Settings.LogTimeInterval.TotalMilliseconds;

    private void Propose(ITimerQueue timers, long due)
    {
        var commands = timers.GetDue(Math.Max(due, state.Sessions.Time), ClockOffset).Take(MaxInFlight).ToList();

        if (commands is [.., var last] && TryEncode(commands))
        {
            var replyTo = new WrappingRef(replica.Self, "timers", response => new TimedCommandEnded(last, response));
            CommandDue.SendAll(replica.Node, commands, replyTo);
            _proposed = (last, due, due <= state.Sessions.Time);
        }

        // The leader may be overloaded, or may be transferring its leadership.
        Wait(RetryInterval);
    }

    private bool TryEncode(List<Apply> commands)
    {
        var encoder = new RequestEncoder(replica.Codec, replica.Settings.Admission.MaxCommandBytes);
        for (var i = 0; i < commands.Count; i++)
        {
            commands[i] = (Apply)encoder.Encode(commands[i], out var refusal);
            if (refusal is not null)
            {
                ReportFailure(refusal.Message);
                return false;
            }
        }

        return true;
    }

    private void ProposeBarrier() =>
        replica.Node.Tell(new CommandDue(new ApplyBarrier { EnqueueTimeout = TimeSpan.Zero }), ActorRefs.Nobody);

    private void Wait(TimeSpan time) => replica.Timers.StartSingleTimer(ReplicaTick.CommandDue, ReplicaTick.CommandDue, time);

    private void ReportFailure(string reason)
    {
        replica.Metrics.TimerFailure = reason;
        if (_logLimiter.ShouldLog(replica.Clock.HighResMonotonicClock, out _))
        {
            replica.Log.Warning(
                "{Server} failed to fire a timed command, and repeats it every second: {Reason}",
                replica.Settings.PersistenceId, reason);
        }
    }
}
