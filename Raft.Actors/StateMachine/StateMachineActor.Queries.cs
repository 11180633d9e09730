using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Durable;

namespace Raft.Actors.StateMachine;

/// <summary>
/// Query handling. A query runs in order with the commands, or is started in that order and completed by a disk worker.
/// </summary>
internal sealed partial class StateMachineActor
{
    private readonly List<DiskWork> _startedQueries = [];
    private readonly List<(IActorRef Client, IRaftReply Response)> _queryResponses = [];

    /// <summary>
    /// Converts a query's exception to a failure. Damaged state is reported as <see cref="Unavailable"/>, so that the client
    /// retries on another server.
    /// </summary>
    private static RaftFailure ToQueryFailure(Exception exception, IActorRef self)
    {
        if (exception is not StateDamagedException damage)
        {
            return new StateMachineFailed(0, exception.Message, Outcome.NotDone);
        }

        self.Tell(damage);
        return new Unavailable($"its state is damaged: {damage.Message}");
    }

    private DiskWork CreateQueryWork(Func<object?> work, ReadResult response, IActorRef client)
    {
        var self = Self;
        return new DiskWork(Run, client, IsQuery: true);

        object Run()
        {
            try
            {
                return response with { Result = _decoder.CopyResult(work()) };
            }
            catch (Exception exception)
            {
                return ToQueryFailure(exception, self);
            }
        }
    }

    private void OnQueries(RunQueries request)
    {
        var clock = Context.System.Scheduler;
        var sendAt = clock.HighResMonotonicClock + Turn.MaxDuration;
        foreach (var query in request.Queries)
        {
            if (RunOrStartQuery(query) is { } response)
            {
                _queryResponses.Add((query.Client, response));
            }

            // Slow queries must not hold back the responses of a whole batch.
            if (clock.HighResMonotonicClock >= sendAt)
            {
                SendQueryResponses();
                sendAt = clock.HighResMonotonicClock + Turn.MaxDuration;
            }
        }

        SendQueryResponses();
        if (_startedQueries.Count > 0)
        {
            DispatchQueries();
        }
    }

    /// <summary>Sends the collected responses. They are collected because no query may run while a turn is open.</summary>
    private void SendQueryResponses()
    {
        using var turn = Turn.Begin();
        _queryResponses.ForEach(static one => one.Client.Tell(one.Response));
        _queryResponses.Clear();
    }

    private ReadResult ResponseTo(ClientQuery request, object? result) =>
        new(_lastApplied, result) { Staleness = request.Staleness, RevisionOffset = _sessions.RevisionOffset };

    private IRaftReply? RunOrStartQuery(ClientQuery request)
    {
        if (IsStateUnavailable)
        {
            return new Unavailable(_isolation?.Reason ?? "it is waiting for its state to be restored");
        }

        if (_fault is not null)
        {
            return ToQueryFailure(_fault.Cause, Self);
        }

        if (request.Query is null)
        {
            return new ChangesRead(Revision + 1, []);
        }

        try
        {
            var query = _decoder.DecodeQuery(request.Query);
            if (_disk?.BeginQuery(query) is not { } work)
            {
                return ResponseTo(request, _decoder.CopyResult(_stateMachine.Query(query)));
            }

            _startedQueries.Add(CreateQueryWork(work, ResponseTo(request, null), request.Client));
            return null;
        }
        catch (Exception exception)
        {
            return ToQueryFailure(exception, Self);
        }
    }

    /// <summary>
    /// Hands the started queries to the disk workers. Commits first, because workers see only committed state.
    /// </summary>
    private void DispatchQueries()
    {
        try
        {
            Commit();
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
            if (!_workers.TryEnqueueQuery(work))
            {
                work.Receiver.Tell(new Overloaded(DiskWorkers.MaxQueries, PendingRead.RetryAfter));
            }
        }

        _startedQueries.Clear();
    }
}
