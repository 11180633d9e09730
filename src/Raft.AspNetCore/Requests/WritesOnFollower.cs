namespace Raft.AspNetCore.Requests;

/// <summary>Specifies how a follower handles a request that only the leader can serve.</summary>
internal enum WritesOnFollower
{
    /// <summary>Forwards the request to the leader, and returns the leader's response.</summary>
    Forward,

    /// <summary>Responds with 307 and the leader's URL.</summary>
    Redirect,
}
