using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Inspection;
using Raft.Tables.Serving;

namespace Raft.Tables.Queries;

/// <summary>
/// Runs typed queries beside commands and beside one another (docs/internals/typed-layer.md, Queries). One worker, the
/// foreground, runs them in batches. A query that takes long keeps that worker to itself, and another takes over the rest.
/// </summary>
/// <remarks>
/// A query's cost is not known in advance. One that has read many rows counts as long (<see cref="QueryWorkers"/>). If too many
/// long queries of its type are running, it is aborted, and runs again later. Once eight queries of a type have a thread of their
/// own, all others of that type wait.
/// <para>A query fails, and its view is closed, when its timeout has passed, its caller is gone, or a snapshot or a restore has
/// replaced the state. If its handler has not returned a second later, the <c>handlers</c> health check names its type.</para>
/// </remarks>
internal sealed class QueryScheduler(
    ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed, HandlerFaults faults,
    QueryWorkers workers)
{
    private const int MaxBatchSize = 128;

    // A client can invent names. Further ones share a queue.
    private const int MaxTypes = 256;

    private static readonly TimeSpan MaxForegroundTime = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan HangingTime = TimeSpan.FromSeconds(1);

    private readonly IScheduler _clock = replica.Clock;
    private readonly QueryLauncher _launcher = new(replica, condition, state, typed, workers);
    private readonly OrderedDictionary<string, QueryTypeQueue> _queues = new(StringComparer.Ordinal);
    private readonly List<QueryBatch> _background = [];

    // The queries that wait for the start of an epoch, or for the check of an index.
    private readonly List<PendingQuery> _notReady = [];
    private QueryBatch? _foreground;
    private int _turn;
    private TimeSpan _sweptAt;
    private TimeSpan? _tickDueAt;

    private TimeSpan Now => _clock.HighResMonotonicClock;

    private IEnumerable<PendingQuery> Waiting => _queues.Values.SelectMany(static queue => queue.Waiting).Concat(_notReady);

    /// <summary>Queues a query, and returns false if it is none of the application's. <see cref="Run"/> must follow.</summary>
    public bool TryEnqueue(QueuedQuery query)
    {
        if (FindTypeName(query.Request.Query!) is not { } type)
        {
            return false;
        }

        var queue = GetQueue(_queues.Count < MaxTypes || _queues.ContainsKey(type) ? type : "(other)");
        queue.Add(new PendingQuery(query, queue, replica.Queries));
        return true;
    }

    /// <summary>Starts the queries that may run. Called after each message.</summary>
    public void Run()
    {
        if (_queues.Count == 0)
        {
            return;
        }

        var now = Now;
        if (!condition.IsUsable || now - _foreground?.StartedAt >= MaxForegroundTime)
        {
            DetachForeground();
        }

        if (!condition.IsUsable || now - _sweptAt >= SweepInterval)
        {
            Sweep(now);
        }

        foreach (var (_, queue) in _queues)
        {
            StartLong(queue, now);
        }

        _foreground ??= StartShort(now);
        ScheduleTick(now);
    }

    public void OnTick() => _tickDueAt = null;

    public void OnEnded(QueryBatch batch)
    {
        if (batch == _foreground)
        {
            DetachForeground();
        }

        _background.Remove(batch);
        _launcher.OnEnded(batch);
        batch.Current.Query.Queue.Threads--;
        batch.Current.View.Dispose();
        if (batch.CancelledAt is null)
        {
            Complete(batch.Current);
        }
    }

    public void Stop()
    {
        DetachForeground();
        EndAll(static (_, _) => new Unavailable("its state machine has stopped"));
        replica.Queries.SetDelayedInLayer(null);
    }

    private static string? FindTypeName(object payload) => payload switch
    {
        EncodedPayload { IsObject: true } encoded => TypedPayloads.TypeNameIn(encoded),
        CapturedObject captured => TypedPayloads.TypeNameIn(captured.Payload),
        EncodedPayload => null,
        _ => PayloadCodec.IsLiveObject(payload) ? payload.GetType().Name : null,
    };

    private QueryTypeQueue GetQueue(string type)
    {
        if (!_queues.TryGetValue(type, out var queue))
        {
            queue = new QueryTypeQueue(type, workers.MaxLongPerType);
            _queues.Add(type, queue);
        }

        return queue;
    }

    private QueryBatch? StartShort(TimeSpan now)
    {
        var emptyInARow = 0;
        while (emptyInARow < _queues.Count && _launcher.Count < MaxBatchSize)
        {
            _turn = (_turn + 1) % _queues.Count;
            emptyInARow++;
            if (_queues.GetAt(_turn).Value.TakeShort() is { } query)
            {
                emptyInARow = 0;
                Settle(query, _launcher.Add(query, now));
            }
        }

        return _launcher.Launch();
    }

    private void StartLong(QueryTypeQueue queue, TimeSpan now)
    {
        while (queue.TakeLong(now) is { } query)
        {
            Settle(query, _launcher.Add(query, now));
            if (_launcher.Launch() is { } batch)
            {
                AddToBackground(batch);
            }
            else
            {
                queue.ExitLong();
            }
        }
    }

    /// <summary>Leaves only its current query to the foreground's worker.</summary>
    private void DetachForeground()
    {
        if (_foreground is not { } batch)
        {
            return;
        }

        _foreground = null;
        batch.Close();
        AddToBackground(batch);
        for (var i = 0; i < batch.Taken - 1; i++)
        {
            Complete(batch.Runs[i]);
        }

        for (var i = batch.Runs.Count - 1; i >= batch.Taken; i--)
        {
            batch.Runs[i].Query.Queue.PutBack(batch.Runs[i].Query);
        }

        var last = batch.Current.Query;
        _turn = _queues.IndexOf(last.Queue.Type);
        last.Queue.OnServed(last);
    }

    private void AddToBackground(QueryBatch batch)
    {
        _background.Add(batch);
        batch.Current.Query.Queue.Threads++;
    }

    private void Complete(QueryRun run)
    {
        run.Release();
        if (run is { HasBegun: true, Outcome: QueryOutcome.Responded(var response, var exception) })
        {
            Record(run, run.Duration, hasFailed: response is RaftFailure);
            if (exception is not null)
            {
                typed.Requests.LogFailedQuery(run.Query.Queue.Type, exception);
            }
        }

        Settle(run.Query, run.Outcome);
    }

    private void Settle(PendingQuery query, QueryOutcome? outcome)
    {
        switch (outcome)
        {
            case QueryOutcome.Responded { Response: ReadTimedOut timeout }:
                query.Respond(timeout, replica.Self);
                typed.Requests.LogExpiredQuery(
                    query.Queue.Type, _background.Select(static running => running.Current.Query.Queue.Type));
                break;
            case QueryOutcome.Responded responded:
                query.Respond(responded.Response, replica.Self);
                break;
            case QueryOutcome.Preempted:
                query.IsLong = true;
                query.Queue.Add(query);
                break;
            case QueryOutcome.NotReady notReady when query.Request.Deadline <= Now + (4 * SweepInterval):
                // A timeout would not name the cause.
                query.Respond(notReady.Reason, replica.Self);
                break;
            case QueryOutcome.NotReady:
                _notReady.Add(query);
                break;
        }
    }

    /// <summary>Ends the queries that must not go on, retries those that were not ready, and reports the others.</summary>
    private void Sweep(TimeSpan now)
    {
        _sweptAt = now;
        _notReady.ForEach(static query => query.Queue.Add(query));
        _notReady.Clear();
        EndAll((query, isRunning) => query.Queued.FindObstacle(condition, state, replica.Self)
            ?? (RaftFailure?)query.FindTimeout(now, isRunning)
            ?? query.FindCancellation());

        var foreground = _foreground?.Runs.Select(static run => run.Query) ?? [];
        var known = Waiting.Concat(foreground).Concat(_background.Select(static batch => batch.Current.Query)).ToList();
        foreach (var unused in _queues.Values.Except(known.Select(static query => query.Queue)).ToList())
        {
            _queues.Remove(unused.Type);
        }

        // Their clients would otherwise send them again.
        var oldest = known.Where(query => !query.HasResponse && now - query.Request.Since >= SweepInterval)
            .GroupBy(static query => query.Process)
            .ToDictionary(static same => same.Key, static same => same.Min(static query => query.Request.Since));
        replica.Queries.SetDelayedInLayer(oldest.Count > 0 ? oldest : null);

        var hanging = _background.Where(batch => now - batch.CancelledAt >= HangingTime);
        faults.SetHangingQueries([.. hanging.Select(static batch => batch.Current.Query.Queue.Type)]);
    }

    /// <param name="findReason">Given a query and whether it runs, returns its response, or null to let it go on.</param>
    private void EndAll(Func<PendingQuery, bool, RaftFailure?> findReason)
    {
        foreach (var query in Waiting)
        {
            if (findReason(query, false) is { } reason)
            {
                Settle(query, new QueryOutcome.Responded(reason));
            }
        }

        foreach (var (_, queue) in _queues)
        {
            queue.RemoveEnded();
        }

        foreach (var batch in _background.Where(static batch => !batch.Current.Query.HasResponse))
        {
            var replaced = _launcher.IsOutdated(batch.Current) ? new Unavailable("its state was replaced meanwhile") : null;
            if ((findReason(batch.Current.Query, true) ?? replaced) is { } reason)
            {
                Cancel(batch, reason);
            }
        }
    }

    private void Cancel(QueryBatch batch, RaftFailure reason)
    {
        // The response comes first, because a handler may catch the exception that ends it, and return a partial result.
        var run = batch.Current;
        run.Query.Respond(reason, replica.Self);
        run.Release();
        run.View.Dispose();
        batch.CancelledAt = Now;
        if (run.HasBegun)
        {
            Record(run, Now - batch.StartedAt, hasFailed: true);
        }
    }

    private void Record(QueryRun run, TimeSpan duration, bool hasFailed) =>
        typed.Requests.Record(new RequestSample(run.Query.Queue.Type, IsQuery: true, duration, run.RowsRead, hasFailed));

    private void ScheduleTick(TimeSpan now)
    {
        var delay = _foreground is null ? SweepInterval : MaxForegroundTime;
        if (_queues.Count > 0 && (_tickDueAt is null || now + delay < _tickDueAt))
        {
            _tickDueAt = now + delay;
            replica.Timers.StartSingleTimer(TypedTick.WatchQueries, TypedTick.WatchQueries, delay);
        }
    }
}
