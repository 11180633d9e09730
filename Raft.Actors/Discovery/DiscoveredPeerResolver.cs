namespace Raft.Actors.Discovery;

/// <summary>
/// Resolves a server to the address at which discovery found it, or else to its address in the configuration. A group whose
/// servers restart at new addresses can therefore elect a leader, which then records those addresses. An address is only a
/// hint, because each message names its intended recipient.
/// </summary>
internal sealed class DiscoveredPeerResolver(IPeerResolver inner) : IPeerResolver
{
    // Maps a server's id and configured address to the address at which it was discovered. An entry thus becomes obsolete
    // when the configured address changes. Discovery replaces the dictionary atomically, and senders read it from any thread.
    private volatile ImmutableDictionary<(ServerId Id, string Address), string> _moved =
        ImmutableDictionary<(ServerId Id, string Address), string>.Empty;

    public IActorRef Resolve(Server server) => new PeerRef(this, server);

    /// <summary>
    /// Updates the addresses of non-empty servers that have moved. If two servers claim the same id, both are ignored.
    /// </summary>
    /// <param name="discovered">The discovered servers.</param>
    /// <param name="configuration">The latest configuration.</param>
    public void Update(ImmutableArray<DiscoveredServer> discovered, Configuration configuration) =>
        _moved = discovered
            .Where(server => server.HasMovedIn(configuration) && discovered.Count(other => other.Id == server.Id) == 1)
            .ToImmutableDictionary(
                server => (server.Id, configuration.Find(server.Id)!.Address),
                static server => server.Address);

    private Route RouteTo(Server server)
    {
        var moved = _moved;
        var isMoved = moved.TryGetValue((server.Id, server.Address), out var address);
        return new Route(moved, inner.Resolve(isMoved ? server with { Address = address! } : server));
    }

    private sealed record Route(ImmutableDictionary<(ServerId Id, string Address), string> Moved, IActorRef Peer);

    /// <summary>
    /// A reference that follows address changes. A leader keeps its peer references for a whole term, during which servers
    /// may move.
    /// </summary>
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
