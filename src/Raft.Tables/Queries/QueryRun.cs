using System.Diagnostics;
using Raft.Actors.Common.Logging;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Releases;
using Raft.Tables.Tables;
using Raft.Tables.Transactions;

namespace Raft.Tables.Queries;

/// <summary>The services of a replica that a worker needs. Unlike the actor's context, any thread may use them.</summary>
internal sealed record QueryServices(
    IActorRef Self, ServerId Server, IScheduler Clock, PayloadDecoder Decoder, QueryWorkers Workers);

/// <summary>The state of which a query has a view.</summary>
/// <param name="StoreIdentity">See <see cref="AppliedRows.StoreIdentity"/>.</param>
/// <param name="HasServed">See <see cref="SchemaLevel.HasServed"/>.</param>
internal readonly record struct QueryOrigin(object StoreIdentity, bool HasServed);

/// <summary>How a <see cref="QueryRun"/> has ended.</summary>
internal abstract record QueryOutcome
{
    /// <summary>The client gets a response, which may report an exception.</summary>
    public sealed record Responded(IRaftReply Response, Exception? Exception = null) : QueryOutcome;

    /// <summary>The state cannot serve the query yet.</summary>
    public sealed record NotReady(RaftFailure Reason) : QueryOutcome;

    /// <summary>The query reads many rows, and must wait until fewer of its type do.</summary>
    public sealed record Preempted : QueryOutcome;
}

/// <summary>A running query's standing with the limit on the long queries of its type.</summary>
internal enum QueryState
{
    /// <summary>It has read few rows so far, and does not count toward the limit.</summary>
    Short,

    /// <summary>It counts toward the limit.</summary>
    Long,

    /// <summary>It became long when the limit was reached, and must run again later. This state is final.</summary>
    Preempted,

    /// <summary>It has ended or was cancelled, and no longer counts. This state is final.</summary>
    Released,
}

/// <summary>
/// Holds the <see cref="QueryState"/> of one run, and all of its transitions. Thread-safe, because the state machine's actor
/// may cancel a query at the moment when its worker finds that it is long.
/// </summary>
/// <param name="queue">Counts the long queries of this type.</param>
/// <param name="isLong">Whether the query already counts as long, because an earlier run of it was preempted.</param>
internal sealed class QueryAdmission(QueryTypeQueue queue, bool isLong)
{
    private readonly Lock _lock = new();
    private volatile QueryState _state = isLong ? QueryState.Long : QueryState.Short;

    public QueryState State => _state;

    /// <summary>Counts a short query as long, or preempts it if the limit is reached. Returns the new state.</summary>
    public QueryState OnLongRead()
    {
        lock (_lock)
        {
            if (_state == QueryState.Short)
            {
                _state = queue.TryEnterLong() ? QueryState.Long : QueryState.Preempted;
            }

            return _state;
        }
    }

    /// <summary>Stops counting the query. Idempotent.</summary>
    public void Release()
    {
        lock (_lock)
        {
            if (_state == QueryState.Long)
            {
                queue.ExitLong();
            }

            if (_state != QueryState.Preempted)
            {
                _state = QueryState.Released;
            }
        }
    }
}

/// <summary>One run of a query's handler, on one view of the state.</summary>
/// <param name="query">The query.</param>
/// <param name="view">The rows.</param>
/// <param name="origin">Their state.</param>
/// <param name="response">The response, but for its result. Its revision is that of the view.</param>
internal sealed class QueryRun(PendingQuery query, CheckedView view, QueryOrigin origin, ReadResult response)
{
    private readonly QueryAdmission _admission = new(query.Queue, query.IsLong);
    private volatile Transaction? _transaction;
    private volatile QueryOutcome? _outcome;

    public PendingQuery Query => query;

    public CheckedView View => view;

    public QueryOrigin Origin => origin;

    /// <summary>The last entry that the view includes.</summary>
    public long Index => response.Index;

    /// <summary>Null until the handler has returned.</summary>
    public QueryOutcome? Outcome => _outcome;

    /// <summary>Whether the query is of a type that the application has declared, and its handler was begun.</summary>
    public bool HasBegun => _transaction is not null;

    public long RowsRead => _transaction?.RowsRead ?? 0;

    public TimeSpan Duration { get; private set; }

    /// <summary>Runs on a worker. Whatever the application throws becomes the outcome.</summary>
    public void Execute(TypedStateMachine reader, QueryServices services)
    {
        var startedAt = services.Clock.HighResMonotonicClock;
        using var span = Traces.Continue("raft.query", query.Request.Origin?.TraceParent);
        span?.SetTag(Traces.QueryTypeTag, query.Queue.Type);
        QueryOutcome outcome;
        try
        {
            outcome = new QueryOutcome.Responded(Run(reader, services));
        }
        catch (Exception exception)
        {
            outcome = Classify(_transaction?.AbortCause ?? exception, services.Self);
        }

        _transaction?.End();
        span?.SetTag(Traces.RowsReadTag, RowsRead);
        if (outcome is QueryOutcome.Responded { Exception: { } failure })
        {
            span?.SetStatus(ActivityStatusCode.Error).SetTag("error.type", failure.GetType().FullName);
        }

        Duration = services.Clock.HighResMonotonicClock - startedAt;
        _outcome = outcome;
    }

    /// <summary>Sends the response, if the run has one, and lets go of its result, which may be large.</summary>
    public void SendResponse(IActorRef sender)
    {
        if (_outcome is QueryOutcome.Responded responded && !query.HasResponse)
        {
            query.Respond(responded.Response, sender);
            _outcome = responded.Response is ReadResult ? new QueryOutcome.Responded(response) : responded;
        }
    }

    /// <summary>Lets the next long query run. If this handler still runs, its next use of the state throws.</summary>
    public void Release()
    {
        _transaction?.End();
        _admission.Release();
    }

    private IRaftReply Run(TypedStateMachine reader, QueryServices services)
    {
        object decoded;
        try
        {
            decoded = services.Decoder.DecodeQuery(query.Payload);
        }
        catch (PayloadException cause)
        {
            return new InvalidRequest($"{LogText.Sanitize(cause.Message)} (on server {services.Server})");
        }

        if (reader.Handlers.FindQuery(decoded) is null)
        {
            throw new InvalidOperationException(reader.Handlers.DescribeMissing("query", decoded));
        }

        // A lazy result still reads rows and uses indexes when it is copied.
        using var culture = InvariantCultureScope.Enter();
        var transaction = reader.BeginRead(view.Rows, view, origin.HasServed);
        transaction.LongReadCost = services.Workers.LongReadCost;
        transaction.Workers = services.Workers.Scans;
        transaction.OnLongRead = reading => OnLongRead(reading, services.Workers.Heap);
        _transaction = transaction;
        var result = reader.RunQuery(decoded, transaction);
        var reply = services.Decoder.WithResult(response, result);
        transaction.ThrowIfAborted();
        return reply;
    }

    private void OnLongRead(Transaction transaction, HeapGuard? heap)
    {
        if (_admission.OnLongRead() == QueryState.Preempted)
        {
            // A handler is synchronous code of the application, so only an exception stops it. It may catch that one, which
            // is why the outcome follows from the state instead.
            transaction.End();
            throw transaction.Abort(new OperationCanceledException("the query will run again, once fewer long ones do"));
        }

        if (heap?.FindShortage() is { } shortage)
        {
            transaction.End();
            throw transaction.Abort(new InvalidOperationException(shortage));
        }
    }

    private QueryOutcome Classify(Exception cause, IActorRef self)
    {
        if (_admission.State == QueryState.Preempted)
        {
            return new QueryOutcome.Preempted();
        }

        if (cause is CommandRefusedException refused)
        {
            return new QueryOutcome.NotReady(refused.Refusal);
        }

        var failure = QueryRunner.ToQueryFailure(cause, self);
        return new QueryOutcome.Responded(failure, failure is Unavailable ? null : Exceptions.MakeReadable(cause));
    }
}
