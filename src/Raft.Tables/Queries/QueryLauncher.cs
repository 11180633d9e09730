using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Releases;
using Raft.Tables.Serving;
using Raft.Tables.Transactions;

namespace Raft.Tables.Queries;

/// <summary>Gives queries their views of the state, and starts a worker with its own instance of the state machine.</summary>
internal sealed class QueryLauncher(
    ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed, QueryWorkers workers)
{
    private const int MaxIdleReaders = 8;

    private readonly QueryServices _services =
        new(replica.Self, replica.Settings.ServerId, replica.Clock, replica.Decoder, typed.Slots, workers);

    private readonly Stack<TypedStateMachine> _readers = new();

    // Each write visits every open view of its store, so the queries of a batch share one.
    private readonly Dictionary<int, CheckedView> _viewsBySlot = [];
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
        _viewsBySlot.Clear();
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
    public bool IsOutdated(QueryRun run) =>
        FindMachine(run.Query) is { } machine && machine.Rows.StoreIdentity != run.Origin.StoreIdentity;

    private TypedStateMachine? FindMachine(PendingQuery query) =>
        typed.Slots.FindTarget(typed.Slots.GetExtensions(query.Slot).Span)?.Machine;

    private QueryOutcome? Prepare(PendingQuery query)
    {
        var response = query.Queued.CreateResponse(state);
        if (FindMachine(query) is not { } machine)
        {
            // The partition refuses a slot that it does not serve, without any of the application's code.
            return new QueryOutcome.Responded(replica.Decoder.WithResult(response, state.Machine.Query(query.Request.Query!)));
        }

        if (machine.FindQueryObstacle() is { } obstacle)
        {
            return new QueryOutcome.NotReady(obstacle);
        }

        if ((state.Machine as IRevisionSource)?.GetRevision(query.Request.Query!) is { } revision)
        {
            response = response with { RevisionOffset = revision - response.Index };
        }

        if (_readers.Count == 0)
        {
            _readers.Push(CreateReader());
        }

        if (!_viewsBySlot.TryGetValue(query.Slot, out var view))
        {
            view = machine.GetCheck(typed.Level.Build).Extend(machine.Rows.Store.TakeView());
            _viewsBySlot.Add(query.Slot, view);
        }

        var origin = new QueryOrigin(machine.Rows.StoreIdentity, machine.Rows.Header.IsInitialized, typed.HasServed);
        _runs.Add(new QueryRun(query, view, origin, response));
        return null;
    }

    private TypedStateMachine CreateReader()
    {
        var factory = workers.Factory ?? replica.Factory;
        var reader = ITypedSlots.Of(typed.Slots.CreateMachine() ?? factory())!.Prototype!;
        reader.RequireDistinctFrom(typed.Slots.Prototype);
        return reader;
    }
}
