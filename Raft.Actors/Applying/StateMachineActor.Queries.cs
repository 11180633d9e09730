using Raft.Actors.Durable;
using Raft.Actors.Replication;

namespace Raft.Actors.Applying;

/// <summary>Queries: answered in their order among the commands, or begun there and answered by a worker.</summary>
internal sealed partial class StateMachineActor
{
    private readonly List<DiskWork> _begun = [];

    private static StateMachineFailed Failed(Exception thrown) => new(0, thrown.Message, Outcome.NotDone);

    private static DiskWork WorkOf(Func<object?> work, ReadResult answer, IActorRef client)
    {
        return new DiskWork(Run, client, IsQuery: true);

        object Run()
        {
            try
            {
                return answer with { Result = work() };
            }
            catch (Exception thrown)
            {
                return Failed(thrown);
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
            return new Unavailable("it waits for its state");
        }

        if (_fault is not null)
        {
            return Failed(_fault.Cause);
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
            return Failed(thrown);
        }
    }

    /// <summary>Workers see only what is committed.</summary>
    private void PassToWorkers()
    {
        try
        {
            Commit();
        }
        catch (Exception thrown)
        {
            _begun.ForEach(work => work.Receiver.Tell(new Unavailable($"its state cannot be committed: {thrown.Message}")));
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
