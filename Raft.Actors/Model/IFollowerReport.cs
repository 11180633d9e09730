namespace Raft.Actors.Model;

/// <summary>A report to a leader from one of its own actors. It counts only in the term that it belongs to.</summary>
internal interface IFollowerReport
{
    /// <summary>The term in which the leader started the actor.</summary>
    long Term { get; }
}
