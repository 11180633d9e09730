namespace Raft.Actors.Client;

/// <summary>Watch handling. Each watch runs in its own child actor.</summary>
internal sealed partial class RaftClientActor
{
    private int _watches;

    private void OnWatch(Watch watch)
    {
        var settings = _settings;
        if (WatchActor.GetRejectionReason(watch, _watches, settings) is { } reason)
        {
            watch.Subscriber.Tell(new WatchEnded(watch.From, WatchEnd.Refused, reason), Self);
            return;
        }

        _watches++;
        Context.Watch(Context.ActorOf(Akka.Actor.Props.Create(() => new WatchActor(watch, settings))));
    }
}
