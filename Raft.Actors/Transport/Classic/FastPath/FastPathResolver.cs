using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>Resolves servers to references that bypass Akka.Remote's actors whenever a connection is open.</summary>
/// <param name="remote">The underlying Akka.Remote resolver.</param>
/// <param name="connections">The open connections.</param>
/// <param name="codec">The codec for application objects.</param>
internal sealed class FastPathResolver(IPeerResolver remote, FastPathConnections connections, PayloadCodec codec) : IPeerResolver
{
    /// <inheritdoc />
    public IActorRef Resolve(Server server) => new FastPathActorRef(remote.Resolve(server), connections, codec);
}
