using Akka.Remote;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>
/// A remote actor that has sent a request without a <c>RaftClient</c>. Its responses go through Akka.Remote, which keeps their
/// order. While it reads too slowly, failures replace its large results.
/// </summary>
internal sealed class BoundedRemoteRef(IActorRef remote, FastPathConnections connections) : ActorRefBase
{
    /// <inheritdoc />
    public override ActorPath Path => remote.Path;

    /// <summary>Returns the reference through which to respond to a message.</summary>
    public static IActorRef Wrap(IActorRef sender, object message, ActorSystem system) => (sender, message) switch
    {
        (RemoteActorRef or FastPathActorRef, Apply or Read) => new BoundedRemoteRef(sender, FastPathConnections.Of(system)),

        // The link to the client may be quarantined, although the link to the follower is not.
        (RemoteActorRef, ForwardedRequest) when FastPathConnections.Of(system).HasBypass(sender.Path.Address) =>
            FastPathActorRef.Wrap(system, sender),
        _ => sender,
    };

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        var bytes = message switch
        {
            Applied applied => RequestRules.SizeOf(applied.Encoded?.PayloadOf(applied.Result) ?? applied.Result),
            ReadResult read => RequestRules.SizeOf(read.Encoded?.PayloadOf(read.Result) ?? read.Result),
            _ => 0,
        };

        // A bypass has a limit of its own, and Akka.Remote would never write what its backlog had counted.
        var takesBypass = remote is FastPathActorRef && connections.HasBypass(Path.Address);
        var isDropped = bytes > RemoteResponseRef.SmallResponseBytes && !takesBypass
            && connections.FindBacklog(Path.Address)?.TryAdd(bytes) == false;
        remote.Tell(isDropped ? RemoteResponseRef.DropResult(message) : message, sender);
    }
}
