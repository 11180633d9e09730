using Akka.Dispatch.SysMsg;

namespace Raft.Simulation.Product;

/// <summary>Watches an actor, and continues on the simulation's thread when it stops.</summary>
internal sealed class StopWatcher(IInternalActorRef watched) : MinimalActorRef
{
    private readonly TaskCompletionSource<bool> _stopped = new();

    public override ActorPath Path { get; } = watched.Path / "watcher";

    public override IActorRefProvider Provider => watched.Provider;

    public Task<bool> WatchAsync()
    {
        watched.SendSystemMessage(new Akka.Dispatch.SysMsg.Watch(watched, this));
        return _stopped.Task;
    }

    public override void SendSystemMessage(ISystemMessage message)
    {
        if (message is DeathWatchNotification)
        {
            _stopped.TrySetResult(true);
        }
    }
}
