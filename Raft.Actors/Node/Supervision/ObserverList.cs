using Raft.Actors.Common.Telemetry;

namespace Raft.Actors.Node.Supervision;

/// <summary>
/// This server's observers, and the current state that a new observer receives first. It is owned by the supervisor, which
/// outlives the node and watches the observers.
/// </summary>
internal sealed class ObserverList(string group, ServerId server, int limit, ServerMetrics? metrics = null)
{
    private readonly List<(IActorRef Observer, ObservationKinds Kinds)> _observers = [];

    /// <summary>The server's observable state, which reflects all events published so far.</summary>
    public ObservedState State { get; private set; } = ObservedState.Unknown(group, server);

    public int Count => _observers.Count;

    /// <summary>
    /// Subscribes an observer, or replaces the event kinds that it is subscribed to. Returns the reason for a rejection, or
    /// null on success.
    /// </summary>
    public string? Add(Observe request)
    {
        if (request.Observer is IActorRefScope { IsLocal: false })
        {
            return $"{request.Observer.Path} is in another process";
        }

        var index = _observers.FindIndex(subscription => subscription.Observer.Equals(request.Observer));
        if (index >= 0)
        {
            _observers[index] = (request.Observer, request.Kinds);
            return null;
        }

        if (_observers.Count >= limit)
        {
            return $"the limit of {limit} observers is reached; stop another one first";
        }

        _observers.Add((request.Observer, request.Kinds));
        return null;
    }

    public void Remove(IActorRef observer) => _observers.RemoveAll(subscription => subscription.Observer.Equals(observer));

    /// <summary>Updates the state with an event, and sends the event to the observers subscribed to its kind.</summary>
    public void Publish(RaftObservation observation, IActorRef sender)
    {
        State = State.After(observation);
        metrics?.RecordObservation(observation, State);
        foreach (var (observer, kinds) in _observers)
        {
            if ((kinds & observation.Kind) != 0)
            {
                observer.Tell(observation, sender);
            }
        }
    }

    /// <summary>
    /// Publishes that the node has stopped: it has no leader and no role until the next incarnation has recovered.
    /// </summary>
    public void OnNodeStopped(IActorRef sender)
    {
        if (!State.LeaderId.IsNone)
        {
            Publish(new LeaderChanged(group, server, State.Term, default, null), sender);
        }

        if (State.Role != RaftRole.Recovering)
        {
            Publish(new RoleChanged(group, server, RaftRole.Recovering, State.Term), sender);
        }
    }
}
