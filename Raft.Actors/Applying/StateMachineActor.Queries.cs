using Raft.Actors.Durable;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Applying;

/// <summary>
/// Query handling. A query runs in order with the commands, or is started in that order and completed by a disk worker.
/// </summary>
internal sealed partial class StateMachineActor
{
    private readonly List<DiskWork> _begun = [];

    /// <summary>
    /// Converts a query's exception to a failure. Damaged state is reported as <see cref="Unavailable"/>, so that the client
    /// retries on another server.
    /// </summary>
    private static RaftFailure Failed(Exception thrown, IActorRef self)
    {
        if (thrown is not StateDamagedException damage)
        {
            return new StateMachineFailed(0, thrown.Message, Outcome.NotDone);
        }

        self.Tell(damage);
        return new Unavailable($"its state is damaged: {damage.Message}");
    }

    private DiskWork WorkOf(Func<object?> work, ReadResult answer, IActorRef client)
    {
        var self = Self;
        return new DiskWork(Run, client, IsQuery: true);

        object Run()
        {
            try
            {
                return answer with { Result = work() };
            }
            catch (Exception thrown)
            {
                return Failed(thrown, self);
            }
        }
    }

    private void OnQueries(RunQueries asked)
    {
        foreach (var query in asked.Queries)
        {
            if (AnswerOrBegin(query) is { } answer)
            {
                query.Client.Tell(answer);
            }
        }

        if (_begun.Count > 0)
        {
            PassToWorkers();
        }
    }

    private IRaftReply? AnswerOrBegin(ClientQuery asked)
    {
        if (IsWithoutState)
        {
            return new Unavailable(_isolation?.Reason ?? "it is waiting for its state to be restored");
        }

        if (_fault is not null)
        {
            return Failed(_fault.Cause, Self);
        }

        try
        {
            var query = _reading.QueryOf(asked.Query);
            if (_disk?.BeginQuery(query) is not { } work)
            {
                return new ReadResult(_lastApplied, _stateMachine.Query(query)) { Staleness = asked.Staleness };
            }

            _begun.Add(WorkOf(work, new ReadResult(_lastApplied, null) { Staleness = asked.Staleness }, asked.Client));
            return null;
        }
        catch (Exception thrown)
        {
            return Failed(thrown, Self);
        }
    }

    /// <summary>
    /// Hands the started queries to the disk workers. Commits first, because workers see only committed state.
    /// </summary>
    private void PassToWorkers()
    {
        try
        {
            Commit();
        }
        catch (Exception thrown)
        {
            _begun.ForEach(work => work.Receiver.Tell(new Unavailable($"it failed to commit its state: {thrown.Message}")));
            _begun.Clear();
            throw;
        }

        foreach (var work in _begun)
        {
            if (!_workers.TryAnswer(work))
            {
                work.Receiver.Tell(new Overloaded(DiskWorkers.MaxQueries, PendingRead.RetryAfter));
            }
        }

        _begun.Clear();
    }
}
