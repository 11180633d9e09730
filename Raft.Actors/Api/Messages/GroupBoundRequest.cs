using MessagePack;

namespace Raft.Messages;

/// <summary>
/// The base type of requests that are meant for one group. Another cluster may get a dead server's address, and have a group of
/// the same name. <see cref="RaftClient"/> therefore adds the <see cref="GroupIdentity"/> that it knows, and a server of any
/// other group responds with <see cref="Unavailable"/>. A request that you send to a server yourself has no identity.
/// </summary>
public abstract record GroupBoundRequest : IRaftRequest
{
    private protected GroupBoundRequest()
    {
    }

    /// <summary>The identity of the group that is meant; none if the sender does not know it.</summary>
    [Key(5)] internal GroupIdentity Group { get; init; }

    /// <summary>
    /// Whether a follower gets this request served, instead of naming the leader, whatever <c>raft.apply-on-follower</c> says.
    /// </summary>
    [Key(6)] internal bool MayBeForwarded { get; init; }

    /// <summary>Returns the response of a server that belongs to another group; null for any other server.</summary>
    /// <param name="own">The identity of the server's group; none if the server is empty.</param>
    internal Unavailable? RefusalBy(GroupIdentity own) => Group.IsNone || own.IsNone || Group == own
        ? null
        : new Unavailable($"the request is for the group with identity {Group}, but this server's group has {own}");
}
