using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Typed.Formats;
using Raft.Actors.Typed.Serving;
using Raft.Actors.Typed.Transactions;

namespace Raft.Actors.StateMachine.Proposing;

/// <summary>
/// Turns the leader's admitted commands into transactions (docs/internals/architecture.md, Transactions). Each handler sees the
/// applied rows and the pending writes, and its transaction names its predecessor. Replicas apply only an unbroken chain, so a
/// wrong guess here costs retries, but never a wrong state.
/// </summary>
internal sealed class TransactionChain(
    ReplicaContext replica, StateCondition condition, AppliedState state, HandlerFaults faults, DataChecker checker)
{
    // Committed entries and queries get their turn between two batches.
    private const int MaxBatchSize = 256;
    private const long UnknownIndex = long.MaxValue;

    // The outbox's limits see only applied messages, so a burst exceeds them by this much.
    private const long MaxPendingMessageBytes = 8 * 1024 * 1024;

    private static readonly TimeSpan MaxBatchDuration = TimeSpan.FromMilliseconds(2);

    private readonly IScheduler _clock = replica.Clock;
    private readonly Queue<AdmittedProposal> _queue = new();
    private readonly List<EvaluatedProposal> _output = [];
    private readonly List<Evaluation> _failures = [];
    private PendingWrites _pending = new();
    private EvaluationRound? _round;
    private long _lastCounter;
    private long _lastTimestamp;
    private bool _isScheduled;

    // The index that must be applied before anything else is evaluated; null unless the evaluator drains.
    private long? _drainIndex;
    private bool _mustDrain;

    // The run of the first proposal in the queue.
    private (CommandRun Run, int Slot)? _running;

    private bool CanEvaluate => _queue.Count > 0 && _drainIndex is null && !_mustDrain
        && _pending.Bytes < replica.Settings.Admission.MaxBytesInFlight && _pending.MessageBytes < MaxPendingMessageBytes;

    private WallTime WallTime => replica.GroupClock.Read(_clock, replica.Settings.MaxClockSkew);

    private TransactionId CurrentId => new(_round!.Term, _lastCounter);

    public void OnProposals(EvaluateProposals request)
    {
        if (request.Round != _round)
        {
            EndRound();
            _round = request.Round;
            _drainIndex = request.Round.After;
        }

        foreach (var proposal in request.Proposals)
        {
            _queue.Enqueue(proposal);
        }
    }

    public void OnDrainIndex(DrainUpTo drain)
    {
        if (drain.Round == _round)
        {
            _drainIndex = drain.Index;
        }
    }

    public void EndRound()
    {
        _round = null;
        _lastTimestamp = 0;
        _mustDrain = false;
        _queue.Clear();
        _pending = new PendingWrites();
    }

    /// <summary>Discards the pending transactions, because one of them was rejected, or the state was replaced.</summary>
    public void Drain() => _mustDrain = _round is not null && _drainIndex is null;

    public void OnTick() => _isScheduled = false;

    /// <summary>Evaluates the next batch, if there is one. Called after each message.</summary>
    /// <exception cref="StateDamagedException">A handler has read a damaged row. Its command is not decided.</exception>
    public void Run()
    {
        if (_round is null || _isScheduled || checker.DelaysCommands)
        {
            return;
        }

        // After quiescence, only new heartbeats show whether this clock is wrong, or all of them were corrected meanwhile.
        if (CanEvaluate && WallTime is { IsCorrected: true, IsConfirmed: false })
        {
            _isScheduled = true;
            replica.Timers.StartSingleTimer(ReplicaTick.Evaluate, ReplicaTick.Evaluate, replica.Settings.HeartbeatInterval);
            return;
        }

        try
        {
            Advance();
        }
        finally
        {
            Emit();
            replica.Busy.IsEvaluating = false;
        }

        if (CanEvaluate)
        {
            _isScheduled = true;
            replica.Self.Tell(ReplicaTick.Evaluate);
        }
    }

    private void Advance()
    {
        if ((condition.Fault?.Cause.Message ?? condition.Isolation?.Reason) is { } reason)
        {
            // What an untrusted state computes would reach all replicas, and no comparison would find it.
            _output.AddRange(_queue.Select(_ => new EvaluatedProposal(Refusal: new Unavailable(reason))));
            _queue.Clear();
        }

        if (condition.IsUnavailable)
        {
            Drain();
            return;
        }

        if (state.LastApplied >= _drainIndex)
        {
            _drainIndex = null;
            _pending = new PendingWrites();
        }

        _pending.RemoveUpTo(state.Sessions.Head);
        if (CanEvaluate)
        {
            RunBatch();
        }
    }

    private void RunBatch()
    {
        state.Effects.UpdateFullTypes();
        var watch = new HandlerWatch();
        var limit = replica.Settings.Transactions.Timeout;
        replica.Busy.IsEvaluating = true;
        if (replica.RunHandlers(() => EvaluateBatch(watch), watch, limit))
        {
            return;
        }

        var (run, slot) = _running!.Value;
        faults.OnAbandoned(run, slot, watch);
        var cause = new TimeoutException(
            $"the handler did not return within {limit.TotalSeconds:0.###} s (raft.transactions.timeout); let it wait for "
            + "nothing, and split long work into several commands");
        Complete(slot, run.Abandon(cause, hasHung: true));
    }

    /// <summary>Runs on the handlers' thread, so it must not use the actor's context.</summary>
    private void EvaluateBatch(HandlerWatch watch)
    {
        var end = _clock.HighResMonotonicClock + MaxBatchDuration;
        while (TryEvaluateNext(watch) && CanEvaluate && _output.Count < MaxBatchSize)
        {
            if (_clock.HighResMonotonicClock >= end)
            {
                break;
            }
        }
    }

    /// <summary>Returns false if the handler was abandoned.</summary>
    private bool TryEvaluateNext(HandlerWatch watch)
    {
        var proposal = _queue.Peek();
        var route = GetRoute(proposal);
        if (route != CommandRoute.Evaluate)
        {
            _mustDrain = route == CommandRoute.AppendAndDrain;
            Complete(default);
            return true;
        }

        var sessions = state.Sessions;
        var timestamp = Math.Max(ReadLogClock(proposal), sessions.Timestamp);
        var logTime = sessions.Time + (timestamp - sessions.Timestamp);
        if (proposal.Session is { } session && !_pending.Sessions.WillAdmit(sessions, session, logTime))
        {
            // The session table responds to the empty entry, for example with the result of the command's first attempt.
            Complete(new EvaluatedProposal(EncodedPayload.None));
            return true;
        }

        _lastCounter++;
        if (state.Router!.FindTarget(proposal.Extensions.Span) is not { } target)
        {
            // The partition's refusal is a logged result, because the router keeps a sender's order by it.
            Complete(slot: 0, new Evaluation(string.Empty, [], Evaluation.NoResult));
            return true;
        }

        var run = new CommandRun(target.Machine, CreateInput(proposal, target, timestamp, logTime));
        return TryRun(run, target.Slot, watch);
    }

    /// <summary>A command may have waited behind a slow handler, and its delays must not count that time.</summary>
    private long ReadLogClock(AdmittedProposal proposal)
    {
        var waited = _clock.HighResMonotonicClock - proposal.AdmittedAt;
        _lastTimestamp = Math.Max(_lastTimestamp, proposal.Timestamp + (long)waited.TotalMilliseconds);
        return _lastTimestamp;
    }

    private bool TryRun(CommandRun run, int slot, HandlerWatch watch)
    {
        if (faults.FindObstacle(run, slot) is { } obstacle)
        {
            var cause = new TimeoutException($"the handler was not run, because {obstacle}; fix it, and restart the server");
            Complete(slot, run.Abandon(cause, hasHung: false));
            return true;
        }

        _running = (run, slot);
        var startedAt = _clock.HighResMonotonicClock;
        var simulatedStart = replica.ApplyClock?.Invoke();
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

        replica.Metrics.RecordCommand(run.Name, startedAt);
        if (isInTime)
        {
            var now = _clock.HighResMonotonicClock;
            var elapsed = (replica.ApplyClock?.Invoke() - simulatedStart) ?? (now - startedAt);
            replica.Busy.Commands.Record(elapsed, commands: 1, now);
            Complete(slot, evaluation);
        }

        return isInTime;
    }

    private CommandRoute GetRoute(AdmittedProposal proposal) => proposal.Kind switch
    {
        EntryKind.Command => state.Router!.GetRoute(proposal.Data.Bytes.Span, proposal.Extensions.Span),
        EntryKind.CompleteRestore => CommandRoute.AppendAndDrain,
        _ => CommandRoute.Append,
    };

    private TransactionInput CreateInput(AdmittedProposal proposal, TransactionTarget target, long timestamp, long logTime)
    {
        var fitting = replica.MaxEntryBytes - TransactionFormat.MaxOverhead - proposal.Extensions.Length;
        var isBookkeeping = proposal.Data is { Format: PayloadFormat.Bytes, Bytes.Span: [EffectChangeFormat.ChangeTag, ..] };
        var settings = replica.Settings;

        // A row of the maximum size must fit into a step of the backfill, beside earlier rows and its new index entries.
        var isBackfill = proposal.Data.Format == PayloadFormat.Bytes && EffectFormat.ReadUpkeep(proposal.Data.Bytes) == true;
        var limit = (isBackfill ? 2L : 1L) * settings.Transactions.MaxBytes;
        var maxBytes = (int)Math.Min(isBookkeeping ? int.MaxValue : limit, fitting);
        var rows = _pending.GetRows(target);

        // An earlier leader's clock may have been slightly ahead, and time should not go back for that.
        var wall = WallTime;
        var now = timestamp - wall.Now <= settings.MaxClockSkew.TotalMilliseconds ? Math.Max(timestamp, wall.Now) : wall.Now;
        return new(CurrentId, proposal.Data, rows, now, logTime + target.TimeOffset, state.Level, replica.Codec, maxBytes)
        {
            Decoded = proposal.Decoded,
            Clock = _clock,
            Quota = state.Quota.GetLevel(_pending.Growth),
            LogTimestamp = timestamp,
            ReachedTime = wall.IsConfirmed ? wall.Reached : null,
            Outbox = replica.Outbox,
            FullTypes = state.Effects.FullTypes,
            MaxOutboxBytes = proposal.IsFromEffect ? state.Effects.MaxBytesForHandlers : 0,
            MaxTimerAttempts = settings.Timers.MaxAttempts,
            TraceParent = proposal.TraceParent,
            SchemaConflict = checker.SchemaConflict,
        };
    }

    private void Complete(int slot, Evaluation evaluation)
    {
        if (evaluation.Refusal is not null)
        {
            Complete(new EvaluatedProposal(Refusal: evaluation.Refusal));
            return;
        }

        if (evaluation.Exception is not null)
        {
            _failures.Add(evaluation);
        }

        // A failure and a result without writes join the chain too, because they depend on what the handler has read.
        var data = TransactionFormat.Encode(evaluation.ToRecord(CurrentId, _pending.Last ?? state.Sessions.Head));
        _pending.Add(CurrentId, slot, _queue.Peek().Session, evaluation, data.Length);
        Complete(new EvaluatedProposal(data));
    }

    private void Complete(EvaluatedProposal outcome)
    {
        _running = null;
        _queue.Dequeue();
        _output.Add(outcome);
    }

    private void Emit()
    {
        if (_output.Count == 0 && !_mustDrain)
        {
            return;
        }

        _failures.ForEach(faults.OnFailed);
        var evaluated = new ProposalsEvaluated(_round!, [.. _output], _mustDrain);
        _failures.Clear();
        _output.Clear();
        if (_mustDrain)
        {
            _mustDrain = false;
            _drainIndex = UnknownIndex;
        }

        // With nothing else to do here, the node may continue on this thread.
        if (_queue.Count == 0)
        {
            using var turn = Turn.Begin();
            replica.Node.Tell(evaluated);
        }
        else
        {
            replica.Node.Tell(evaluated);
        }
    }
}
