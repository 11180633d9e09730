using System.Diagnostics;
using Raft.Actors.Common.Logging;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Serialization.Schemas;
using Raft.Actors.Typed.Formats;
using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Schemas;
using Raft.Actors.Typed.Tables;
using Raft.Actors.Typed.Timers;

namespace Raft.Actors.Typed.Transactions;

/// <summary>Runs one command as a transaction. It changes nothing, so it may be abandoned at any point.</summary>
internal sealed class CommandRun
{
    private const int MaxBackfillBytes = 256 * 1024;

    private static readonly TimeSpan MaxBackfillDuration = TimeSpan.FromMilliseconds(20);

    private readonly TypedStateMachine _machine;
    private readonly TransactionInput _input;
    private readonly Transaction _transaction;
    private readonly CommandContext _context;
    private readonly PendingTimer? _timer;
    private long? _nextRun;
    private bool _isBackfill;

    // Attempts are recorded whatever the quota, or nothing could be delivered, parked or paused once it is used up.
    private bool _isBookkeeping;

    /// <summary>Begins the transaction on this thread. It runs none of the application's code yet.</summary>
    /// <exception cref="StateDamagedException">A row is damaged.</exception>
    public CommandRun(TypedStateMachine machine, TransactionInput input)
    {
        _machine = machine;
        var check = machine.GetCheck(input.Level.Build);
        _input = machine.Observer is { } observer ? input with { Rows = observer.OnEvaluating(machine, input) } : input;
        _transaction = machine.Begin(new Transaction(_input.Rows, input.Level, input.MaxBytes) { LocalIndexes = check });
        _timer = FindDueTimer();
        _context = new CommandContext(_transaction, machine.Handlers, input, _timer);
        Name = Truncate(FindName(), TransactionFormat.MaxNameLength);
    }

    /// <summary>The type of the command, or of the timer's command.</summary>
    public string Name { get; }

    /// <summary>The name of the timer that it fires; null for any other command.</summary>
    public string? TimerName => _timer?.Name;

    private bool IsLibraryCommand => _input.Command.Format == PayloadFormat.Bytes;

    /// <summary>Runs the handler. Whatever it throws becomes the outcome.</summary>
    /// <exception cref="StateDamagedException">A row is damaged, so this replica must not decide anything.</exception>
    public Evaluation Evaluate()
    {
        var cause = _timer?.TraceParent ?? _input.TraceParent;
        using var span = Traces.Continue(_timer is null ? "raft.handle" : "raft.timer", cause, isLinked: _timer is not null);
        span?.SetTag(Traces.CommandTypeTag, Name);
        _context.TraceParent = span is { Recorded: true } ? span.Id : null;
        using var culture = InvariantCultureScope.Enter();
        var evaluation = Run();
        if (evaluation.Exception is { } failure)
        {
            span?.SetStatus(ActivityStatusCode.Error).SetTag("error.type", failure.GetType().FullName);
        }

        return evaluation;
    }

    /// <summary>
    /// Returns the outcome for a handler that has hung, or is not run. If it still runs, it can no longer use the state.
    /// </summary>
    public Evaluation Abandon(TimeoutException cause, bool hasHung)
    {
        _transaction.End();
        return Fail(cause, wasRun: hasHung);
    }

    private static string Truncate(string? text, int length) => text?.Length > length ? $"{text[..(length - 1)]}…" : text ?? "";

    private Evaluation Run()
    {
        Evaluation evaluation;
        try
        {
            // A lazy result still reads rows, and may even change them.
            var result = EncodeResult(IsLibraryCommand ? RunLibraryCommand() : RunHandler(DecodeCommand()));
            _machine.Schema.Save(_transaction);
            if (_transaction.Bytes > 0)
            {
                _machine.GetBackfill(_input.Level).Stamp(_transaction);
            }

            _transaction.AddBytes(result.Length);
            evaluation = new Evaluation(Name, _transaction.GetWrites(), result)
            {
                IsBackfill = _isBackfill,
                Timestamp = _input.Timestamp,
            };
            RefuseSchemaOfConflictingRelease(evaluation.Writes);
        }
        catch (Exception exception)
        {
            if (_transaction.AbortCause is StateDamagedException)
            {
                _transaction.ThrowIfAborted();
            }

            return Fail(Exceptions.MakeReadable(_transaction.AbortCause ?? exception));
        }
        finally
        {
            _transaction.End();
        }

        return _isBookkeeping ? evaluation : ApplyLimits(evaluation);
    }

    // A slot without rows accepts any schema. Rows in the schema of a release that must be rolled back would prevent that.
    private void RefuseSchemaOfConflictingRelease(StoredRow[] writes)
    {
        if (_input.SchemaConflict is { } conflict && writes.Any(static row => RowKeys.KindOf(row.KeySpan) == RowKind.Schema))
        {
            throw new NotSupportedException(conflict);
        }
    }

    private string FindName()
    {
        if (_timer is not null)
        {
            return _timer.Type;
        }

        return IsLibraryCommand ? EffectFormat.NameOf(_input.Command.Bytes) : TypedPayloads.TypeNameIn(_input.Command);
    }

    private object DecodeCommand() => _input.Decoded ?? _input.Codec.Decode(_input.Command)!;

    private object? RunHandler(object command)
    {
        var handlers = _machine.Handlers;
        var handler = handlers.FindCommand(command)
            ?? throw new NotSupportedException(handlers.DescribeMissing("command", command));
        _machine.RunDueEpoch(_transaction, _input);
        return handler(command, _context);
    }

    private int? RunLibraryCommand()
    {
        if (_timer is not null)
        {
            Fire(_timer);
            return null;
        }

        if (EffectChangeFormat.ReadChanges(_input.Command.Bytes) is { } changes)
        {
            _isBookkeeping = true;
            return changes.Count(change => EffectChanges.TryApply(_transaction, change, _input.LogTime));
        }

        if (EffectChangeFormat.ReadPause(_input.Command.Bytes.Span) is var (kinds, isPaused))
        {
            _isBookkeeping = true;
            _transaction.Write(EffectControl.Read(_transaction).WithPause(kinds, isPaused).ToRow());
            return null;
        }

        switch (EffectFormat.ReadUpkeep(_input.Command.Bytes))
        {
            case true:
                RunBackfill();
                break;
            case false:
                _machine.RunDueEpoch(_transaction, _input);
                _machine.Schema.Record(_transaction);
                break;
        }

        return null;
    }

    private void RunBackfill()
    {
        _isBackfill = true;

        // The last row of a step may grow, and gains index entries.
        var maxBytes = Math.Min(MaxBackfillBytes, _input.MaxBytes / 8);
        var end = _input.Clock?.HighResMonotonicClock + MaxBackfillDuration;
        _machine.GetBackfill(_input.Level).Run(_transaction, maxBytes, () => _input.Clock?.HighResMonotonicClock >= end);
    }

    private void Fire(PendingTimer timer)
    {
        if (TimerRules.PostponeIfEarly(timer, _input) is { } early)
        {
            _isBookkeeping = true;
            var record = timer.Record with { Unfinished = 0 };
            _transaction.Write(EffectRows.ToRow(early with { Record = record }));
            return;
        }

        if (timer.SchemaId is { } id && _machine.Handlers.FindConflict(SchemaRows.Read(_transaction, id)) is { } conflict)
        {
            throw new NotSupportedException(conflict);
        }

        _machine.RunDueEpoch(_transaction, _input);
        _transaction.Delete(EffectRows.TimerKey(timer.Name));
        _nextRun = _context.ScheduleSuccessor(timer);

        // Only a run that has failed is timed in log time. It was begun in time, so it is not a missed one.
        if (!timer.IsWallClock || timer.Recurrence?.Skips(timer.ScheduledAt, _input.ReachedTime!.Value) != true)
        {
            RunHandler(_machine.Handlers.DecodeTimerCommand(timer));
        }
    }

    /// <summary>Returns the timer that the command fires, unless it was cancelled, replaced or fired meanwhile.</summary>
    private PendingTimer? FindDueTimer()
    {
        if (!IsLibraryCommand || EffectFormat.ReadFireTimer(_input.Command.Bytes) is not var (id, name)
            || _input.Rows.Seek(EffectRows.TimerKey(name), SeekMode.At) is not { } row)
        {
            return null;
        }

        var timer = EffectRows.ReadTimer(row);
        var now = timer.IsWallClock ? _input.ReachedTime : _input.LogTime;
        var isHeld = timer.Record.IsParked || EffectControl.Read(_input.Rows).Paused.HasFlag(EffectKinds.Timers);
        return timer.Id == id && timer.Due <= now && !isHeld ? timer : null;
    }

    private EncodedPayload EncodeResult(object? result)
    {
        try
        {
            return _input.Codec.EncodeResult(result).Payload;
        }
        catch (PayloadException cause)
        {
            throw new NotSupportedException($"the result cannot be returned: {cause.Message}", cause);
        }
    }

    private Evaluation ApplyLimits(Evaluation evaluation)
    {
        if (_context.FullOutbox is { } full)
        {
            return Fail(new CommandRefusedException(full));
        }

        var growth = 0L;
        foreach (var row in evaluation.Writes)
        {
            // The outbox has its own limit, and a deletion that sends a message must work when the quota is used up.
            if (RowKeys.KindOf(row.KeySpan) is not (RowKind.Outbox or RowKind.Schema or RowKind.Writer))
            {
                growth += AppliedRows.Measure(row);
                growth -= AppliedRows.Measure(_input.Rows.Seek(row.KeySpan, SeekMode.At));
            }
        }

        // The backfill frees the local indexes, so those must not stop it.
        var reclaimable = _isBackfill ? _machine.Rows.Check!.Bytes : 0;
        if (growth > reclaimable && _input.Quota is { } quota && quota.UsedBytes + growth > quota.QuotaBytes)
        {
            var exceeded = new QuotaExceeded(quota.UsedBytes, growth, quota.QuotaBytes);
            return Fail(new CommandRefusedException(exceeded));
        }

        return evaluation with { Growth = growth };
    }

    private Evaluation Fail(Exception cause, bool wasRun = true)
    {
        var discarded = new Evaluation(Name, [], Evaluation.NoResult) { Timestamp = _input.Timestamp };
        if (_timer is null && cause is CommandRefusedException refused)
        {
            return discarded with { Refusal = refused.Refusal };
        }

        var type = (cause as CommandRefusedException)?.Refusal.GetType() ?? cause.GetType();
        var failure = new CommandFailed(
            Truncate(type.ToString(), TransactionFormat.MaxNameLength),
            Truncate(cause.Message, TransactionFormat.MaxReasonLength));
        if (_timer is null)
        {
            return discarded with { Exception = cause, Failure = failure };
        }

        var isOwnFault = wasRun && cause is not CommandRefusedException;
        var postponed = TimerRules.BackOff(_timer, $"{failure.ExceptionType}: {failure.Reason}", isOwnFault, _nextRun, _input);
        if (_input.Quota is { Utilization: > 1 })
        {
            postponed = postponed with { Record = postponed.Record.Abbreviate() };
        }

        return discarded with { Exception = cause, FailedTimer = postponed, Writes = [EffectRows.ToRow(postponed)] };
    }
}
