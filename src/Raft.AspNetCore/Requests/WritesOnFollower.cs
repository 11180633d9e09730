namespace Raft.AspNetCore.Requests;

/// <summary>The way in which a node that does not lead treats a request that only the leader can do.</summary>
internal enum WritesOnFollower
{
    /// <summary>Passes the request on to the leader and gives the leader's answer.</summary>
    Forward,

    /// <summary>Answers 307 with the leader's URL.</summary>
    Redirect,
}
