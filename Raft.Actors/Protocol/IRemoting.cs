namespace Raft.Actors.Protocol;

/// <summary>
/// The library's view of an actor system's remoting. Whatever depends on the remoting's envelope or on its connections, such
/// as the fast path and the inbound filter, is behind this interface. Callers get ordinary actor references, and the hints
/// <see cref="PeerUnreachable"/> and <see cref="ConnectionReset"/>.
/// </summary>
/// <remarks>All members are thread-safe, do not block, and also work in an actor system without remoting.</remarks>
internal interface IRemoting
{
    /// <summary>Creates the resolver through which a group's node reaches its peers.</summary>
    IPeerResolver CreatePeerResolver(string group);

    /// <summary>
    /// Returns the reference through which the library sends to an actor. It may cache its connection, so keep it. A local
    /// actor is returned unchanged.
    /// </summary>
    IActorRef Wrap(IActorRef actor);

    /// <summary>Returns a target for an occasional message to the actor with a path, in any process.</summary>
    ICanTell Select(string path);

    /// <summary>
    /// Returns the reference through which to respond to a message. It bounds the results that wait for a slow client,
    /// and replaces a response that exceeds the client's frame size.
    /// </summary>
    IActorRef WrapSender(IActorRef sender, object message);

    /// <summary>Subscribes an actor to the hints about one process, in place of its earlier subscription.</summary>
    /// <param name="watcher">The actor.</param>
    /// <param name="address">The address of the process's actor system; null for none.</param>
    /// <param name="onlyResets">Whether the actor gets no <see cref="PeerUnreachable"/>, which takes connections to find.</param>
    void Watch(IActorRef watcher, string? address, bool onlyResets = false);

    /// <summary>Ends an actor's subscription, if it has one. An actor must call this when it stops.</summary>
    void Unwatch(IActorRef watcher);

    /// <summary>Returns the enabled transports that have no inbound filter, each with its section and its class.</summary>
    IEnumerable<(string Section, string Class)> FindUnfilteredTransports();

    /// <summary>Refuses an actor system that listens beyond loopback without mutual TLS, unless a setting allows that.</summary>
    /// <exception cref="RaftConfigurationException">A port is unprotected, or a TLS setting would be ignored.</exception>
    void RequireProtection();
}
