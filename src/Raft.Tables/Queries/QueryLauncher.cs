using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Releases;
using Raft.Tables.Serving;

namespace Raft.Tables.Queries;

/// <summary>Gives queries their views of the state, and starts a worker with its own instance of the state machine.</summary>
internal sealed class QueryLauncher(
    ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed, QueryWorkers workers)
{
    private const int MaxIdleReaders = 8;

    private readonly QueryServices _services =
        new(replica.Self, replica.Settings.ServerId, replica.Clock, replica.Decoder, workers);

    private readonly Stack<TypedStateMachine> _readers = new();

    // Each write visits every open view of its store, so the queries of a batch share one.
    private CheckedView? _view;
    private List<QueryRun> _runs = [];

    public int Count => _runs.Count;

    /// <summary>Adds a query to the next batch, or returns its outcome if it cannot run.</summary>
    public QueryOutcome? Add(PendingQuery query, TimeSpan now)
    {
        var failure = query.FindTimeout(now, isRunning: false) ?? query.Queued.FindObstacle(condition, state, replica.Self);
        try
        {
            return failure is null ? Prepare(query) : new QueryOutcome.Responded(failure);
        }
        catch (Exception exception)
        {
            // No handler has confirmed the type's name yet, so it may be a client's invention.
            typed.Requests.LogFailedQuery("(before its handler)", Exceptions.MakeReadable(exception));
            return new QueryOutcome.Responded(QueryRunner.ToQueryFailure(exception, replica.Self));
        }
    }

    /// <summary>Starts the queries that were added; null if there are none.</summary>
    public QueryBatch? Launch()
    {
        if (_runs.Count == 0)
        {
            return null;
        }

        var batch = new QueryBatch(_runs, _readers.Pop(), _services);
        _runs = [];
        _view = null;
        workers.Start(batch);
        return batch;
    }

    public void OnEnded(QueryBatch batch)
    {
        if (_readers.Count < MaxIdleReaders)
        {
            _readers.Push(batch.Reader);
        }
    }

    /// <summary>Returns whether a snapshot or a restore has replaced the rows that a query reads, and keeps in memory.</summary>
    public bool IsOutdated(QueryRun run) => typed.Rows.StoreIdentity != run.Origin.StoreIdentity;

    private QueryOutcome.NotReady? Prepare(PendingQuery query)
    {
        if (typed.Machine.FindQueryObstacle() is { } obstacle)
        {
            return new QueryOutcome.NotReady(obstacle);
        }

        if (_readers.Count == 0)
        {
            _readers.Push(workers.CreateMachine(replica, typed));
        }

        _view ??= typed.Machine.GetCheck(typed.Level.Build).Extend(typed.Rows.Store.TakeView());
        var origin = new QueryOrigin(typed.Rows.StoreIdentity, typed.HasServed);
        _runs.Add(new QueryRun(query, _view, origin, query.Queued.CreateResponse(state)));
        return null;
    }
}
