using System.Diagnostics;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.Tables.Timers;

namespace Raft.Tables.Transactions;

/// <summary>Runs the handler of a timer that is due. The <see cref="TimerRules"/> decide what a failure means.</summary>
internal sealed class TimerFiring : TransactionBody
{
    // Parked runs must not fill the quota. Beyond this share of it, a failed run is retried instead.
    private const double MaxUtilizationForParkedRuns = 0.8;

    // The timer with a later time, if its scheduled time has not come.
    private PendingTimer? _early;
    private long? _nextRun;

    public TimerFiring(OpenTransaction open, PendingTimer timer)
        : base(open, timer.Type)
    {
        Timer = timer;
        Context = new CommandContext(Transaction, Machine.Handlers, Input, timer);
    }

    public PendingTimer Timer { get; }

    public override WriteKind Kind => _early is null ? WriteKind.Data : WriteKind.Bookkeeping;

    /// <summary>Returns the timer that a command fires, unless it was cancelled, replaced or fired meanwhile.</summary>
    public static PendingTimer? FindDue(OpenTransaction open)
    {
        var input = open.Input;
        if (EffectFormat.ReadFireTimer(input.Command.Bytes) is not var (id, name)
            || input.Rows.Seek(TimerRows.TimerKey(name), SeekMode.At) is not { } row)
        {
            return null;
        }

        var timer = TimerRows.ReadTimer(row);
        var now = timer.IsWallClock ? input.ReachedTime : input.LogTime;
        var isHeld = timer.Record.IsParked || EffectControl.Read(input.Rows).Paused.HasFlag(EffectKinds.Timers)
            || StateHeader.Read(input.Rows).IsPauseDue;
        return timer.Id == id && timer.Due <= now && !isHeld ? timer : null;
    }

    public override Activity? StartSpan() =>
        Traces.Continue("raft.timer", Timer.TraceParent ?? Input.TraceParent, isLinked: true);

    public override object? Run()
    {
        _early = TimerRules.PostponeIfEarly(Timer, Input.ForTimers);
        if (_early is not null)
        {
            var record = Timer.Record with { Unfinished = 0 };
            Transaction.Write(TimerRows.ToRow(_early with { Record = record }));
            return null;
        }

        if (Timer.SchemaId is { } id && Machine.Handlers.FindConflict(SchemaRows.Read(Transaction, id)) is { } conflict)
        {
            throw new NotSupportedException(conflict);
        }

        Machine.RunDueEpoch(Transaction, Input);
        Transaction.Delete(TimerRows.TimerKey(Timer.Name));

        // Only a run that has failed is timed in log time. It was begun in time, so it is not a missed one.
        var isSkipped = Timer.IsWallClock && Timer.Recurrence is { } recurrence
            && recurrence.Skips(Timer.ScheduledAt, Input.ReachedTime!.Value);

        // A skipped run ends its own claim, but says nothing about the handler. If earlier leaders were lost while that ran, the
        // next run must remain a suspect, or a handler that crashes the process would never be parked.
        var interruptions = isSkipped ? Math.Max(0, Timer.Record.Unfinished - 1) : 0;
        _nextRun = Context!.ScheduleSuccessor(Timer, AttemptRecord.None with { Unfinished = interruptions });
        if (!isSkipped)
        {
            RunHandler(Machine.Handlers.DecodeTimerCommand(Timer));
        }

        return null;
    }

    public override Evaluation Fail(Exception cause, bool wasRun)
    {
        var failure = Describe(cause);
        var error = $"{failure.ExceptionType}: {failure.Reason}";
        var isOwnFault = wasRun && cause is not CommandRefusedException;
        var (postponed, parkedRun) = TimerRules.BackOff(Timer, error, isOwnFault, _nextRun, Input.ForTimers);
        if (parkedRun is not null && Input.Quota is { Utilization: > MaxUtilizationForParkedRuns })
        {
            (postponed, parkedRun) = TimerRules.BackOff(Timer, error, isOwnFault, nextRun: null, Input.ForTimers);
        }

        if (Input.Quota is { Utilization: > 1 })
        {
            postponed = postponed with { Record = postponed.Record.Abbreviate() };
        }

        return new FailedEvaluation(Name, cause)
        {
            Timer = parkedRun ?? postponed,
            Writes = parkedRun is null ? [TimerRows.ToRow(postponed)] : [TimerRows.ToRow(postponed), TimerRows.ToRow(parkedRun)],
            Timestamp = Input.Timestamp,
        };
    }
}
