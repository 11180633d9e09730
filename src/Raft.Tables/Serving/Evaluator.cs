using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>
/// Turns the leader's commands into transactions (docs/internals/typed-layer.md, Transactions). Each handler sees the applied
/// rows and the pending writes.
/// </summary>
internal sealed class Evaluator(ReplicaContext replica, TypedState typed, HandlerFaults faults, DataChecker checker)
{
    // The outbox's limits see only applied messages, so a burst exceeds them by this much.
    private const long MaxPendingMessageBytes = 8 * 1024 * 1024;

    private readonly IScheduler _clock = replica.Clock;
    private readonly PendingWrites _pending = new();
    private readonly List<FailedEvaluation> _failures = [];
    private (ChainedCommand Command, CommandRun Run)? _running;

    public bool CanEvaluate => !checker.DelaysCommands && _pending.MessageBytes < MaxPendingMessageBytes;

    /// <inheritdoc cref="IReplicaLayer.Evaluate"/>
    public void RunBatch(ITransactionChain chain)
    {
        typed.Effects.UpdateFullTypes();
        var watch = new HandlerWatch();
        try
        {
            if (!replica.RunHandlers(() => EvaluateAll(chain, watch), watch, replica.Settings.Transactions.Timeout))
            {
                Abandon(chain, watch);
            }
        }
        finally
        {
            _running = null;
            _failures.ForEach(faults.OnFailed);
            _failures.Clear();
        }
    }

    private void Abandon(ITransactionChain chain, HandlerWatch watch)
    {
        var (command, run) = _running!.Value;
        faults.OnAbandoned(run, watch);
        var limit = replica.Settings.Transactions.Timeout;
        Record(run, limit, hasFailed: true);
        var cause = new TimeoutException(
            $"the handler did not return within {limit.TotalSeconds:0.###} s (raft.transactions.timeout); let it wait for "
            + "nothing, and split long work into several commands");
        Complete(chain, command, run.Abandon(cause, hasHung: true));
    }

    /// <summary>Runs on the handlers' thread, so it must not use the actor's context.</summary>
    private void EvaluateAll(ITransactionChain chain, HandlerWatch watch)
    {
        while (chain.TakeNext() is { } command)
        {
            var run = new CommandRun(typed.Machine, CreateInput(command));
            _running = (command, run);
            if (Run(run, watch) is not { } evaluation)
            {
                return;
            }

            Complete(chain, command, evaluation);
        }
    }

    /// <summary>Returns null if the handler was abandoned.</summary>
    private Evaluation? Run(CommandRun run, HandlerWatch watch)
    {
        if (faults.FindObstacle(run) is { } obstacle)
        {
            var cause = new TimeoutException($"the handler was not run, because {obstacle}; fix it, and restart the server");
            return run.Abandon(cause, hasHung: false);
        }

        var startedAt = _clock.HighResMonotonicClock;
        var handler = watch.Enter();
        Evaluation evaluation;
        bool isInTime;
        try
        {
            evaluation = run.Evaluate();
        }
        finally
        {
            isInTime = watch.TryExit(handler);
        }

        if (isInTime)
        {
            Record(run, _clock.HighResMonotonicClock - startedAt, hasFailed: evaluation is FailedEvaluation);
        }

        return isInTime ? evaluation : null;
    }

    private void Record(CommandRun run, TimeSpan duration, bool hasFailed) =>
        typed.Requests.Record(new RequestSample(run.Name, IsQuery: false, duration, run.RowsRead, hasFailed));

    private TransactionInput CreateInput(ChainedCommand command)
    {
        var (proposal, id, _, timestamp, logTime) = command;
        var fitting = replica.MaxEntryBytes - TransactionFormat.MaxOverhead - proposal.Extensions.Length;
        var isBookkeeping = proposal.Data is { Format: PayloadFormat.Bytes, Bytes.Span: [EffectChangeFormat.ChangeTag, ..] };
        var settings = replica.Settings;

        // A row of the maximum size must fit into a step of the backfill, beside earlier rows and its new index entries.
        var isBackfill = proposal.Data.Format == PayloadFormat.Bytes
            && EffectFormat.KindOf(proposal.Data.Bytes.Span) == LibraryCommandKind.Backfill;
        var limit = (isBackfill ? 2L : 1L) * settings.Transactions.MaxBytes;
        var maxBytes = (int)Math.Min(isBookkeeping ? int.MaxValue : limit, fitting);
        var rows = _pending.GetRows(typed.Rows);

        // An earlier leader's clock may have been slightly ahead, and time should not go back for that.
        var wall = replica.GroupClock.Read(_clock, settings.MaxClockSkew);
        var now = timestamp - wall.Now <= settings.MaxClockSkew.TotalMilliseconds ? Math.Max(timestamp, wall.Now) : wall.Now;
        return new(id, proposal.Data, rows, now, logTime, typed.Level, replica.Codec, maxBytes)
        {
            Decoded = proposal.Decoded,
            IdempotencyKey = proposal.IdempotencyKey,
            IdempotencyRetention = settings.Transactions.IdempotencyRetention,
            Clock = _clock,
            Quota = typed.Quota.GetLevel(_pending.Growth),
            LogTimestamp = timestamp,
            ReachedTime = wall.IsConfirmed ? wall.Reached : null,
            Outbox = typed.Outbox,
            FullTypes = typed.Effects.FullTypes,
            MaxOutboxBytes = proposal.IsFromEffect ? typed.Effects.MaxBytesForHandlers : 0,
            MaxTimerAttempts = settings.Timers.MaxAttempts,
            TraceParent = proposal.TraceParent,
            SchemaConflict = typed.SchemaConflict,
        };
    }

    private void Complete(ITransactionChain chain, ChainedCommand command, Evaluation evaluation)
    {
        switch (evaluation)
        {
            case RefusedEvaluation refused:
                chain.Refuse(refused.Refusal);
                break;
            case FailedEvaluation failed:
                _failures.Add(failed);
                Append(chain, command, failed);
                break;
            case SucceededEvaluation succeeded:
                Append(chain, command, succeeded);
                break;
        }
    }

    private void Append(ITransactionChain chain, ChainedCommand command, LoggedEvaluation evaluation)
    {
        var record = evaluation.ToRecord(command.Id, command.Predecessor);
        var resultBytes = record.Result.Length + (record.Failure?.Size ?? 0);
        chain.Append(TransactionFormat.Encode(record), resultBytes, _pending.Add(evaluation));
    }
}
