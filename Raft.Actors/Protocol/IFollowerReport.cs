namespace Raft.Actors.Protocol;

/// <summary>
/// A report about a follower, sent to a leader by one of its own actors. It is valid only in the term that it belongs to.
/// </summary>
internal interface IFollowerReport
{
    /// <summary>The term in which the leader started the actor.</summary>
    long Term { get; }
}
