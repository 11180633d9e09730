using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Outbox;
using Raft.Tables.Queries;
using Raft.Tables.Serving;
using Raft.Tables.Timers;

namespace Raft.Tables;

/// <summary>The typed layer of one replica. It passes each call of the core to the component that owns the matter.</summary>
internal sealed class TypedReplica : IReplicaLayer
{
    private readonly ReplicaContext _replica;
    private readonly StateCondition _condition;
    private readonly AppliedState _state;
    private readonly TypedState _typed;
    private readonly HandlerFaults _faults;
    private readonly DataChecker _checker;
    private readonly Evaluator _evaluator;
    private readonly BackfillScheduler _backfill;
    private readonly ClaimedTimers _timers;
    private readonly OutboxRelay _relay;
    private readonly DataInspector _inspector;
    private readonly QueryScheduler _queries;
    private DrainEffects? _awaitedDrain;

    public TypedReplica(
        ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed, QueryWorkers workers)
    {
        _replica = replica;
        _condition = condition;
        _state = state;
        _typed = typed;
        _faults = new(replica);
        _checker = new(replica, condition, state, typed, new(workers.Scans, () => workers.CreateMachine(replica, typed)));
        _evaluator = new(replica, typed, _faults, _checker);
        _backfill = new(replica, condition, state, typed, _faults, _checker);
        _timers = new(replica, condition, state, () => typed.Rows.Timers);
        _relay = new(replica, state, GetOutbox, typed.Outbox, typed.OutboxMemory);
        _inspector = new(replica, state, typed.Machine, typed.Requests);
        _queries = new(replica, condition, state, typed, _faults, workers);
    }

    public bool CanEvaluate => _evaluator.CanEvaluate;

    public void Evaluate(ITransactionChain chain) => _evaluator.RunBatch(chain);

    public ImmutableArray<ClientQuery> BeginQueries(RunQueries batch)
    {
        if (!_condition.IsUsable)
        {
            return batch.Queries;
        }

        var others = batch.Queries.RemoveAll(request =>
        {
            var query = new QueuedQuery(request, batch.Group, _state.LastApplied);
            return request.Query is not null && (_queries.TryEnqueue(query) || TryInspect(query, batch.Log!));
        });
        _queries.Run();
        return others;
    }

    public ITimerQueue? RefreshTimers()
    {
        _timers.Refresh();
        return _replica.Settings.Timers.Paused || _typed.Rows.Header.IsPauseDue ? null : _timers;
    }

    public long StateBytes => _typed.Rows.Store.Bytes;

    public void OnApplied()
    {
        _typed.UpdateHasServed();
        _typed.MeasureRows();
        _replica.Metrics.Quota = _typed.Quota.GetLevel();
        _replica.Metrics.Effects = _typed.Effects.Measure();
    }

    public void FollowUp()
    {
        if (_state.IsLeader && _condition.IsUsable)
        {
            _relay.Run();
        }
        else
        {
            _relay.Stop();
        }

        if (_awaitedDrain is not null && _relay.IsIdle && !_timers.IsWithdrawingClaims)
        {
            _replica.Node.Tell(_awaitedDrain);
            _awaitedDrain = null;
        }

        var hasChecked = _checker.Run();
        _queries.Run();
        _backfill.Run(hasChecked);
    }

    public bool Receive(object message)
    {
        switch (message)
        {
            case QueryBatch batch:
                _queries.OnEnded(batch);
                return true;
            case TypedTick.WatchQueries:
                _queries.OnTick();
                return true;
            case RelayMessage relayed:
                _relay.Handle(relayed);
                return true;
            case DrainEffects drain:
                _awaitedDrain = drain;
                _relay.BeginDrain();
                _timers.BeginDrain();
                return true;
            case ResumeEffects:
                _awaitedDrain = null;
                _relay.EndDrain();
                _timers.EndDrain();
                return true;
            case BeginDataCheck:
                _checker.Begin();
                return true;
            case ReleaseAdmitted:
                _typed.IsAdmitted = true;
                _typed.UpdateHasServed();
                _checker.Refresh();
                return true;
            case TypedTick.CheckData:
                _checker.OnTick();
                return true;
            case TypedTick.RetryCheck:
                _checker.RetryTimeouts();
                return true;
            case TypedTick.RefreshFitness:
                _checker.Refresh();
                return true;
            case ThrottleBackgroundWork throttle:
                _backfill.IsThrottled = throttle.IsThrottled;
                return true;
            case MaintenanceEnded ended:
                _backfill.OnEnded(ended);
                return true;
            case TypedTick.Maintenance:
                _backfill.OnTick();
                return true;
            case TypedTick.SweepKeys:
                _backfill.OnSweepTick();
                return true;
            case TypedTick.CheckHandlers:
                _faults.CheckHanging();
                return true;
            case TransactionRejected(var link, var response):
                _typed.Machine.Observer?.OnRejected(TransactionFormat.Decode(link.Data)!, response);
                return true;
            default:
                return false;
        }
    }

    public void Dispose()
    {
        _relay.Stop();
        _queries.Stop();
        _typed.Quota.SetUsed(0);
        _typed.Quota.SetPlanned(0);
        _typed.Effects.SetMemoryUsed(0);
        _replica.Metrics.HandlerProblem = null;
        _replica.Metrics.ReleaseConflict = null;
        _replica.Metrics.Effects = null;
    }

    private AppliedOutbox GetOutbox()
    {
        var rows = _typed.Rows;
        var isPaused = rows.Control.Paused.HasFlag(EffectKinds.Outbox) || rows.Header.IsPauseDue;
        return new AppliedOutbox(rows.Outbox, rows.Store, isPaused, rows.Header.LastNumber);
    }

    private bool TryInspect(QueuedQuery query, LogView log)
    {
        if (!DataFormat.IsQuery(query.Request.Query!))
        {
            return false;
        }

        _replica.Queries.Remove();
        if (Inspect(query, log) is { } response)
        {
            query.Request.Client.Tell(response);
        }

        return true;
    }

    private IRaftReply? Inspect(QueuedQuery query, LogView log)
    {
        var request = query.Request;
        var now = _replica.Clock.HighResMonotonicClock;
        try
        {
            return request.Deadline < now
                ? new ReadTimedOut(now - request.Since)
                : _inspector.Run(DataFormat.ReadQuery(request.Query!)!, log, query.CreateResponse(_state), request.Client);
        }
        catch (Exception exception)
        {
            return QueryRunner.ToQueryFailure(exception, _replica.Self);
        }
    }
}
