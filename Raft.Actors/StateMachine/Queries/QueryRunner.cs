using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Inspection;
using Raft.Actors.StateMachine.Messages;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Tables;
using Raft.Actors.StateMachine.Typed;
using Raft.Actors.StateMachine.Workers;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.StateMachine.Queries;

/// <summary>
/// Query handling. A query runs in order with the commands, or is started in that order and completed by a disk worker.
/// </summary>
internal sealed class QueryRunner(ReplicaContext replica, StateCondition condition, AppliedState state)
{
    private const int MaxWaiting = 1024;

    private readonly DataInspector _inspector = new(replica, state);
    private readonly List<DiskWork> _startedQueries = [];
    private readonly List<(IActorRef Client, IRaftReply Response)> _queryResponses = [];

    // The queries that wait for the transaction that begins an epoch, and the applied index at which they last ran.
    private readonly List<(ClientQuery Query, GroupIdentity Group)> _waiting = [];
    private long _waitingAt;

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

        return new StateMachineFailed(0, Exceptions.MakeReadable(exception).Message, Outcome.NotDone);
    }

    public void RetryIfApplied()
    {
        if (_waiting.Count > 0 && _waitingAt != state.LastApplied)
        {
            RetryWaiting();
        }
    }

    public void RetryWaiting()
    {
        if (_waiting is [.., var last])
        {
            var queries = new RunQueries([.. _waiting.Select(static waiting => waiting.Query)], last.Group);
            _waiting.Clear();
            OnQueries(queries);
        }
    }

    public void RefuseWaiting() =>
        _waiting.ForEach(static waiting => waiting.Query.Client.Tell(new Unavailable("its state machine has stopped")));

    public void OnQueries(RunQueries request)
    {
        var clock = replica.Clock;
        var startedAt = clock.HighResMonotonicClock;
        replica.Busy.QuerySince = startedAt;
        foreach (var query in request.Queries)
        {
            if (RunOrStartQuery(query, request.Group, request.Log) is { } response)
            {
                _queryResponses.Add((query.Client, response));
            }

            // Slow queries must not hold back the responses of a whole batch, or add up to look like a blocked one.
            if (clock.HighResMonotonicClock >= startedAt + Turn.MaxDuration)
            {
                SendQueryResponses();
                startedAt = clock.HighResMonotonicClock;
                replica.Busy.Since = startedAt;
                replica.Busy.QuerySince = startedAt;
            }
        }

        replica.Busy.QuerySince = null;
        SendQueryResponses();
        if (_startedQueries.Count > 0)
        {
            DispatchQueries();
        }
    }

    private DiskWork CreateQueryWork(Func<object?> work, ReadResult response, IActorRef client)
    {
        var self = replica.Self;
        return new DiskWork(Run, client, IsQuery: true);

        object Run()
        {
            try
            {
                return response with { Result = replica.Decoder.CopyResult(work()) };
            }
            catch (Exception exception)
            {
                return ToQueryFailure(exception, self);
            }
        }
    }

    /// <summary>Sends the collected responses. They are collected because no query may run while a turn is open.</summary>
    private void SendQueryResponses()
    {
        using var turn = Turn.Begin();
        _queryResponses.ForEach(static one => one.Client.Tell(one.Response));
        _queryResponses.Clear();
    }

    private ReadResult ResponseTo(ClientQuery request, GroupIdentity group, object? result) => new(state.LastApplied, result)
    {
        Staleness = request.Staleness,
        RevisionOffset = state.Sessions.RevisionOffset,
        Source = new ChangeSource(group),
    };

    private IRaftReply? RunOrStartQuery(ClientQuery request, GroupIdentity group, LogView? log)
    {
        if (condition.IsUnavailable)
        {
            return new Unavailable(condition.Isolation?.Reason ?? "it is waiting for its state to be restored");
        }

        if (condition.Fault is not null)
        {
            return ToQueryFailure(condition.Fault.Cause, replica.Self);
        }

        if (request.Query is null)
        {
            return new ChangesRead(state.Revision + 1, []) { Source = new ChangeSource(group) };
        }

        try
        {
            if (state.Router is not null && DataFormat.ReadQuery(request.Query) is { } data)
            {
                return _inspector.Run(data, log!, ResponseTo(request, group, null), request.Client);
            }

            var query = replica.Decoder.DecodeQuery(request.Query);
            if (state.Disk?.BeginQuery(query) is not { } work)
            {
                var response = ResponseTo(request, group, replica.Decoder.CopyResult(state.Machine.Query(query)));
                return (state.Machine as IRevisionSource)?.GetRevision(query) is { } revision
                    ? response with { RevisionOffset = revision - response.Index }
                    : response;
            }

            _startedQueries.Add(CreateQueryWork(work, ResponseTo(request, group, null), request.Client));
            return null;
        }
        catch (EpochDueException due)
        {
            return TryWait(request, group) ? null : new Unavailable(due.Message);
        }
        catch (Exception exception)
        {
            return ToQueryFailure(exception, replica.Self);
        }
    }

    private bool TryWait(ClientQuery request, GroupIdentity group)
    {
        if (request.Deadline <= replica.Clock.HighResMonotonicClock || _waiting.Count >= MaxWaiting)
        {
            return false;
        }

        if (_waiting.Count == 0)
        {
            var interval = replica.Settings.HeartbeatInterval;
            replica.Timers.StartSingleTimer(ReplicaTick.RetryQueries, ReplicaTick.RetryQueries, interval);
        }

        _waiting.Add((request, group));
        _waitingAt = state.LastApplied;
        return true;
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
