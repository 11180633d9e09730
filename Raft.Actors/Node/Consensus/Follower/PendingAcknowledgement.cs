namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>
/// A successful AppendEntries response that is held until a journal write is durable. Later requests from the same leader
/// that wait for the same write are merged into it, because acknowledgements are cumulative.
/// </summary>
/// <remarks>
/// The highest match index wins, whichever request produced it: a leader's log only grows within its term, so a match stays
/// valid while this server follows that leader.
/// </remarks>
/// <param name="write">The number of the journal write to wait for.</param>
/// <param name="leader">The leader's replicator, which receives the response.</param>
/// <param name="append">The request being acknowledged.</param>
/// <param name="matchIndex">The index up to which the logs match.</param>
/// <param name="commitIndex">The commit index to adopt once the write is durable.</param>
internal sealed class PendingAcknowledgement(
    long write, IActorRef leader, AppendEntries append, long matchIndex, long commitIndex)
{
    public IActorRef Leader { get; } = leader;

    public long Term { get; } = append.Header.Term;

    public long Sequence { get; private set; } = append.Sequence;

    public long MatchIndex { get; private set; } = matchIndex;

    public long CommitIndex { get; private set; } = commitIndex;

    /// <summary>
    /// Merges a later request into this acknowledgement. Returns false if it waits for a different write or comes from a
    /// different leader.
    /// </summary>
    public bool TryMerge(long awaitedWrite, IActorRef sender, AppendEntries later, long laterMatchIndex, long laterCommitIndex)
    {
        if (awaitedWrite != write || later.Header.Term != Term || !Leader.Equals(sender))
        {
            return false;
        }

        Sequence = Math.Max(Sequence, later.Sequence);
        MatchIndex = Math.Max(MatchIndex, laterMatchIndex);
        CommitIndex = Math.Max(CommitIndex, laterCommitIndex);
        return true;
    }
}
