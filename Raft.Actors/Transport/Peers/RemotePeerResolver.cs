using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Transport.Peers;

/// <summary>
/// Reaches peers over Akka.Remote at <c>{address}/user/raft-{group}</c>. The reference has no actor UID, so it survives
/// restarts of either side. It is never watched, because a death watch across a long network partition would quarantine the
/// other actor system until it restarts.
/// </summary>
/// <remarks>
/// Messages are addressed to the supervisor, not to the node below it, which can restart within a running process. On the
/// receiving side Akka.Remote caches the actor for each path, per thread, without checking that it is still alive. A node
/// that had restarted after a failed write would therefore never receive peer messages again.
/// </remarks>
internal sealed class RemotePeerResolver(ExtendedActorSystem system, string group) : IPeerResolver
{
    /// <inheritdoc />
    public IActorRef Resolve(Server server) =>
        system.Provider.ResolveCurrent($"{AddressScheme.Adapt(system, server.Address)}/user/{ServerPath.NameOf(group)}");
}
