using Raft.Actors.Common;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Messages;
using Raft.Actors.StateMachine.Outbox;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Typed;

namespace Raft.Actors.StateMachine.Delivery;

/// <summary>
/// Delivers the outbox on the leader, and then removes the delivered messages through the log. A crash in between repeats them,
/// so delivery is at least once. Each ordering key has at most one <see cref="Candidate"/>, which is looked at only when
/// something about that key changes (docs/internals/architecture.md, Timers and outbox).
/// </summary>
internal sealed class OutboxRelay
{
    // A new leader may find a hundred thousand keys, and commands must not wait for all of them.
    private const int MaxVisitsPerRun = 2048;

    private static readonly TimeSpan StartPollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SuspectHeadStart = TimeSpan.FromSeconds(1);
    private static readonly Resume Continue = new();
    private static readonly HeadStartEnded HeadStart = new();

    private readonly ReplicaContext _replica;
    private readonly ServedOutboxes _outboxes = new();
    private readonly OutcomeLog _outcomes;
    private readonly AttemptRunner _runner;
    private readonly Dictionary<OrderingKey, Candidate> _candidates = [];
    private readonly OrderedDictionary<string, Bulkhead> _bulkheads = new(StringComparer.Ordinal);
    private readonly HashSet<Bulkhead> _hadHeadStart = [];

    // Null while the relay is stopped.
    private long? _seenIndex;
    private bool _isContinuing;

    // Suspects run one at a time, each handler's first with a head start, so that the next crash identifies its cause.
    private Candidate? _suspect;
    private bool _isDraining;
    private DrainOutbox? _awaitedDrain;

    public OutboxRelay(ReplicaContext replica)
    {
        _replica = replica;
        _outcomes = new OutcomeLog(replica, _outboxes);
        _runner = new AttemptRunner(replica, _outcomes);
    }

    private bool MayStart => !_isDraining && !_replica.Settings.Outbox.Paused && _replica.Outbox.IsRunning();

    /// <summary>Starts the attempts and proposals that are due. Called after each message.</summary>
    /// <param name="router">The state; null unless it is trusted, and this server leads and has applied earlier terms.</param>
    /// <param name="lastApplied">The state's index.</param>
    /// <exception cref="StateDamagedException">A message that is due is damaged.</exception>
    public void Run(ITransactionRouter? router, long lastApplied)
    {
        if (router is null)
        {
            Stop();
        }
        else
        {
            Follow(router, lastApplied);
            StartAttempts();
            _outcomes.Propose(router);
        }

        if (_awaitedDrain is not null && (router is null || IsIdle()))
        {
            _replica.Node.Tell(_awaitedDrain);
            _awaitedDrain = null;
        }
    }

    /// <summary>Records the end of an attempt, a pause or a proposal. <see cref="Run"/> must follow.</summary>
    public void Handle(RelayMessage message)
    {
        switch (message)
        {
            case AttemptEnded(var candidate, var failure):
                _runner.OnEnded(candidate, failure);
                Discard(candidate);
                Visit(candidate.Key);
                break;
            case AttemptTimedOut(var candidate):
                _runner.OnTimedOut(candidate);
                EndSuspicion(candidate);
                break;
            case BackoffEnded(var candidate):
                MakeReady(candidate);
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

    public void BeginDrain(DrainOutbox drain)
    {
        _isDraining = true;
        _awaitedDrain = drain;

        // The leadership may end before these attempts do, but not through any fault of theirs.
        GetRunning().ForEach(_runner.WithdrawClaim);
        GetRunning().ForEach(static candidate => candidate.Recall());
    }

    public void EndDrain()
    {
        _isDraining = false;
        _awaitedDrain = null;
    }

    /// <summary>Cancels all attempts. The next leader delivers whatever is still in the outbox.</summary>
    public void Stop()
    {
        if (_seenIndex is null)
        {
            return;
        }

        _seenIndex = null;
        _hadHeadStart.Clear();
        _outboxes.Refresh([], isFirst: false);
        VisitAll();

        // Concurrency that anything else still held would be lost to all later terms.
        Invariant.Require(_bulkheads.Values.Sum(static bulkhead => bulkhead.Running) == _runner.Running);
    }

    private List<Candidate> GetRunning() => [.. _candidates.Values.Where(static one => one.State == CandidateState.Running)];

    private bool IsIdle() => _outcomes.IsEmpty && _bulkheads.Values.All(static bulkhead => bulkhead.Running == 0);

    private void Follow(ITransactionRouter router, long lastApplied)
    {
        if (_seenIndex != lastApplied)
        {
            var isFirst = _seenIndex is null;
            _seenIndex = lastApplied;
            if (_outboxes.Refresh(router.Targets, isFirst))
            {
                VisitAll();
            }

            _outcomes.TakeSettled().ForEach(OnRecordSettled);
        }

        for (var visits = 0; visits < MaxVisitsPerRun; visits++)
        {
            if (!_outboxes.TryTakeChanged(out var key))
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

    private void OnRecordSettled(Candidate candidate)
    {
        if (candidate.State != CandidateState.Claiming)
        {
            Visit(candidate.Key, mustBackOff: true);
        }
        else if (MayStart && IsNext(candidate))
        {
            _runner.Start(candidate, _outboxes.Read(candidate.Id));
        }
        else
        {
            Discard(candidate);
            Visit(candidate.Key);
        }
    }

    private void VisitAll() => _candidates.Keys.ToList().ForEach(key => Visit(key));

    /// <summary>Brings a key's candidate in line with the applied rows.</summary>
    private void Visit(OrderingKey key, bool mustBackOff = false)
    {
        if (_candidates.TryGetValue(key, out var current) && !TryReplace(current))
        {
            return;
        }

        if (FindNext(key) is not { } message || _outcomes.IsPending(message.Id with { Slot = key.Slot }))
        {
            return;
        }

        var record = message.Record;
        var candidate = new Candidate(key, message, GetBulkhead(message, key.Slot));
        if (record is { IsParked: false, Unfinished: > 0 } && _outboxes.IsNewcomer(key.Slot))
        {
            // The move has interrupted the attempt, and the frozen slot could not record that.
            _outcomes.AddRecord(candidate, record with { Unfinished = 0 });
            return;
        }

        if (record is { IsParked: false, Unfinished: >= AttemptRecord.MaxUnfinished })
        {
            _runner.Park(candidate, record.WithError(AttemptRecord.FatalError));
            return;
        }

        _candidates.Add(key, candidate);
        if (record.IsParked)
        {
            candidate.State = CandidateState.Parked;
            candidate.Bulkhead.Fatal += record.IsFatal ? 1 : 0;
        }
        else if (mustBackOff && record.LastError is not null)
        {
            var policy = candidate.Bulkhead.Policy;
            var pause = Backoff.Exponential(policy.MinBackoff, policy.MaxBackoff, record.Attempts, _replica.Random);
            candidate.State = CandidateState.BackingOff;
            _replica.Timers.StartSingleTimer(candidate, new BackoffEnded(candidate), pause);
        }
        else
        {
            MakeReady(candidate);
        }
    }

    /// <summary>Takes an outdated candidate from its key, and returns whether it has.</summary>
    private bool TryReplace(Candidate current)
    {
        var isServed = _outboxes.Serves(current.Key.Slot);
        if (current.State != CandidateState.Running)
        {
            var isValid = current.State == CandidateState.Claiming ? isServed : IsNext(current);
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

        if (_outboxes.Find(current.Id) is not null)
        {
            return false;
        }

        current.Cancel();
        _runner.WithdrawClaim(current);

        // A key waits for its running attempt even across terms, unless the message was dropped or delivered elsewhere.
        return isServed && _candidates.Remove(current.Key);
    }

    private QueuedMessage? FindNext(OrderingKey key) =>
        _outboxes.GetDeliverable(key).FirstOrDefault(message => !_outcomes.IsDelivered(message.Id with { Slot = key.Slot }));

    private bool IsNext(Candidate candidate) =>
        FindNext(candidate.Key) is { } next && next.Id == candidate.Message.Id && next.Record == candidate.Record;

    private Bulkhead GetBulkhead(QueuedMessage message, int slot)
    {
        var route = _replica.Outbox.FindRoute(_outboxes.Read(message.Id with { Slot = slot }).Payload);
        var name = route?.Name ?? $"unhandled {message.Type}";
        if (!_bulkheads.TryGetValue(name, out var bulkhead))
        {
            bulkhead = new Bulkhead(route?.Options.ApplyTo(_replica.Settings.Outbox) ?? _replica.Settings.Outbox);
            _bulkheads.Add(name, bulkhead);
        }

        return bulkhead;
    }

    private static void MakeReady(Candidate candidate)
    {
        candidate.State = CandidateState.Ready;
        candidate.Bulkhead.Add(candidate);
    }

    private void StartAttempts()
    {
        if (_candidates.Count == 0)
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

        // Any handler may come first, so that none keeps the suspects' turn to itself.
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

    private void Begin(Candidate candidate)
    {
        candidate.State = CandidateState.Claiming;
        if (!IsNext(candidate))
        {
            // Its key has changed, and still waits for its visit.
            Discard(candidate);
            Visit(candidate.Key);
        }
        else if (candidate.IsSuspect)
        {
            _suspect = candidate;
            _runner.Claim(candidate);
            if (_hadHeadStart.Add(candidate.Bulkhead))
            {
                _replica.Timers.StartSingleTimer(HeadStart, HeadStart, SuspectHeadStart);
            }
        }
        else if (_outboxes.IsInherited(candidate.Id))
        {
            // A claim costs a commit, which the messages of this leader's own term are spared.
            _runner.Claim(candidate);
        }
        else
        {
            _runner.Start(candidate, _outboxes.Read(candidate.Id));
        }
    }

    private void Discard(Candidate candidate)
    {
        switch (candidate.State)
        {
            case CandidateState.Parked when candidate.Record.IsFatal:
                candidate.Bulkhead.Fatal--;
                break;
            case CandidateState.Ready:
                candidate.Bulkhead.Remove(candidate);
                break;
            case CandidateState.Claiming or CandidateState.Running:
                candidate.Bulkhead.Release(candidate);
                _runner.WithdrawClaim(candidate);
                break;
        }

        candidate.State = CandidateState.Idle;
        _replica.Timers.Cancel(candidate);
        EndSuspicion(candidate);
        if (_candidates.GetValueOrDefault(candidate.Key) == candidate)
        {
            _candidates.Remove(candidate.Key);
        }
    }

    private void EndSuspicion(Candidate candidate)
    {
        if (_suspect == candidate)
        {
            _suspect = null;
        }
    }

    private sealed record BackoffEnded(Candidate Candidate) : RelayMessage;

    private sealed record HeadStartEnded : RelayMessage;

    private sealed record Resume : RelayMessage;
}
