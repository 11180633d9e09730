using Raft.Actors.Node;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.Shortcut;

/// <summary>Reaches servers past Akka.Remote's actors where a connection is open.</summary>
/// <param name="remote">Finds them by Akka.Remote.</param>
/// <param name="shortcuts">The open connections.</param>
/// <param name="codec">The codec of the users' objects.</param>
internal sealed class ShortcutResolver(IPeerResolver remote, Shortcuts shortcuts, PayloadCodec codec) : IPeerResolver
{
    /// <inheritdoc />
    public IActorRef Resolve(Server server) => new ShortcutRef(remote.Resolve(server), shortcuts, codec);
}
