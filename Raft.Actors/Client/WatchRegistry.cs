namespace Raft.Actors.Client;

/// <summary>The watches of a client's actor. Each runs in its own child actor.</summary>
/// <param name="context">The context of the client's actor, which must pass on each <see cref="Terminated"/>.</param>
/// <param name="settings">The client's settings.</param>
/// <remarks>
/// Akka keeps an actor's reference when it restarts it, so its watches go on, and its constructor requests them again. Such a
/// request replaces the earlier watch. It starts once that one has stopped, so that no old message follows its WatchStarted.
/// </remarks>
internal sealed class WatchRegistry(IActorContext context, RaftClientSettings settings)
{
    private readonly Dictionary<WatchKey, RunningWatch> _watches = [];
    private readonly Dictionary<IActorRef, WatchKey> _keys = [];

    // All watches use one, so that they share their polls.
    private readonly RaftClient _client = new(context.Self, settings);

    /// <summary>Starts a watch, or notifies its subscriber that it is refused.</summary>
    public void Add(IWatchRequest watch)
    {
        var key = new WatchKey(watch.Subscriber, watch.GetType(), watch.GetScope());
        var earlier = _watches.GetValueOrDefault(key);
        if (WatchActor.GetRejectionReason(watch, _watches.Count - (earlier is null ? 0 : 1), settings) is { } reason)
        {
            watch.Subscriber.Tell(new WatchEnded(watch.From, WatchEnd.Refused, reason), context.Self);
        }
        else if (earlier is null)
        {
            Start(key, watch);
        }
        else
        {
            _watches[key] = earlier with { Successor = watch };
            context.Stop(earlier.Actor);
        }
    }

    public void OnStopped(IActorRef actor)
    {
        if (_keys.Remove(actor, out var key) && _watches.Remove(key, out var stopped) && stopped.Successor is { } successor)
        {
            Start(key, successor);
        }
    }

    private void Start(WatchKey key, IWatchRequest watch)
    {
        var actor = context.Watch(context.ActorOf(WatchActor.Props(watch, _client)));
        _watches.Add(key, new RunningWatch(actor, Successor: null));
        _keys.Add(actor, key);
    }

    /// <summary>Identifies a subscription. Requests of different types deliver different messages, so they coexist.</summary>
    private sealed record WatchKey(IActorRef Subscriber, Type Request, object Scope);

    private sealed record RunningWatch(IActorRef Actor, IWatchRequest? Successor);
}
