namespace Raft.Actors.Client;

/// <summary>Watch handling. Each watch runs in its own child actor.</summary>
/// <remarks>
/// Akka keeps an actor's reference when it restarts it, so its watches go on, and its constructor requests them again. Such a
/// request replaces the earlier watch. It starts once that one has stopped, so that no old message follows its WatchStarted.
/// </remarks>
internal sealed partial class RaftClientActor
{
    private readonly Dictionary<WatchKey, RunningWatch> _watches = [];
    private readonly Dictionary<IActorRef, WatchKey> _watchKeys = [];

    // All watches share one, because each instance watches this actor until it stops.
    private RaftClient? _clientOfWatches;

    private void OnWatch(IWatchRequest watch)
    {
        var key = new WatchKey(watch.Subscriber, watch.GetType(), watch.GetScope());
        var earlier = _watches.GetValueOrDefault(key);
        if (WatchActor.GetRejectionReason(watch, _watches.Count - (earlier is null ? 0 : 1), _settings) is { } reason)
        {
            watch.Subscriber.Tell(new WatchEnded(watch.From, WatchEnd.Refused, reason), Self);
        }
        else if (earlier is null)
        {
            StartWatch(key, watch);
        }
        else
        {
            _watches[key] = earlier with { Successor = watch };
            Context.Stop(earlier.Actor);
        }
    }

    private void StartWatch(WatchKey key, IWatchRequest watch)
    {
        _clientOfWatches ??= new RaftClient(Self, _settings);
        var actor = Context.Watch(Context.ActorOf(WatchActor.Props(watch, _clientOfWatches)));
        _watches.Add(key, new RunningWatch(actor, Successor: null));
        _watchKeys.Add(actor, key);
    }

    private void OnWatchStopped(IActorRef actor)
    {
        if (_watchKeys.Remove(actor, out var key) && _watches.Remove(key, out var stopped) && stopped.Successor is { } successor)
        {
            StartWatch(key, successor);
        }
    }

    /// <summary>Identifies a subscription. Requests of different types deliver different messages, so they coexist.</summary>
    private sealed record WatchKey(IActorRef Subscriber, Type Request, object Scope);

    private sealed record RunningWatch(IActorRef Actor, IWatchRequest? Successor);
}
