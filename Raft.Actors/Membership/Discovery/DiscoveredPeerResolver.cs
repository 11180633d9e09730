using Raft.Actors.Node;

namespace Raft.Actors.Membership.Discovery;

/// <summary>
/// Reaches servers at the address where discovery sees them, and otherwise at their address in the configuration. So a group in
/// which most servers come back at other addresses can elect a leader, which then writes the new addresses down. An address is
/// a hint; messages name the server that they are meant for.
/// </summary>
internal sealed class DiscoveredPeerResolver(IPeerResolver inner) : IPeerResolver
{
    // By the server as the configuration had it: once that has another address, what was seen before counts no more. Written by
    // the discovery, read by whoever sends: one reference, replaced as a whole.
    private volatile ImmutableDictionary<(ServerId Id, string Address), string> _moved =
        ImmutableDictionary<(ServerId Id, string Address), string>.Empty;

    public IActorRef Resolve(Server server) => new PeerRef(this, server);

    /// <summary>Takes over where servers with state are seen. If two claim one id, neither counts.</summary>
    /// <param name="seen">The servers that are seen.</param>
    /// <param name="known">The configuration in force.</param>
    public void Update(ImmutableArray<SeenServer> seen, Configuration known) =>
        _moved = seen
            .Where(server => server.HasMovedIn(known) && seen.Count(other => other.Id == server.Id) == 1)
            .ToImmutableDictionary(server => (server.Id, known.Find(server.Id)!.Address), static server => server.Address);

    private Route RouteTo(Server server)
    {
        var moved = _moved;
        var isMoved = moved.TryGetValue((server.Id, server.Address), out var address);
        return new Route(moved, inner.Resolve(isMoved ? server with { Address = address! } : server));
    }

    private sealed record Route(ImmutableDictionary<(ServerId Id, string Address), string> Moved, IActorRef Peer);

    /// <summary>A leader keeps its references for a whole term, and servers are seen to move within it.</summary>
    private sealed class PeerRef(DiscoveredPeerResolver resolver, Server server) : ActorRefBase
    {
        private volatile Route _route = resolver.RouteTo(server);

        public override ActorPath Path => _route.Peer.Path;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (!ReferenceEquals(_route.Moved, resolver._moved))
            {
                _route = resolver.RouteTo(server);
            }

            _route.Peer.Tell(message, sender);
        }
    }
}
