using Raft.TestKit.World;

namespace Raft.TestKit.Network;

/// <summary>An actor reference that passes each message and its sender to a callback.</summary>
internal sealed class Wire(SimulatedWorld world, ActorPath path, Action<object, IActorRef?> take) : MinimalActorRef
{
    public override ActorPath Path => path;

    public override IActorRefProvider Provider => ((ExtendedActorSystem)world.System).Provider;

    protected override void TellInternal(object message, IActorRef sender) => take(message, sender);
}
