namespace Raft.Actors.Protocol;

/// <summary>
/// Resolves the actor reference through which a peer's node is reached. It is called whenever a leader starts replicating or
/// a candidate requests votes, so a server can come back at a different address.
/// </summary>
internal interface IPeerResolver
{
    /// <summary>Returns a reference that delivers messages to the server's node. Must not block.</summary>
    IActorRef Resolve(Server server);
}
