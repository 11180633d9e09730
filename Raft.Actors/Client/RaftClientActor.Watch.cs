namespace Raft.Actors.Client;

internal sealed partial class RaftClientActor
{
    private WatchRegistry? _watches;

    private void OnWatch(IWatchRequest watch) => (_watches ??= new WatchRegistry(Context, _settings)).Add(watch);

    private void OnWatchStopped(IActorRef actor) => _watches?.OnStopped(actor);
}
