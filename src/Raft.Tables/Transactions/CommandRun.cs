using System.Diagnostics;
using Raft.Actors.Common.Logging;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Transactions;

/// <summary>Runs one command as a transaction. It changes nothing, so it may be abandoned at any point.</summary>
internal sealed class CommandRun
{
    private readonly TypedStateMachine _machine;
    private readonly TransactionInput _input;
    private readonly Transaction _transaction;
    private readonly TransactionBody _body;

    /// <summary>Begins the transaction on this thread. It runs none of the application's code yet.</summary>
    /// <exception cref="StateDamagedException">A row is damaged.</exception>
    public CommandRun(TypedStateMachine machine, TransactionInput input)
    {
        _machine = machine;
        var check = machine.GetCheck(input.Level.Build);
        _input = machine.Observer is { } observer ? input with { Rows = observer.OnEvaluating(machine, input) } : input;
        _transaction = machine.Begin(new Transaction(_input.Rows, input.Level, input.MaxBytes) { LocalIndexes = check });
        _body = SelectBody(new OpenTransaction(machine, _input, _transaction));
    }

    /// <summary>The type of the command, or of the timer's command.</summary>
    public string Name => _body.Name;

    /// <inheritdoc cref="Transaction.RowsRead"/>
    public long RowsRead => _transaction.RowsRead;

    /// <summary>The name of the timer that it fires; null for any other command.</summary>
    public string? TimerName => (_body as TimerFiring)?.Timer.Name;

    /// <summary>Runs the handler. Whatever it throws becomes the outcome.</summary>
    /// <exception cref="StateDamagedException">A row is damaged, so this replica must not decide anything.</exception>
    public Evaluation Evaluate()
    {
        using var span = _body.StartSpan();
        span?.SetTag(Traces.CommandTypeTag, Name);
        _body.Context?.TraceParent = span is { Recorded: true } ? span.Id : null;
        using var culture = InvariantCultureScope.Enter();
        var evaluation = Run();
        span?.SetTag(Traces.RowsReadTag, RowsRead);
        if (evaluation is FailedEvaluation { Exception: var failure })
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
        return _body.Fail(cause, wasRun: hasHung);
    }

    private static TransactionBody SelectBody(OpenTransaction open)
    {
        if (open.Input.Command.Format != PayloadFormat.Bytes)
        {
            return open.Input.IdempotencyKey is { } key ? new KeyedCommand(open, key) : new ApplicationCommand(open);
        }

        return EffectFormat.KindOf(open.Input.Command.Bytes.Span) switch
        {
            LibraryCommandKind.EditRows => new RowImport(open),
            LibraryCommandKind.FireTimer when TimerFiring.FindDue(open) is { } timer => new TimerFiring(open, timer),
            LibraryCommandKind.ChangeEffects or LibraryCommandKind.PauseEffects => new EffectUpdate(open),
            LibraryCommandKind.Backfill => new BackfillStep(open),
            LibraryCommandKind.StartEpoch => new EpochStart(open),
            LibraryCommandKind.SweepKeys => new KeySweep(open),
            _ => new IgnoredCommand(open),
        };
    }

    private Evaluation Run()
    {
        SucceededEvaluation evaluation;
        try
        {
            // A lazy result still reads rows, and may even change them.
            var result = _body.EncodeResult(_body.Run());
            _machine.Schema.Save(_transaction);
            if (_transaction.Bytes > 0)
            {
                _machine.GetBackfill(_input.Level).Stamp(_transaction);
            }

            _transaction.AddBytes(result.Length);
            evaluation = new SucceededEvaluation(Name, _transaction.GetWrites(), result)
            {
                IsBackfill = _body.Kind == WriteKind.Backfill,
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

            return _body.Fail(Exceptions.MakeReadable(_transaction.AbortCause ?? exception), wasRun: true);
        }
        finally
        {
            _transaction.End();
        }

        return _body.Kind == WriteKind.Bookkeeping ? evaluation : ApplyLimits(evaluation);
    }

    // A new table accepts any schema. That of a release which must be rolled back would bind the corrected one.
    private void RefuseSchemaOfConflictingRelease(StoredRow[] writes)
    {
        // A build that has served is the one to roll back to.
        if (_input.SchemaConflict is not { } conflict || _input.Level.HasServed)
        {
            return;
        }

        if (Array.Exists(writes, static row => RowKeys.KindOf(row.KeySpan) == RowKind.Schema))
        {
            throw new NotSupportedException(conflict);
        }
    }

    private Evaluation ApplyLimits(SucceededEvaluation evaluation)
    {
        if (_body.Context?.FullOutbox is { } full)
        {
            return _body.Fail(new CommandRefusedException(full), wasRun: true);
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

        if (growth > 0 && _input.Quota is { } quota && quota.UsedBytes + growth > quota.QuotaBytes)
        {
            var exceeded = new QuotaExceeded(quota.UsedBytes, growth, quota.QuotaBytes);
            return _body.Fail(new CommandRefusedException(exceeded), wasRun: true);
        }

        return _body.Kind == WriteKind.DryRun ? evaluation with { Writes = [] } : evaluation with { Growth = growth };
    }
}
