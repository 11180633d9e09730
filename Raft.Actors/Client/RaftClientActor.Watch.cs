namespace Raft.Actors.Client;

/// <summary>Watch handling. Each watch runs in its own child actor.</summary>
internal sealed partial class RaftClientActor
{
    private int _watches;

    // All watches share one, because each instance watches this actor until it stops.
    private RaftClient? _clientOfWatches;

    private void OnWatch(IWatchRequest watch)
    {
        if (WatchActor.GetRejectionReason(watch, _watches, _settings) is { } reason)
        {
            watch.Subscriber.Tell(new WatchEnded(watch.From, WatchEnd.Refused, reason), Self);
            return;
        }

        _watches++;
        _clientOfWatches ??= new RaftClient(Self, _settings);
        Context.Watch(Context.ActorOf(watch.CreateProps(_clientOfWatches)));
    }
}
