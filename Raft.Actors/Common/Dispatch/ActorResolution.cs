namespace Raft.Actors.Common.Dispatch;

/// <summary>Resolves paths without a UID, which refer to a new actor after a group was stopped and started again.</summary>
internal static class ActorResolution
{
    /// <summary>
    /// Returns the actor that has a path now. Akka.Remote caches resolved strings per thread, and would keep returning its
    /// stopped predecessor (test/Workarounds/akka-resolves-a-stopped-actor.sh).
    /// </summary>
    public static IActorRef ResolveCurrent(this IActorRefProvider provider, string path)
    {
#pragma warning disable RS0030 // This is the replacement of the banned method.
        var actor = provider.ResolveActorRef(path);
#pragma warning restore RS0030
        return actor is ActorRefWithCell && IsTerminated(actor) ? provider.ResolveActorRef(ActorPath.Parse(path)) : actor;
    }

    /// <summary>Returns whether a reference is to a local actor that has stopped or never existed.</summary>
    public static bool IsTerminated(IActorRef actor) =>
#pragma warning disable CS0618 // DeathWatch needs an actor. A stale value only results in a dead letter.
        actor is IInternalActorRef { IsLocal: true, IsTerminated: true };
#pragma warning restore CS0618
}
