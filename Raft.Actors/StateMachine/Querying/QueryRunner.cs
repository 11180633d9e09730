using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Querying;

/// <summary>
/// Runs queries, each after the entries that were committed before it; a disk worker may complete it. Queries yield after a
/// time slice, and commands may then take as long as the slice did, so that neither can starve the other.
/// </summary>
internal sealed class QueryRunner(ReplicaContext replica, StateCondition condition, AppliedState state)
{
    private static readonly TimeSpan TimeSlice = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan NotableDelay = TimeSpan.FromMilliseconds(20);

    private readonly QueryQueue _queue = new();
    private readonly LogRateLimiter _logLimiter = new();
    private readonly List<DiskWork> _startedQueries = [];
    private readonly List<(IActorRef Client, IRaftReply Response)> _queryResponses = [];

    // The time that queries have taken in this slice, and since when some have been queued.
    private TimeSpan _spent;
    private TimeSpan _queuedSince;

    // Until when other work goes first; null during a slice.
    private TimeSpan? _yieldingUntil;
    private bool _hasOtherWork;

    private TimeSpan Now => replica.Clock.HighResMonotonicClock;

    /// <summary>
    /// Converts a query's exception to a failure. Damaged state is reported as <see cref="Unavailable"/>, so that the client
    /// retries on another server.
    /// </summary>
    public static RaftFailure ToQueryFailure(Exception exception, IActorRef self)
    {
        // A lazy result reads its rows while it is serialized, which wraps their exceptions.
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            switch (cause)
            {
                case StateDamagedException damage:
                    self.Tell(damage);
                    return new Unavailable($"its state is damaged: {damage.Message}");
                case CommandRefusedException refused:
                    return refused.Refusal;
            }
        }

        exception = ExceptionDetails.Unwrap(exception);
        return new StateMachineFailed(0, Exceptions.MakeReadable(exception).Message, RaftOutcome.NotDone)
        {
            ExceptionType = exception.GetType().ToString(),
            Details = ExceptionDetails.Serialize(exception),
        };
    }

    /// <summary>Called after each message that is not for queries.</summary>
    public void OnOtherWork() => _hasOtherWork = true;

    public void RefuseWaiting()
    {
        while (_queue.Count > 0)
        {
            _queue.Dequeue(Now).Request.Client.Tell(new Unavailable("its state machine has stopped"));
        }
    }

    public void OnQueries(RunQueries batch)
    {
        foreach (var request in state.Layer?.BeginQueries(batch) ?? batch.Queries)
        {
            var query = new QueuedQuery(request, batch.Group, state.LastApplied);
            if ((_yieldingUntil is null && _queue.Count == 0) || !MayWait(request))
            {
                Run(query);
            }
            else
            {
                Enqueue(query);
            }
        }

        RunQueued();
    }

    /// <summary>Begins the next slice, once the other work is done or has had its share.</summary>
    public void OnContinue()
    {
        if (_hasOtherWork && replica.ReadApplyClock() < _yieldingUntil)
        {
            Yield();
            return;
        }

        _yieldingUntil = null;
        _spent = TimeSpan.Zero;
        RunQueued();
    }

    // An unavailable state has not applied the query's entries. A new watch refers to the present log.
    private bool MayWait(ClientQuery request) => !condition.IsUnavailable && request.Query is not null;

    private void Enqueue(QueuedQuery query)
    {
        if (_queue.Count == 0)
        {
            _queuedSince = Now;
        }

        _queue.Enqueue(query, TypeNameOf(query.Request));
    }

    private string? TypeNameOf(ClientQuery request) =>
        request.Query is CapturedObject or EncodedPayload ? TypedPayloads.TypeNameIn(replica.Codec.Encode(request.Query)) : null;

    private void Yield()
    {
        _hasOtherWork = false;
        replica.Self.Tell(ReplicaTick.ContinueQueries, replica.Self);
    }

    private void RunQueued()
    {
        while (_yieldingUntil is null && _queue.Count > 0)
        {
            Run(_queue.Dequeue(Now));
        }

        var isDelaying = _queue.Count > 0 && Now - _queuedSince > NotableDelay;
        replica.Queries.SetDelayed(isDelaying ? _queue.FindOldest() : null);
        SendQueryResponses();
        if (_startedQueries.Count > 0)
        {
            DispatchQueries();
        }
    }

    private void Run(QueuedQuery query)
    {
        replica.Queries.Remove();
        var request = query.Request;
        var now = Now;
        if (request.Deadline < now)
        {
            Expire(request, now);
            return;
        }

        var startedAt = replica.ReadApplyClock();
        replica.Busy.Since = now;
        replica.Busy.QuerySince = now;
        if (RunOrStartQuery(query) is { } response)
        {
            _queryResponses.Add((request.Client, response));
        }

        replica.Busy.QuerySince = null;
        var endedAt = replica.ReadApplyClock();
        _spent += endedAt - startedAt;
        if (_spent >= TimeSlice && _yieldingUntil is null)
        {
            _yieldingUntil = endedAt + _spent;
            Yield();
        }
    }

    private void Expire(ClientQuery request, TimeSpan now)
    {
        _queryResponses.Add((request.Client, new ReadTimedOut(now - request.Since)));
        if (replica.Queries.IsDelaying && _logLimiter.ShouldLog(now, out var suppressed))
        {
            replica.Log.Warning(
                "{Server} dropped a query ({Type}) that waited too long, with {Count} others queued; make queries faster, for "
                + "example with an index, or send fewer{Suppressed}",
                replica.Settings.PersistenceId, LogText.Sanitize(TypeNameOf(request) ?? PayloadName.Of(request.Query)),
                _queue.Count, LogRateLimiter.FormatSuppressed(suppressed));
        }
    }

    private DiskWork CreateQueryWork(Func<object?> work, ReadResult response, ClientQuery request)
    {
        var self = replica.Self;
        var clock = replica.Clock;
        return new DiskWork(Complete, request.Client, IsQuery: true);

        object Complete()
        {
            var now = clock.HighResMonotonicClock;
            if (request.Deadline < now)
            {
                return new ReadTimedOut(now - request.Since);
            }

            try
            {
                return replica.Decoder.WithResult(response, work());
            }
            catch (Exception exception)
            {
                return ToQueryFailure(exception, self);
            }
        }
    }

    /// <summary>
    /// Sends the collected responses in one <see cref="Turn"/>, which flushes each connection only once. They are collected
    /// first, because a query may block, and nothing may block while a turn is open.
    /// </summary>
    private void SendQueryResponses()
    {
        using var turn = Turn.Begin();
        _queryResponses.ForEach(static pending => pending.Client.Tell(pending.Response));
        _queryResponses.Clear();
    }

    private IRaftReply? RunOrStartQuery(QueuedQuery queued)
    {
        var (request, group, _) = queued;
        if (queued.FindObstacle(condition, state, replica.Self) is { } obstacle)
        {
            return obstacle;
        }

        if (request.Query is null)
        {
            return new ChangesRead(state.Revision + 1, []) { Source = new ChangeSource(group) };
        }

        object query;
        try
        {
            query = replica.Decoder.DecodeQuery(request.Query);
        }
        catch (PayloadException cause)
        {
            return new InvalidRequest($"{LogText.Sanitize(cause.Message)} (on server {replica.Settings.ServerId})");
        }

        try
        {
            if (state.Disk?.BeginQuery(query) is { } work)
            {
                _startedQueries.Add(CreateQueryWork(work, queued.CreateResponse(state), request));
                return null;
            }

            var result = state.Machine.Query(query);
            return replica.Decoder.WithResult(queued.CreateResponse(state), result);
        }
        catch (Exception exception)
        {
            return ToQueryFailure(exception, replica.Self);
        }
    }

    /// <summary>
    /// Hands the started queries to the disk workers. Commits first, because workers see only committed state.
    /// </summary>
    private void DispatchQueries()
    {
        try
        {
            state.Commit();
        }
        catch (Exception exception)
        {
            _startedQueries.ForEach(
                work => work.Receiver.Tell(new Unavailable($"it failed to commit its state: {exception.Message}")));
            _startedQueries.Clear();
            throw;
        }

        foreach (var work in _startedQueries)
        {
            if (!replica.Workers.TryEnqueueQuery(work))
            {
                work.Receiver.Tell(new Overloaded(DiskWorkers.MaxQueries, PendingRead.RetryAfter));
            }
        }

        _startedQueries.Clear();
    }
}
