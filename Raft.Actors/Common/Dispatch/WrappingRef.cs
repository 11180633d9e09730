namespace Raft.Actors.Common.Dispatch;

/// <summary>Wraps each message and sends it to an actor, keeping the sender. References with the same name are equal.</summary>
internal sealed class WrappingRef(IActorRef target, string name, Func<object, object> wrap) : MinimalActorRef
{
    public override ActorPath Path => target.Path / name;

    public override IActorRefProvider Provider => ((IInternalActorRef)target).Provider;

    /// <summary>The sender that the target sees instead; null to keep each message's own.</summary>
    public IActorRef? FixedSender { get; init; }

    protected override void TellInternal(object message, IActorRef sender) => target.Tell(wrap(message), FixedSender ?? sender);
}
