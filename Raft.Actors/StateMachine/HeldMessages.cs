using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine;

/// <summary>
/// The node's messages since a read from the journal began. A query must not overtake the entries committed before it, so it
/// waits here, but no longer than its deadline.
/// </summary>
internal sealed class HeldMessages(ReplicaContext replica)
{
    private List<object> _messages = [];

    public void Add(object message)
    {
        _messages.Add(message);
        if (message is RunQueries && !replica.Timers.IsTimerActive(ReplicaTick.ExpireQueries))
        {
            var delay = replica.Settings.HeartbeatInterval;
            replica.Timers.StartSingleTimer(ReplicaTick.ExpireQueries, ReplicaTick.ExpireQueries, delay);
        }
    }

    public List<object> TakeAll()
    {
        var messages = _messages;
        _messages = [];
        return messages;
    }

    /// <summary>
    /// Handles messages until one has to wait, and holds the rest. They are also held if one throws, so that their clients get a
    /// response when the actor stops.
    /// </summary>
    public void HandleUntil(Func<bool> mustWait, IEnumerable<object> messages, Action<object> handle)
    {
        var remaining = new Queue<object>(messages);
        try
        {
            while (!mustWait() && remaining.TryDequeue(out var message))
            {
                handle(message);
            }
        }
        finally
        {
            foreach (var message in remaining)
            {
                Add(message);
            }
        }
    }

    public void ExpireQueries()
    {
        var now = replica.Clock.HighResMonotonicClock;
        foreach (var message in TakeAll())
        {
            if (message is not RunQueries { Queries: var queries } batch)
            {
                Add(message);
                continue;
            }

            foreach (var expired in queries.Where(IsExpired))
            {
                replica.Queries.Remove();
                expired.Client.Tell(new ReadTimedOut(now - expired.Since), replica.Node);
            }

            if (queries.RemoveAll(IsExpired) is { IsEmpty: false } waiting)
            {
                Add(batch with { Queries = waiting });
            }
        }

        bool IsExpired(ClientQuery query) => query.Deadline <= now;
    }
}
