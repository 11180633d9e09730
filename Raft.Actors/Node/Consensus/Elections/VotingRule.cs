namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>The rules for granting a vote (dissertation 3.4, 3.6.1 and 9.6).</summary>
internal static class VotingRule
{
    /// <summary>
    /// Returns whether a candidate's log is at least as up to date as the voter's: its last term is higher, or equal with a
    /// log at least as long. This election restriction ensures that a leader has all committed entries (dissertation 3.6.1).
    /// </summary>
    /// <example>
    /// n1 and n2 have entries of the terms [1, 2], and entry 2 is committed. n3 led term 1 and has [1, 1, 1]. Its log is the
    /// longest, but it lacks a committed entry, which only the comparison of terms reveals.
    /// </example>
    public static bool IsUpToDate(long candidateLastTerm, long candidateLastIndex, long lastTerm, long lastIndex) =>
        candidateLastTerm > lastTerm || (candidateLastTerm == lastTerm && candidateLastIndex >= lastIndex);

    /// <summary>
    /// Returns whether the server may vote for a candidate: it has not voted in this term, or has already voted for this
    /// candidate, whose request may arrive twice.
    /// </summary>
    public static bool CanVoteFor(ServerId votedFor, ServerId candidate) => votedFor.IsNone || votedFor == candidate;

    /// <summary>
    /// Returns whether the terms allow a vote or a pre-vote: the election would be in a later term than the voter's, or in the
    /// same term and the voter can still vote for the candidate.
    /// </summary>
    public static bool IsVoteAvailable(long campaignTerm, long currentTerm, ServerId votedFor, ServerId candidate) =>
        campaignTerm > currentTerm || (campaignTerm == currentTerm && CanVoteFor(votedFor, candidate));

    /// <summary>
    /// Returns whether a candidate should yield to a competing candidate whose log is at least as up to date. It yields to a
    /// log that is ahead, and on a tie to the greater id. If neither yielded, the vote would split and the group would wait
    /// for another election timeout.
    /// </summary>
    public static bool ShouldYield(
        ServerId self, long lastTerm, long lastIndex, ServerId other, long otherLastTerm, long otherLastIndex) =>
        !IsUpToDate(lastTerm, lastIndex, otherLastTerm, otherLastIndex)
        || string.CompareOrdinal(other.Value, self.Value) > 0;
}
