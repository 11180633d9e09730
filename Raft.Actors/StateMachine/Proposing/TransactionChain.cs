using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Proposing;

/// <summary>
/// Passes the leader's admitted commands to their handlers in order, and returns the resulting transactions to the node
/// (docs/internals/applying.md, The seam).
/// <para>
/// The leader evaluates a command without waiting for the previous transaction to commit, so the command sees writes that may
/// never be applied. Each transaction therefore names its predecessor, which links the transactions into a <i>chain</i>. A
/// replica applies a transaction only if its predecessor is the last one applied, the chain's <i>head</i>. If one transaction is
/// rejected, those that built on it are rejected too, and their clients retry.
/// </para>
/// <para>
/// When the pending transactions cannot be relied on, as after a rejection, the chain <i>drains</i>: it evaluates nothing until
/// all that it has emitted is applied, and then discards them.
/// </para>
/// </summary>
internal sealed class TransactionChain(ReplicaContext replica, StateCondition condition, AppliedState state) : ITransactionChain
{
    // Commands are evaluated in batches, so that committed entries can be applied and queries can run in between.
    private const int MaxBatchSize = 256;
    private const long UnknownIndex = long.MaxValue;

    private static readonly TimeSpan MaxBatchDuration = TimeSpan.FromMilliseconds(2);

    private readonly IScheduler _clock = replica.Clock;
    private readonly Queue<AdmittedProposal> _queue = new();
    private readonly List<EvaluatedProposal> _output = [];
    private readonly PendingTransactions _pending = new();
    private EvaluationRound? _round;
    private long _lastCounter;
    private long _lastTimestamp;
    private bool _isScheduled;
    private TimeSpan? _batchEnd;

    // The index that must be applied before anything else is evaluated; null unless the evaluator drains.
    private long? _drainIndex;
    private bool _mustDrain;

    private bool CanEvaluate => _queue.Count > 0 && _drainIndex is null && !_mustDrain
        && _pending.Bytes < replica.Settings.Admission.MaxBytesInFlight && state.Layer!.CanEvaluate;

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
        _pending.Clear();
    }

    /// <summary>Discards the pending transactions, because one of them was rejected, or the state was replaced.</summary>
    public void Drain() => _mustDrain = _round is not null && _drainIndex is null;

    public void OnTick() => _isScheduled = false;

    /// <summary>Evaluates the next batch, if there is one. Called after each message.</summary>
    /// <exception cref="StateDamagedException">The state is damaged. The current command is not decided.</exception>
    public void Run()
    {
        if (_round is null || _isScheduled)
        {
            return;
        }

        // After a pause, only new heartbeats show whether this clock is wrong, or all of them were corrected meanwhile.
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

    public ChainedCommand? TakeNext()
    {
        while (CanEvaluate && !HasBatchEnded())
        {
            if (Link(_queue.Peek()) is { } command)
            {
                return command;
            }
        }

        return null;
    }

    public void Append(EncodedPayload data, int resultBytes, IDisposable pendingWrites)
    {
        _pending.Add(new PendingTransaction(CurrentId, _queue.Peek().Session, resultBytes, data.Length, pendingWrites));
        Complete(new EvaluatedProposal(data));
    }

    public void Refuse(RaftFailure refusal) => Complete(new EvaluatedProposal(Refusal: refusal));

    private void Advance()
    {
        if ((condition.Fault?.Cause.Message ?? condition.Isolation?.Reason) is { } reason)
        {
            // This state is damaged or in doubt. All replicas would store the same wrong rows that a handler computes from it, so
            // no consistency check could detect them.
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
            _pending.Clear();
        }

        _pending.RemoveUpTo(state.Sessions.Head);
        if (CanEvaluate)
        {
            _batchEnd = null;
            replica.Busy.IsEvaluating = true;
            var startedAt = _clock.HighResMonotonicClock;
            var earlierCommands = _lastCounter;
            state.Layer!.Evaluate(this);
            var now = _clock.HighResMonotonicClock;
            replica.Busy.HandlerTime.Record(now - startedAt, (int)(_lastCounter - earlierCommands), now);
        }
    }

    private bool HasBatchEnded()
    {
        var now = _clock.HighResMonotonicClock;
        _batchEnd ??= now + MaxBatchDuration;
        return now >= _batchEnd || _output.Count >= MaxBatchSize;
    }

    /// <summary>
    /// Assigns a transaction ID and a predecessor to a proposal. If no handler has to run for the proposal, completes it instead
    /// and returns null.
    /// </summary>
    private ChainedCommand? Link(AdmittedProposal proposal)
    {
        if (proposal.Kind != EntryKind.Command)
        {
            // A restore replaces the state, so nothing is evaluated until it is applied.
            _mustDrain = proposal.Kind == EntryKind.CompleteRestore;
            Complete(default);
            return null;
        }

        var sessions = state.Sessions;
        var timestamp = Math.Max(ReadLogClock(proposal), sessions.Timestamp);
        var logTime = sessions.Time + (timestamp - sessions.Timestamp);
        if (proposal.Session is { } session && !_pending.Sessions.WillAdmit(sessions, session, logTime))
        {
            // The session table responds to the empty entry, for example with the result of the command's first attempt.
            Complete(new EvaluatedProposal(EncodedPayload.None));
            return null;
        }

        // The leader has admitted it by a prediction, which the commands before it have proved wrong. The refusal must arrive
        // while the caller still waits, or the outcome would be unknown.
        if (_clock.HighResMonotonicClock - proposal.AdmittedAt > proposal.Timeout * AdmittedProposal.UsableShareOfTimeout)
        {
            Refuse(new Overloaded(_queue.Count, MaxBatchDuration)
            {
                Reason = "commands wait too long for their handlers",
                Cause = OverloadCause.StateMachine,
            });
            return null;
        }

        _lastCounter++;
        return new ChainedCommand(proposal, CurrentId, _pending.Last ?? sessions.Head, timestamp, logTime);
    }

    /// <summary>
    /// Returns a command's timestamp: that of its admission, plus the time that it has waited since, for example behind a slow
    /// handler. Otherwise a delay that the command schedules would be shortened by that wait.
    /// </summary>
    private long ReadLogClock(AdmittedProposal proposal)
    {
        var waited = _clock.HighResMonotonicClock - proposal.AdmittedAt;
        _lastTimestamp = Math.Max(_lastTimestamp, proposal.Timestamp + (long)waited.TotalMilliseconds);
        return _lastTimestamp;
    }

    private void Complete(EvaluatedProposal outcome)
    {
        _queue.Dequeue();
        _output.Add(outcome);
    }

    private void Emit()
    {
        if (_output.Count == 0 && !_mustDrain)
        {
            return;
        }

        var evaluated = new ProposalsEvaluated(_round!, [.. _output], _mustDrain);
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
