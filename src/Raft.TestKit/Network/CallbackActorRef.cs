using Raft.TestKit.World;

namespace Raft.TestKit.Network;

/// <summary>An actor reference that passes each message and its sender to a callback.</summary>
internal sealed class CallbackActorRef(SimulatedWorld world, ActorPath path, Action<object, IActorRef?> onMessage)
    : MinimalActorRef
{
    public override ActorPath Path => path;

    public override IActorRefProvider Provider => ((ExtendedActorSystem)world.System).Provider;

    protected override void TellInternal(object message, IActorRef sender) => onMessage(message, sender);
}
