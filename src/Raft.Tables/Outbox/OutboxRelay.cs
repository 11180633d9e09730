using Raft.Actors.Common;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Rows;

namespace Raft.Tables.Outbox;

/// <summary>
/// Delivers the outbox on the leader, and then removes the delivered messages through the log. A crash in between repeats them,
/// so delivery is at least once. Each ordering key has at most one <see cref="DeliveryAttempt"/>, which is looked at only when
/// something about that key changes (docs/internals/typed-layer.md, Timers and outbox).
/// <para>
/// A handler may crash the process, which leaves no trace in the log. So before a leader delivers a message that an earlier
/// leader left behind, it commits a <i>claim</i>: a record that the attempt has begun. If the log shows a claim whose attempt
/// never ended, the message is a <i>suspect</i>, because it may have caused the crash. After two such attempts it is parked.
/// </para>
/// </summary>
internal sealed class OutboxRelay
{
    // A new leader may find a hundred thousand keys, and commands must not wait for all of them.
    private const int MaxVisitsPerRun = 2048;

    private static readonly TimeSpan StartPollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SuspectHeadStart = TimeSpan.FromSeconds(1);
    private static readonly Resume Continue = new();
    private static readonly HeadStartEnded HeadStart = new();
    private static readonly LeaseRequestEnded LeaseRequest = new();

    private readonly ReplicaContext _replica;
    private readonly AppliedState _state;
    private readonly Func<AppliedOutbox> _getOutbox;
    private readonly OutboxTarget _target;
    private readonly ServedOutbox _outbox = new();
    private readonly OutcomeLog _outcomes;
    private readonly AttemptRunner _runner;
    private readonly Dictionary<string, DeliveryAttempt> _attempts = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<string, Bulkhead> _bulkheads = new(StringComparer.Ordinal);
    private readonly HashSet<Bulkhead> _hadHeadStart = [];

    // Null while the relay is stopped.
    private long? _seenIndex;
    private bool _isContinuing;

    // The suspect that is being delivered. Only one runs at a time, and all other messages wait for up to a second after each
    // handler's first suspect begins. If the process crashes again, the log then shows which message caused it.
    private DeliveryAttempt? _suspect;
    private bool _isDraining;

    public OutboxRelay(
        ReplicaContext replica, AppliedState state, Func<AppliedOutbox> getOutbox, OutboxTarget target, SharedMemory memory)
    {
        _replica = replica;
        _state = state;
        _getOutbox = getOutbox;
        _target = target;
        _outcomes = new OutcomeLog(replica, _outbox, memory);
        _runner = new AttemptRunner(replica, _outcomes, target);
    }

    /// <summary>Whether the relay is stopped, or all its attempts have ended and their outcomes are applied.</summary>
    public bool IsIdle =>
        _seenIndex is null || (_outcomes.IsEmpty && _bulkheads.Values.All(static bulkhead => bulkhead.Running == 0));

    private bool MayStart => !_isDraining && !_replica.Settings.Outbox.Paused && _target.IsRunning();

    private bool HasLease => _replica.DeliveryLease.IsHeld(_state.LastAppliedTerm, _replica.Clock);

    /// <summary>
    /// Starts the attempts and proposals that are due. Called after each message, while the state is trusted, and this server
    /// leads and has applied the earlier terms.
    /// </summary>
    /// <exception cref="StateDamagedException">A message that is due is damaged.</exception>
    public void Run()
    {
        Follow(_state.LastApplied);
        StartAttempts();
        _outcomes.Propose();
    }

    /// <summary>Records the end of an attempt, a pause or a proposal. <see cref="Run"/> must follow.</summary>
    public void Handle(RelayMessage message)
    {
        switch (message)
        {
            case AttemptEnded(var attempt, var failure):
                _runner.OnEnded(attempt, failure);
                Discard(attempt);
                Visit(attempt.Key);
                break;
            case AttemptTimedOut(var attempt):
                _runner.OnTimedOut(attempt);
                EndSuspicion(attempt);
                break;
            case BackoffEnded(var attempt):
                attempt.MoveTo(AttemptState.Ready);
                break;
            case CoolDownEnded(var bulkhead):
                bulkhead.EndCoolDown();
                break;
            case OutcomesProposed proposed:
                _outcomes.OnProposed(proposed);
                break;
            case Resume:
                _isContinuing = false;
                break;
        }
    }

    public void BeginDrain()
    {
        _isDraining = true;

        // The leadership may end before these attempts do, but not through any fault of theirs.
        GetRunning().ForEach(_runner.WithdrawClaim);
        GetRunning().ForEach(static attempt => attempt.Recall());
    }

    public void EndDrain() => _isDraining = false;

    /// <summary>Cancels all attempts. The next leader delivers whatever is still in the outbox.</summary>
    public void Stop()
    {
        if (_seenIndex is null)
        {
            return;
        }

        _seenIndex = null;
        _hadHeadStart.Clear();
        _outbox.Stop();
        VisitAll();

        // Concurrency that anything else still held would be lost to all later terms.
        Invariant.Require(_bulkheads.Values.Sum(static bulkhead => bulkhead.Running) == _runner.Running);
    }

    private List<DeliveryAttempt> GetRunning() =>
        [.. _attempts.Values.Where(static attempt => attempt.State == AttemptState.Running)];

    private void Follow(long lastApplied)
    {
        if (_seenIndex != lastApplied)
        {
            _seenIndex = lastApplied;
            if (_outbox.Refresh(_getOutbox()))
            {
                VisitAll();
            }

            _outcomes.TakeSettled().ForEach(OnRecordSettled);
        }

        for (var visits = 0; visits < MaxVisitsPerRun; visits++)
        {
            if (_outbox.TakeChanged() is not { } key)
            {
                return;
            }

            Visit(key);
        }

        if (!_isContinuing)
        {
            _isContinuing = true;
            _replica.Self.Tell(Continue);
        }
    }

    private void OnRecordSettled(DeliveryAttempt attempt)
    {
        if (attempt.State != AttemptState.Claiming)
        {
            Visit(attempt.Key, mustBackOff: true);
        }
        else if (MayStart && HasLease && IsNext(attempt))
        {
            _runner.Start(attempt, _outbox.Read(attempt.Id), _state.LastAppliedTerm);
        }
        else
        {
            Discard(attempt);
            Visit(attempt.Key);
        }
    }

    private void VisitAll() => _attempts.Keys.ToList().ForEach(key => Visit(key));

    /// <summary>Brings a key's attempt in line with the applied rows.</summary>
    private void Visit(string key, bool mustBackOff = false)
    {
        if (_attempts.TryGetValue(key, out var current) && !TryReplace(current))
        {
            return;
        }

        if (FindNext(key) is not { } message || _outcomes.IsPending(message.Id))
        {
            return;
        }

        var record = message.Record;
        var attempt = new DeliveryAttempt(message, GetBulkhead(message));
        if (record is { IsParked: false, Unfinished: >= AttemptRecord.MaxUnfinished })
        {
            OnInterruptedTwice(attempt);
            return;
        }

        _attempts.Add(key, attempt);
        if (record.IsParked)
        {
            attempt.MoveTo(AttemptState.Parked);
        }
        else if (mustBackOff && record.LastError is not null)
        {
            var policy = attempt.Bulkhead.Policy;
            var pause = Backoff.Exponential(policy.MinBackoff, policy.MaxBackoff, record.Attempts, _replica.Random);
            attempt.MoveTo(AttemptState.BackingOff);
            _replica.Timers.StartSingleTimer(attempt, new BackoffEnded(attempt), pause);
        }
        else
        {
            attempt.MoveTo(AttemptState.Ready);
        }
    }

    private void OnInterruptedTwice(DeliveryAttempt attempt)
    {
        if (_state.WasElectedByTransfer)
        {
            // The previous leader transferred the leadership, so it has not crashed. It only had no time to withdraw its claim,
            // so the message gets another attempt.
            _outcomes.AddRecord(attempt, attempt.Record with { Unfinished = AttemptRecord.MaxUnfinished - 1 });
        }
        else
        {
            _runner.Park(attempt, attempt.Record.WithError(AttemptRecord.FatalError));
        }
    }

    /// <summary>Removes a key's attempt if it no longer matches the applied rows, and returns whether it was removed.</summary>
    private bool TryReplace(DeliveryAttempt current)
    {
        if (current.State != AttemptState.Running)
        {
            var isValid = current.State == AttemptState.Claiming ? _outbox.IsServed : IsNext(current);
            if (!isValid)
            {
                Discard(current);
            }

            return !isValid;
        }

        if (FindNext(current.Key)?.Id != current.Message.Id)
        {
            current.Recall();
        }

        if (_outbox.Find(current.Id) is not null)
        {
            return false;
        }

        current.Cancel();
        _runner.WithdrawClaim(current);

        // A key waits for its running attempt even across terms, unless the message was dropped or delivered elsewhere.
        return _outbox.IsServed && _attempts.Remove(current.Key);
    }

    private QueuedMessage? FindNext(string key) =>
        _outbox.GetDeliverable(key).FirstOrDefault(message => !_outcomes.IsDelivered(message.Id));

    private bool IsNext(DeliveryAttempt attempt) =>
        FindNext(attempt.Key) is { } next && next.Id == attempt.Message.Id && next.Record == attempt.Record;

    private Bulkhead GetBulkhead(QueuedMessage message)
    {
        var route = _target.FindRoute(_outbox.Read(message.Id).Payload);
        var name = route?.Name ?? $"unhandled {message.Type}";
        if (!_bulkheads.TryGetValue(name, out var bulkhead))
        {
            bulkhead = new Bulkhead(route?.Options.ApplyTo(_replica.Settings.Outbox) ?? _replica.Settings.Outbox);
            _bulkheads.Add(name, bulkhead);
        }

        return bulkhead;
    }

    private void StartAttempts()
    {
        if (_attempts.Count == 0)
        {
            return;
        }

        if (!MayStart)
        {
            if (!_replica.Settings.Outbox.Paused && !_replica.Timers.IsTimerActive(Continue))
            {
                _replica.Timers.StartSingleTimer(Continue, Continue, StartPollInterval);
            }

            return;
        }

        if (!HasLease)
        {
            RequestLease();
            return;
        }

        // Only one suspect runs at a time. Start at a random handler, so that one handler's suspects cannot starve the others'.
        var count = _bulkheads.Count;
        var first = _replica.Random.Next(count);
        for (var offset = 0; offset < count; offset++)
        {
            while (_suspect is null && _bulkheads.GetAt((first + offset) % count).Value.TakeNext(isSuspect: true) is { } suspect)
            {
                Begin(suspect);
            }
        }

        if (_suspect is not null && _replica.Timers.IsTimerActive(HeadStart))
        {
            return;
        }

        for (var position = 0; position < _bulkheads.Count; position++)
        {
            while (_bulkheads.GetAt(position).Value.TakeNext(isSuspect: false) is { } next)
            {
                Begin(next);
            }
        }
    }

    /// <summary>
    /// Asks for a round of heartbeats when the leader lease has lapsed, as after a pause. The response runs the relay again,
    /// which a renewal alone does not.
    /// </summary>
    private void RequestLease()
    {
        if (!_replica.Timers.IsTimerActive(LeaseRequest) && _bulkheads.Values.Any(static bulkhead => bulkhead.HasWaiting))
        {
            var replyTo = new WrappingRef(_replica.Self, "outbox", static _ => LeaseRequest);
            _replica.Node.Tell(new CommandDue(new VerifyLeader()), replyTo);
            _replica.Timers.StartSingleTimer(LeaseRequest, LeaseRequest, StartPollInterval);
        }
    }

    private void Begin(DeliveryAttempt attempt)
    {
        attempt.MoveTo(AttemptState.Claiming);
        if (!IsNext(attempt))
        {
            // The key's messages have changed since this attempt was queued, and Visit has not processed that change yet.
            Discard(attempt);
            Visit(attempt.Key);
        }
        else if (attempt.IsSuspect)
        {
            _suspect = attempt;
            _runner.Claim(attempt);
            if (_hadHeadStart.Add(attempt.Bulkhead))
            {
                _replica.Timers.StartSingleTimer(HeadStart, HeadStart, SuspectHeadStart);
            }
        }
        else if (_outbox.IsInherited(attempt.Id))
        {
            // An earlier leader may have crashed on this message, so record the attempt first. That costs a commit, so messages
            // that were sent in this leader's own term start without it.
            _runner.Claim(attempt);
        }
        else
        {
            _runner.Start(attempt, _outbox.Read(attempt.Id), _state.LastAppliedTerm);
        }
    }

    private void Discard(DeliveryAttempt attempt)
    {
        if (attempt.State is AttemptState.Claiming or AttemptState.Running)
        {
            _runner.WithdrawClaim(attempt);
        }

        attempt.MoveTo(AttemptState.Idle);
        _replica.Timers.Cancel(attempt);
        EndSuspicion(attempt);
        if (_attempts.GetValueOrDefault(attempt.Key) == attempt)
        {
            _attempts.Remove(attempt.Key);
        }
    }

    private void EndSuspicion(DeliveryAttempt attempt)
    {
        if (_suspect == attempt)
        {
            _suspect = null;
        }
    }

    private sealed record BackoffEnded(DeliveryAttempt Attempt) : RelayMessage;

    private sealed record HeadStartEnded : RelayMessage;

    private sealed record LeaseRequestEnded : RelayMessage;

    private sealed record Resume : RelayMessage;
}
